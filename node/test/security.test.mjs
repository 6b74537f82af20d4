import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import * as tls from 'node:tls';
import { inspect } from 'node:util';

import * as support from './support.mjs';

// The programs that these tests start would inherit the variables, and trust other certificates.
delete process.env.GRPC_DEFAULT_SSL_ROOTS_FILE_PATH;
delete process.env.NODE_EXTRA_CA_CERTS;

test('TLS needs the right authority, and takes a token along', support.onHost, async (t) => {
  const certificate = support.certificate();
  t.after(certificate.remove);
  const { options } = await support.cluster({ arguments: [...certificate.arguments, '--token', 'secret'] });

  const reasons = [];
  const token = async (reason) => {
    reasons.push(reason);
    return reasons.length === 1 ? 'outdated' : { token: 'secret', expiresIn: 60_000 };
  };
  const client = support.client(t, { ...options, tls: { ca: certificate.ca }, token });
  await client.put('key', 'value');
  assert.deepEqual(reasons, ['first', 'refused']);

  const stranger = support.client(t, { ...options, tls: true, token: 'secret', timeout: 300 });
  await assert.rejects(stranger.get('key'), (error) => {
    assert.match(JSON.stringify(error.attempts), /certificate/);
    assert.equal(error.reason, 'no_connection');
    assert.doesNotMatch(inspect(error), /attempts/);
    return true;
  });
  const failing = support.client(t, { ...options, tls: { ca: certificate.ca }, token: () => { throw new Error('no key chain'); } });
  await assert.rejects(failing.get('key'), { code: 'UNAUTHENTICATED', message: /no key chain/ });
});

test('a token is not sent in plain text unless that is allowed', support.onHost, async (t) => {
  const { options } = await support.cluster({ arguments: ['--token', 'secret'] });
  assert.throws(() => support.client(t, { ...options, token: 'secret' }), { code: 'INVALID_ARGUMENT' });
  const client = support.client(t, { ...options, token: 'secret', allowPlaintextToken: true });
  assert.equal(await client.get('key'), null);
});

test('a function that returns no token is told what to return', async (t) => {
  const options = await support.maybeSecure(t, false);
  for (const wrong of [undefined, { access_token: 'secret' }]) {
    const client = support.client(t, { ...options, token: () => wrong, allowPlaintextToken: true });
    await assert.rejects(client.get('key'), { code: 'UNAUTHENTICATED', message: /must return a string or/ });
  }
});

test('a missing or damaged NODE_EXTRA_CA_CERTS is ignored, and a good one is trusted', async (t) => {
  const options = await support.maybeSecure(t, true);
  t.after(() => delete process.env.NODE_EXTRA_CA_CERTS);
  writeFileSync('damaged.pem', '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n');
  writeFileSync('good.pem', options.tls.ca);
  for (const [name, call] of [['missing', 'close()'], ['damaged', 'close()'], ['good', 'get("key")']]) {
    process.env.NODE_EXTRA_CA_CERTS = `${name}.pem`;
    const { code, output } = await support.run(
      `import { Client } from 'norikv'; await new Client(JSON.parse(process.argv[2])).${call};`, { ...options, tls: true, timeout: 60_000 });
    assert.equal(code, 0, output);
  }
});

/** Whether Node's own TLS client and this client trust a node, in a process with these flags and variables. */
async function trustOf(options, flags, environment, prelude = '') {
  const { output } = await support.run(`
    import { once } from 'node:events';
    import tls from 'node:tls';
    ${prelude}
    const { Client } = await import('norikv');
    const options = JSON.parse(process.argv[2]);
    const [host, port] = options.nodes[0].split(':');
    const socket = tls.connect({ host, port: Number(port), ALPNProtocols: ['h2'] });
    const node = await once(socket, 'secureConnect').then(() => true, () => false);
    socket.destroy();
    const norikv = await new Client(options).get('key').then(() => true, (error) => !/not signed/.test(error.message) && error.message);
    console.log(JSON.stringify({ node, norikv }));`,
  { ...options, tls: true, timeout: 60_000, failFast: true }, flags, 60_000, environment);
  return JSON.parse(output);
}

const trusted = { node: true, norikv: true };
const refused = { node: false, norikv: false };

test("SSL_CERT_FILE is trusted exactly when Node uses OpenSSL's store", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  const other = support.certificate();
  t.after(other.remove);
  writeFileSync('store.pem', options.tls.ca);
  writeFileSync('other.pem', other.ca);
  const environment = { SSL_CERT_FILE: 'store.pem', NODE_EXTRA_CA_CERTS: 'other.pem' };
  assert.deepEqual(await trustOf(options, ['--use-openssl-ca'], environment), trusted);
  assert.deepEqual(await trustOf(options, [], { ...environment, NODE_OPTIONS: '--no-warnings --use-openssl-ca' }), trusted);
  assert.deepEqual(await trustOf(options, ['--use-bundled-ca'], environment), refused);
  // The default depends on how Node was built.
  const { node, norikv } = await trustOf(options, [], environment);
  assert.equal(norikv, node);
});

test("OpenSSL's store includes the hashed files of SSL_CERT_DIR, and adds to NODE_EXTRA_CA_CERTS", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  const hash = execFileSync('openssl', ['x509', '-noout', '-hash'], { input: options.tls.ca, encoding: 'utf8' }).trim();
  for (const directory of ['hashed', 'unhashed']) mkdirSync(directory, { recursive: true });
  writeFileSync(`hashed/${hash}.0`, options.tls.ca);
  writeFileSync('hashed/00000000.0', '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n');
  writeFileSync('unhashed/ca.pem', options.tls.ca);
  const trustWith = (environment) => trustOf(options, ['--use-openssl-ca'], environment);
  assert.deepEqual(await trustWith({ SSL_CERT_DIR: 'missing:hashed' }), trusted);
  assert.deepEqual(await trustWith({ SSL_CERT_DIR: 'unhashed' }), refused);
  assert.deepEqual(await trustWith({ SSL_CERT_FILE: 'missing.pem', NODE_EXTRA_CA_CERTS: 'unhashed/ca.pem' }), trusted);
});

/** A prelude that imitates a Node that was built with these definitions. */
function builtWith(defines) {
  return `Object.defineProperty(process, 'config', { value: { ...process.config, target_defaults: { defines: ${JSON.stringify(defines)} } } });`;
}

test("OpenSSL's store is trusted in a Node that was built to use it", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  writeFileSync('built.pem', options.tls.ca);
  const trusts = async (defines) => (await trustOf(options, [], { SSL_CERT_FILE: 'built.pem' }, builtWith(defines))).norikv;
  assert.equal(await trusts(['NODE_OPENSSL_CERT_STORE']), true);
  assert.equal(await trusts([]), false);
});

test("such a Node's store is not trusted once the program has kept only the extra certificates", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  writeFileSync('dropped.pem', options.tls.ca);
  writeFileSync('kept.pem', tls.rootCertificates[0]);
  const prelude = `${builtWith(['NODE_OPENSSL_CERT_STORE'])} tls.setDefaultCACertificates(tls.getCACertificates('extra'));`;
  assert.equal((await trustOf(options, [], { SSL_CERT_FILE: 'dropped.pem', NODE_EXTRA_CA_CERTS: 'kept.pem' }, prelude)).norikv, false);
});

test('the --no-use-*-ca flags do not select a store', support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  writeFileSync('negated.pem', options.tls.ca);
  for (const flag of ['--no-use-bundled-ca', '--no-use-openssl-ca']) {
    const { node, norikv } = await trustOf(options, [flag], { SSL_CERT_FILE: 'negated.pem' });
    assert.equal(norikv, node, flag);
  }
});

test("an empty SSL_CERT_FILE or SSL_CERT_DIR does not add the system's certificates", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  // This makes the client find the node's CA in every file under /etc.
  const prelude = `
    const fs = (await import('node:fs')).default;
    const { readFileSync } = fs;
    fs.readFileSync = (file, ...rest) => (String(file).startsWith('/etc/') ? ${JSON.stringify(options.tls.ca)} : readFileSync(file, ...rest));`;
  // Without an unrelated certificate there would be none at all, and the library would choose them.
  writeFileSync('unrelated.pem', tls.rootCertificates[0]);
  const trustWith = (environment) => trustOf(options, ['--use-openssl-ca'], { ...environment, NODE_EXTRA_CA_CERTS: 'unrelated.pem' }, prelude);
  assert.equal((await trustWith({ SSL_CERT_FILE: undefined, SSL_CERT_DIR: 'missing' })).norikv, true);
  assert.deepEqual(await trustWith({ SSL_CERT_FILE: '', SSL_CERT_DIR: 'missing' }), refused);
  assert.deepEqual(await trustWith({ SSL_CERT_FILE: 'missing.pem', SSL_CERT_DIR: '' }), refused);
});

test("a client is refused if Node lists no certificates and OpenSSL's variables select none", support.onHost, async (t) => {
  const { output } = await support.run(`
    import { Client } from 'norikv';
    try {
      new Client(JSON.parse(process.argv[2]));
    } catch ({ code, message }) {
      console.log(code, message);
    }`, { nodes: await support.silentNode(t), tls: true }, ['--use-openssl-ca'], 60_000, { SSL_CERT_FILE: 'missing.pem', SSL_CERT_DIR: 'missing' });
  assert.match(output, /^INVALID_ARGUMENT no CA certificate is configured/);
});

test("gRPC's file does not replace OpenSSL's store, even if Node lists no certificates", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  writeFileSync('signer.pem', options.tls.ca);
  writeFileSync('stranger.pem', tls.rootCertificates[0]);
  const trustWith = (store, grpc) =>
    trustOf(options, ['--use-openssl-ca'], { SSL_CERT_FILE: store, GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: grpc });
  assert.deepEqual(await trustWith('signer.pem', 'stranger.pem'), trusted);
  assert.deepEqual(await trustWith('stranger.pem', 'signer.pem'), refused);
});

test("a worker takes OpenSSL's variables from the process, and not from its own environment", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  writeFileSync('right.pem', options.tls.ca);
  writeFileSync('wrong.pem', tls.rootCertificates[0]);
  const worker = `
    const { Client } = await import('norikv');
    const client = new Client(${JSON.stringify({ ...options, tls: true, timeout: 60_000, failFast: true })});
    console.log(await client.get('key').then(() => 'connected', (error) => error.message));`;
  const outputWith = async (ofProcess, ofWorker) => (await support.run(`
    import { Worker } from 'node:worker_threads';
    new Worker(${JSON.stringify(worker)}, { eval: true, env: { SSL_CERT_FILE: '${ofWorker}' } });`,
  {}, ['--use-openssl-ca'], 60_000, { SSL_CERT_FILE: ofProcess })).output;
  assert.match(await outputWith('right.pem', 'wrong.pem'), /^connected/);
  assert.match(await outputWith('wrong.pem', 'right.pem'), /not signed/);
});

test("a certificate with trust settings counts in OpenSSL's store, but not in NODE_EXTRA_CA_CERTS", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  execFileSync('openssl', ['x509', '-addtrust', 'serverAuth', '-out', 'accepted.pem'], { input: options.tls.ca });
  execFileSync('openssl', ['x509', '-addreject', 'serverAuth', '-out', 'rejected.pem'], { input: options.tls.ca });
  const trustWith = (environment) => trustOf(options, ['--use-openssl-ca'], environment);
  assert.deepEqual(await trustWith({ SSL_CERT_FILE: 'accepted.pem' }), trusted);
  assert.match((await trustWith({ SSL_CERT_FILE: 'rejected.pem' })).norikv, /certificate rejected/);
  assert.deepEqual(await trustWith({ NODE_EXTRA_CA_CERTS: 'accepted.pem' }), refused);
});

test("a part of OpenSSL's store that the permission model denies counts as empty", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  const hash = execFileSync('openssl', ['x509', '-noout', '-hash'], { input: options.tls.ca, encoding: 'utf8' }).trim();
  const denied = mkdtempSync(join(tmpdir(), 'norikv-'));
  t.after(() => rmSync(denied, { recursive: true }));
  writeFileSync(join(denied, `${hash}.0`), options.tls.ca);
  writeFileSync('allowed.pem', tls.rootCertificates[0]);
  const flags = ['--no-warnings', '--use-openssl-ca', '--permission', `--allow-fs-read=${process.cwd()}`, '--allow-addons', '--allow-net'];
  const trustWith = (bundle) => trustOf(options, flags, { SSL_CERT_FILE: bundle, SSL_CERT_DIR: denied });
  assert.deepEqual(await trustWith('allowed.pem'), { node: true, norikv: false });
  // Without any certificate the library chooses, and it can read `denied`.
  assert.deepEqual(await trustWith(undefined), trusted);
});

test("OpenSSL's store is not trusted after the program has replaced it", support.onHost, async (t) => {
  const options = await support.maybeSecure(t, true);
  writeFileSync('replaced.pem', options.tls.ca);
  const prelude = 'tls.setDefaultCACertificates([tls.rootCertificates[0]]);';
  assert.deepEqual(await trustOf(options, ['--use-openssl-ca'], { SSL_CERT_FILE: 'replaced.pem' }, prelude), refused);
});

test('the error for an untrusted certificate is true with and without tls.ca', support.onHost, async (t) => {
  const options = { ...(await support.maybeSecure(t, true)), failFast: true };
  const other = support.certificate();
  t.after(other.remove);
  for (const tls of [true, { ca: other.ca }])
    await assert.rejects(support.client(t, { ...options, tls }).get('key'), /not signed by any of the client's CA certificates/);
});
