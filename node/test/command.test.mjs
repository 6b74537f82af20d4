// The command of the package, and what the README shows with it. An ordinary build packs no program: there the
// package's script finds the one in the PATH.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';

import * as support from './support.mjs';

const norikv = resolve('node_modules/.bin/norikv');
const program = resolve('node_modules/norikv/dist/norikv-linux-x64');
const packed = { skip: !existsSync(program) && 'only ./dev node packs the program' };
const { url } = await support.cluster();
const run = (command, words, more) => spawnSync(command, words, { encoding: 'utf8', timeout: 60_000, ...more });

/** Starts `serve` in a process group of its own, which is killed after the test. */
async function serving(t, command, ...words) {
  const child = spawn(command, [...words, 'serve', '--port', '0'], { stdio: ['ignore', 'pipe', 'inherit'], detached: true });
  const closed = once(child, 'close');  // when every process that has its stdout has ended
  let running = true;
  closed.then(() => { running = false; });
  t.after(() => running && process.kill(-child.pid, 'SIGKILL'));
  const [line] = await once(createInterface(child.stdout), 'line');
  return { child, closed, address: line.replace('listening ', '') };
}

test('npx passes arguments and standard input to the command, and its output and exit code back', () => {
  const imported = run('npx', ['--offline', 'norikv', 'import', '-', '--url', url], { input: 'key,value\na $key,b\n' });
  assert.equal(imported.status, 0, imported.stderr);
  assert.equal(run(norikv, ['get', 'a $key', '--url', url]).stdout, 'b');
  assert.equal(run('npx', ['--offline', 'norikv', 'get', 'missing', '--url', url]).status, 1);
});

test('signals reach the program itself', { timeout: 60_000 }, async (t) => {
  for (const [signal, end] of [['SIGINT', [0, null]], ['SIGTERM', [0, null]], ['SIGKILL', [null, 'SIGKILL']]]) {
    const { child, closed } = await serving(t, norikv);
    child.kill(signal);
    assert.deepEqual(await closed, end);
  }
});

test('SIGTERM to npx leaves no server running', { timeout: 60_000 }, async (t) => {
  const { child, closed } = await serving(t, 'npx', '--offline', 'norikv');
  child.kill();
  await closed;
});

test('without a program the command and serve say how to get one', async () => {
  const copy = resolve('elsewhere/node_modules');
  cpSync('node_modules/norikv', `${copy}/norikv`, { recursive: true, filter: (file) => resolve(file) !== program });
  mkdirSync(`${copy}/.bin`);
  symlinkSync('../norikv/command/norikv.bin', `${copy}/.bin/norikv`);
  const { status, stderr } = run(`${copy}/.bin/norikv`, ['serve'], { env: { PATH: `${copy}/.bin:${copy}/.bin` } });
  assert.equal(status, 127);
  assert.match(stderr, /has no command for .* the PATH.*dev cli/s);
  const serve = `import { serve } from '${copy}/norikv/dist/testing.js'; await serve().catch((error) => console.log(error.message));`;
  for (const PATH of ['/nowhere', `${copy}/.bin`])
    assert.match((await support.run(serve, {}, [], 60_000, { PATH })).output, /can't start norikv: .*dev cli.*`command`/);
});

test('the packed add-on needs no libstdc++, because that of most systems is too old', packed, () => {
  const { stdout } = run('objdump', ['-p', 'node_modules/norikv/dist/linux-x64.node']);
  assert.match(stdout, /NEEDED +libc\.so/);
  assert.doesNotMatch(stdout, /libstdc\+\+/);
});

test('the packed program loads only the runtime, finds names with both transports, and has its licences', packed, () => {
  const loaded = [...run('ldd', [program]).stdout.matchAll(/(\S+)\.so\S* =>/g)].map(([, name]) => name);
  assert.deepEqual(loaded.sort(), ['libc', 'libgcc_s', 'libm']);
  const { engines, license } = JSON.parse(readFileSync('node_modules/norikv/package.json', 'utf8'));
  const needed = run('objdump', ['-p', program]).stdout;
  const minor = (version) => Number(version.split('.')[1]);
  if (minor(process.report.getReport().header.glibcVersionRuntime) <= 36) {
    assert.doesNotMatch(needed, /GLIBC_2\.(3[5-9]|[4-9]\d)|GLIBCXX_3\.4\.[3-9]\d/);  // as on RHEL 9
  } else {
    // The static libraries of later systems than Debian 12 need a newer glibc than RHEL 9 has.
    assert.ok(Math.max(...needed.match(/GLIBC_2\.\d+/g).map(minor)) <= minor(engines.glibc), `${engines.glibc}\n${needed}`);
  }
  for (const transport of ['grpc', 'h2']) {
    const named = `${url.replace('127.0.0.1', 'localhost')}&transport=${transport}`;
    const { status, stderr } = run(norikv, ['put', 'named', transport, '--url', named], { env: {} });
    assert.equal(status, 0, stderr);
  }
  const licences = readFileSync(`${program}.LICENSES`, 'utf8');
  for (const source of ['abseil', 'c-ares', 'cli11', 'fmtlib', 'grpc', 'libuv1', 'nghttp2', 'openssl', 'protobuf', 're2', 'zlib'])
    assert.match(licences, new RegExp(`: ${source}=`));
  assert.match(licences, /NOTICE.txt ====\s+Copyright \d+ gRPC authors/);
  assert.match(license, /^\(MIT OR Apache-2.0\) AND Apache-2.0 AND .*BSD-3-Clause/);
});

// With a static glibc the program died of SIGFPE, or blamed the certificate.
test('the packed program uses TLS if the configuration of OpenSSL loads a provider or an engine', packed, async (t) => {
  const certificate = support.certificate();
  t.after(certificate.remove);
  const { options } = await support.cluster({ arguments: certificate.arguments });
  writeFileSync('authority.pem', certificate.ca);
  const provider = 'providers=all\n[all]\ndefault=on\nlegacy=on\n[on]\nactivate=1';
  const engine = 'engines=all\n[all]\nafalg=off\n[off]\ninit=0';
  for (const modules of [provider, engine]) {
    writeFileSync('openssl.cnf', `openssl_conf=modules\n[modules]\n${modules}\n`);
    for (const transport of ['grpc', 'h2']) {
      const secure = `norikvs://${options.nodes[0]}?tls_ca=authority.pem&transport=${transport}`;
      const { status, stderr } = run(norikv, ['put', 'key', 'value', '--url', secure], { env: { OPENSSL_CONF: 'openssl.cnf' } });
      assert.equal(status, 0, stderr);
    }
  }
});

test('serve needs no PATH', packed, async () => {
  const serve = `import { serve } from 'norikv/testing'; await (await serve()).close();`;
  assert.deepEqual(await support.run(serve, {}, [], 60_000, { PATH: '/nowhere' }), { code: 0, signal: null, output: '' });
});

test('in the profile realistic a write takes as long as on the real server', async (t) => {
  const client = support.client(t, (await support.cluster({ profile: 'realistic' })).options);
  await client.put('key', 'the shard elects its leader');
  const began = performance.now();
  for (const value of 'abcd') await client.put('key', value);
  assert.ok(performance.now() - began > 190);  // each takes at least a step of 50 ms
});

test('the first program of the README and its test run', async (t) => {
  const programs = [...readFileSync('node_modules/norikv/README.md', 'utf8').matchAll(/^```js\n(.*?)^```/gms)].map(([, text]) => text);
  const { address } = await serving(t, norikv);
  assert.equal((await support.run(programs[0].replace('127.0.0.1:7447', address))).output, 'hello\n');
  writeFileSync('hello.readme.mjs', programs.find((text) => text.includes("'node:test'")));
  const { status, stdout } = run(process.execPath, ['--test-reporter=tap', 'hello.readme.mjs']);
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^# pass 1$/m);
});
