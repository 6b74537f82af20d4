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
 * Starts a program whose `read` times out, because a proxy holds its request back until `release` is called. With
 * `confirm=never` the client only reads the lock, so that request is its second one.
 */
async function start(t, ending, { options = '{}', serverArguments = [], isSilentAtExit = false } = {}) {
  const cluster = await serve({ totalShards: 4, profile: 'norikv', arguments: serverArguments });
  t.after(() => cluster.close());
  const { promise: released, resolve: release } = Promise.withResolvers();
  let gets = 0;
  const proxy = await support.proxy(t, cluster.options.nodes[0], (method) => {
    if (method === 'Get') return ++gets !== 2 || released;
    return !isSilentAtExit || gets < 2 || released;
  });
  const text = `
    import { Client } from 'norikv';
    const client = new Client('norikv://${proxy}?confirm=never', ${options});
    await client.ready({ timeout: 30_000 });
    const read = client.get('${keyOfShard1}', { timeout: 2000 });
    ${ending}`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', text], { cwd: fileURLToPath(new URL('.', import.meta.url)) });
  t.after(() => child.kill('SIGKILL'));
  const ended = once(child, 'close');
  let errors = '';
  child.stderr.on('data', (data) => { errors += data; });
  await once(child.stderr, 'data');
  assert.match(errors, /^norikv: waiting .* open a shard/);
  return { cluster, child, ended, release: () => release(true), errors: () => errors };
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

test('the wait at an exit ends if the server sends no more views', bounded, async (t) => {
  const { ended } = await start(t, exit, { isSilentAtExit: true });
  assert.deepEqual(await ended, [3, null]);
});

test('the wait at an exit ends with the server', bounded, async (t) => {
  const { cluster, ended } = await start(t, exit);
  await cluster.close();
  assert.deepEqual(await ended, [3, null]);
});
