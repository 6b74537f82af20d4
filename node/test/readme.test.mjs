// The programs of the README, and the service that it links to. Its first program and its test run in command.test.mjs.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { get, request } from 'node:http';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

import * as support from './support.mjs';

const readme = readFileSync(new URL('node_modules/norikv/README.md', import.meta.url), 'utf8');
const programs = [...readme.matchAll(/^```js\n(.*?)^```/gms)].map(([, text]) => text);
const serviceProgram = readFileSync(new URL('node_modules/norikv/examples/settings_service.mjs', import.meta.url), 'utf8');
const { url } = await support.cluster();
const start = `import { Client } from 'norikv'; const client = new Client('${url}');`;

function programWith(word) {
  const program = programs.find((text) => text.includes(word));
  assert.ok(program, `the README has no program with ${word}`);
  return program;
}

/** Runs the program that contains `word` between `before` and `after`, and returns its output. */
async function outputOf(word, before, after = '') {
  const { code, output } = await support.run(`${before}\n${programWith(word)}\n${after}`);
  assert.equal(code, 0, output);
  return output;
}

test('the counter of the README names its writer, and refuses a value that is not a number', async () => {
  assert.match(await outputOf('.update(', `${start} await client.put('visits', '41 by another');`), /^42 by .+:\d+\n$/);
  await assert.rejects(outputOf('.update(', `${start} await client.put('visits', 'many');`), /Error: the counter is missing/);
  await assert.rejects(outputOf('.update(', `${start} await client.remove('visits');`), /Error: the counter is missing/);
});

test('the bulk write of the README stores its entries', async () => {
  const output = await outputOf('.putMany(', `${start} const users = [{ id: 7 }];`, "console.log(String(await client.get('user:7')));");
  assert.equal(output, '{"id":7}\n');
});

test('the bulk write of the README reports the entries that have failed, and passes on other errors', async () => {
  const output = await outputOf('.putMany(', `${start} const users = [{ id: 7 }, { id: 8, age: Number.NaN }];`);
  assert.match(output, /^putMany ended with 1 succeeded, 1 failed.* \[ 1 \]\n$/);
  await assert.rejects(outputOf('.putMany(', `${start} const users = null;`), /TypeError/);
});

test('the claim of the README gives a job to its first worker, also when that worker tries again', async () => {
  const output = await outputOf('function claim', start, "for (const worker of ['a', 'b', 'a']) console.log(await claim('job/2', worker));");
  assert.equal(output, 'true\ntrue\nfalse\ntrue\n');
});

test('the claim of the README is lost after a concurrent write, and fails if its outcome is not known', async () => {
  const claimAfter = (error, owner) => outputOf('function claim', `
    const facts = { code: 'precondition_failed', message: 'of the put', reason: null, attempts: [] };
    const client = { put: async () => { throw ${error}; }, get: async () => ${owner} };`);
  assert.equal(await claimAfter("new PreconditionError({ ...facts, reason: 'concurrent_write' })", 'assert.fail()'), 'false\n');
  await assert.rejects(claimAfter("new NorikvError({ ...facts, code: 'unavailable' })", "'another'"), /NorikvError: of the put/);
  await assert.rejects(claimAfter('new PreconditionError(facts)', 'null'), /PreconditionError: of the put/);
});

test('the watch of the README warns of an outage, and does not reload at its end', async () => {
  const before = `
    const client = { watchKey: () => [{ change: 'interrupted', error: { message: 'down' } }, { change: 'resumed' }] };
    const reload = () => console.log('reloaded');`;
  assert.equal(await outputOf('reload(', before), 'down\n');
});

test('the watch of the README begins with the defaults', async () => {
  const before = `${start} const defaults = 'defaults'; const reload = (value) => { console.log(value); client.close(); };`;
  assert.equal(await outputOf('reload(', before), 'defaults\n');
});

test('the watch of the README applies the newest value last, even if an earlier reload is slow', async () => {
  const before = `
    const client = { watchKey: () => ['old', 'new'].map((value) => ({ change: 'updated', after: { value } })) };
    async function reload(value) {
      if (value === 'old') await new Promise(setImmediate);
      console.log(value);
    }`;
  assert.equal(await outputOf('reload(', before), 'old\nnew\n');
});

test('the loop over members of the README prints a member', async () => {
  const before = `${start} const { log } = console; console.log = (...words) => { log(...words); client.close(); };`;
  assert.equal(await outputOf('.members()', before), 'node0 joined\n');
});

test('the alert of the README reports a start without a server, and each later change, once', support.onHost, async () => {
  // The relay refuses connections until it listens. It listens after the first line, and closes after the second.
  const before = `
    import { once } from 'node:events';
    import { connect, createServer } from 'node:net';
    import { Client } from 'norikv';
    const sockets = [];
    const relay = createServer((socket) => {
      const upstream = connect(${new URL(url).port}, '127.0.0.1');
      for (const each of [socket, upstream]) sockets.push(each.on('error', () => {}));
      socket.pipe(upstream).pipe(socket);
    });
    await once(relay.listen(0, '127.0.0.1'), 'listening');
    const { port } = relay.address();
    await once(relay.close(), 'close');
    const start = () => relay.listen(port, '127.0.0.1');
    const stop = () => { relay.close(); for (const socket of sockets) socket.destroy(); };
    const steps = [start, stop, start, () => client.close().then(stop)];
    const { log } = console;
    console.log = (line) => { log(line); steps.shift()(); };
    const client = new Client('norikv://127.0.0.1:' + port);`;
  assert.equal(await outputOf('.availability()', before), 'unavailable\navailable\nunavailable\navailable\n');
});

test('the loop of the README over the list of members gets them from a client', async () => {
  const before = `${start} const rebalance = (members) => { console.log(members[0].id, members[0].state); client.close(); };`;
  assert.equal(await outputOf('rebalance(', before), 'node0 alive\n');
});

test('the loop of the README over a set of keys gets their values, or warns of an outage', async (t) => {
  const reconnect = 'const reconnect = (host, port) => { console.log(host, port); client.close(); };';
  assert.equal(await outputOf('reconnect(', `${start} ${reconnect} await client.put('host', 'db1');`), 'db1 undefined\n');
  const silent = `import { Client } from 'norikv'; const client = new Client('norikv://${await support.silentNode(t)}');
    console.warn = () => { console.log('warned'); client.close({ grace: 0 }); };`;
  assert.equal(await outputOf('reconnect(', `${silent} ${reconnect}`), 'warned\n');
});

test('the worker of the README reports a version, or an error with its code and maybeApplied', support.onHost, async (t) => {
  writeFileSync('worker.readme.mjs', programWith('parentPort'));
  const replyOf = async (target) => {
    const worker = new Worker('./worker.readme.mjs', { workerData: target });
    t.after(() => worker.terminate());
    worker.postMessage({ id: 7, key: 'worker', value: 'marker' });
    return (await once(worker, 'message'))[0];
  };
  assert.equal(typeof (await replyOf(url)).version, 'string');

  const { host, search } = new URL(url);
  const { id, error } = await replyOf(`norikv://${await support.cutOnce(t, host, 'marker')}${search}&writes=ordered`);
  assert.deepEqual([id, error.code, error.maybeApplied], [7, 'UNAVAILABLE', true]);
  assert.ok(error.message);
  assert.equal(error.key, undefined);
});

test('the tracing of the README reports a call', async () => {
  assert.match(await outputOf('tracingChannel', start, "await client.get('key');"), /^get [\d.]+ undefined\n$/);
});

// The service chooses its own port, because another process could take one that was found free beforehand.
const listening = "await new Promise((resolve) => server.once('listening', resolve)); const { port } = server.address();";

const needsFetch = { skip: support.onHost.skip && "Node's own fetch can't connect under Wine" };

test('the service of the README stores a setting and sends it', needsFetch, async () => {
  const browser = `${listening}
    const theme = 'http://127.0.0.1:' + port + '/theme';
    await fetch(theme, { method: 'PUT', body: '"dark"' });
    const { body } = await fetch(theme);
    process.stdout.write((await body.getReader().read()).value, () => process.exit());`;
  const environment = { NORIKV_URL: url, PORT: '0', NODE_NO_WARNINGS: '1' };
  const ended = await support.run(`${serviceProgram}\n${browser}`, {}, [], 60_000, environment);
  assert.deepEqual(ended, { code: 0, signal: null, output: 'data: "dark"\n\n' });
});

/** Starts the service of the README for the test `t`. `after` runs in its process, and can use its `client`. */
async function service(t, target, after = '') {
  const text = `${serviceProgram}\n${after}\n${listening} console.log(String(port));`;
  const env = { ...process.env, NORIKV_URL: target, PORT: '0' };
  const child = spawn(process.execPath, ['--input-type=module', '-e', text], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => child.kill('SIGKILL'));
  const port = Number(String(await once(child.stdout, 'data')));
  return { child, address: `http://127.0.0.1:${port}` };
}

const responseTo = async (sent) => (await once(sent, 'response'))[0];
const put = (address, body) => responseTo(request(address, { method: 'PUT' }).end(body));
// Without the behaviour that they check, these tests would wait for ever.
const bounded = { ...support.onHost, timeout: 30_000 };

test('the service of the README sends its headers during an outage', bounded, async (t) => {
  const { address } = await service(t, `norikv://${await support.silentNode(t)}`);
  const response = await responseTo(get(`${address}/theme`));
  response.destroy();
  assert.equal(response.headers['content-type'], 'text/event-stream');
});

test('the service of the README does not report a setting as missing when an outage ends', bounded, async (t) => {
  const events = "[{ change: 'interrupted', error: {} }, { change: 'resumed' }, { change: 'current', after: { value: 1 } }]";
  const { address } = await service(t, url, `client.watchKey = () => ${events};`);
  const chunks = await (await responseTo(get(address))).toArray();
  assert.equal(chunks.join(''), 'data: 1\n\n');
});

test('the service of the README disconnects a browser that has stopped reading', bounded, async (t) => {
  // The watch has 100 MB of changes, which is far more than the kernel buffers for a socket.
  const { child, address } = await service(t, url, `
    client.watchKey = async function* (key, { signal }) {
      for (let sent = 0; sent < 1000 && !signal.aborted; sent++) {
        yield { change: 'updated', after: { value: 'x'.repeat(100_000) } };
        await new Promise(setImmediate);
      }
      console.log(signal.aborted ? 'disconnected' : 'buffered');
    };`);
  const outcome = once(child.stdout, 'data');
  (await responseTo(get(address))).on('error', () => {});
  assert.equal(String(await outcome), 'disconnected\n');
});

test('the service of the README does not buffer a body of any size', bounded, async (t) => {
  const { address } = await service(t, url);
  await assert.rejects(put(`${address}/padded`, `${' '.repeat(2_000_000)}1`), { code: /ECONNRESET|EPIPE/ });
  assert.equal((await put(`${address}/large`, `"${'x'.repeat(130_000)}"`)).statusCode, 200);
});

test('at a SIGTERM that arrives twice the service of the README answers a pending write, ends its streams and exits', bounded, async (t) => {
  const { child, address } = await service(t, url, `
    const put = client.put.bind(client);
    client.put = (...words) => {
      process.once('SIGTERM', () => process.kill(process.pid, 'SIGTERM')).kill(process.pid, 'SIGTERM');
      return put(...words);
    };`);
  const exited = once(child, 'exit');
  const stream = (await responseTo(get(`${address}/stopping`))).toArray();
  // A request that never ends must not keep the process running.
  request(address, { method: 'PUT' }).on('error', () => {}).write('[');
  assert.equal((await put(`${address}/stopping`, '1')).statusCode, 200);
  await stream;
  assert.deepEqual(await exited, [0, null]);
});
