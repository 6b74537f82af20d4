// Programs that end while the server opens a shard for them.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { serve } from 'norikv/testing';

import * as support from './support.mjs';

const keyOfShard1 = 'norikv-client/open/1852569';
// Without the behaviour that they check, these tests would wait for two minutes.
const bounded = { ...support.onHost, timeout: 60_000 };

/**
 * Starts a program whose `read` is the opening of a shard. A proxy answers the client's first read, which is that of the
 * lock, and asks `permits` about later requests. With `confirm=never` the client does not write the lock.
 */
async function launch(t, ending, permits, { options = '{}', serverArguments = [] } = {}) {
  const cluster = await serve({ totalShards: 4, profile: 'norikv', arguments: serverArguments });
  t.after(() => cluster.close());
  let gets = 0;
  const proxy = await support.proxy(t, cluster.options.nodes[0], (method) => {
    if (method === 'Get') gets += 1;
    return gets < 2 || permits(method, gets);
  });
  const text = `
    import { Client } from 'norikv';
    const client = new Client('norikv://${proxy}?confirm=never', ${options});
    await client.ready({ timeout: 30_000 });
    const read = client.get('${keyOfShard1}', { timeout: 2000 });
    ${ending}`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', text], { cwd: fileURLToPath(new URL('.', import.meta.url)) });
  t.after(() => child.kill('SIGKILL'));
  let errors = '';
  child.stderr.on('data', (data) => { errors += data; });
  return { cluster, child, ended: once(child, 'close'), errors: () => errors };
}

/** Resolves when the program waits at its exit. Its `read` has timed out, because the proxy holds it until `release`. */
async function start(t, ending, settings) {
  const { promise: released, resolve: release } = Promise.withResolvers();
  const program = await launch(t, ending, (method, gets) => method !== 'Get' || gets !== 2 || released, settings);
  await once(program.child.stderr, 'data');
  assert.match(program.errors(), /^norikv: waiting .* open a shard/);
  return { ...program, release: () => release(true) };
}

const exit = 'await read.catch(() => process.exit(3));';

for (const [name, ending, code] of [['an uncaught error', 'await read;', 1], ['process.exit()', exit, 3]]) {
  test(`after ${name} the process says once what it waits for, and ends when the shard is open`, bounded, async (t) => {
    const { ended, release, errors } = await start(t, ending);
    release();
    assert.deepEqual(await ended, [code, null]);
    assert.equal(errors().match(/norikv: waiting/g).length, 1);
  });
}

test('the wait at an exit uses the last token of a token function', bounded, async (t) => {
  const options = "{ token: async () => 'secret', allowPlaintextToken: true }";
  const { ended, release } = await start(t, exit, { options, serverArguments: ['--token', 'secret'] });
  release();
  assert.deepEqual(await ended, [3, null]);
});

for (const signal of ['SIGINT', 'SIGTERM']) {
  test(`${signal} ends the wait at an exit, also if the program has a listener`, bounded, async (t) => {
    const { child, ended } = await start(t, `process.on('${signal}', () => {}); ${exit}`);
    child.kill(signal);
    assert.deepEqual(await ended, [null, signal]);
  });
}

test('the wait at an exit ends once if the server sends no more views, however many shards it opens', bounded, async (t) => {
  const openMore = "for (let key = 0; key < 100; key++) client.get(String(key), { timeout: 2000 }).catch(() => {});";
  let streams = 0;
  const answerNothing = (method) => {
    if (method === 'WatchCluster') streams += 1;
    return new Promise(() => {});
  };
  const { ended, errors } = await launch(t, `${openMore} ${exit}`, answerNothing, { options: '{ totalShards: 4 }' });
  assert.deepEqual(await ended, [3, null]);
  assert.match(errors(), /^norikv: waiting/);
  // One wait opens its stream, and opens it again after 3 s of silence.
  assert.ok(streams <= 3, `${streams} streams`);
});

test('an exit does not wait for a request that was never sent', bounded, async (t) => {
  const { ended, errors } = await launch(t, 'process.exit(3);', () => new Promise(() => {}));
  assert.deepEqual([await ended, errors()], [[3, null], '']);
});

test('an exit does not wait for an opening that the server has refused', bounded, async (t) => {
  const { ended, errors } = await launch(t, exit, (method) => method !== 'Get');
  assert.deepEqual([await ended, errors()], [[3, null], '']);
});

// This takes real time, because users can't set the limit.
test('the wait at an exit ends after two minutes if the shard never opens', { ...bounded, timeout: 240_000 }, async (t) => {
  const began = performance.now();
  const { ended } = await start(t, exit);
  assert.deepEqual(await ended, [3, null]);
  assert.ok(performance.now() - began >= 120_000);
});

test('the wait at an exit ends with the server', bounded, async (t) => {
  const { cluster, ended } = await start(t, exit);
  await cluster.close();
  assert.deepEqual(await ended, [3, null]);
});
