// The iterators whose events are whole states.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { serve } from 'norikv/testing';

import * as support from './support.mjs';

const { url } = await support.cluster();
const next = async (loop) => (await loop.next()).value;
const values = ({ entries }) => Object.fromEntries([...entries].map(([key, entry]) => [key, entry?.value ?? null]));

/** Resolves when the client has read these values, which a loop of its own shows. */
async function polled(client, expected) {
  for await (const event of client.watchMany(Object.keys(expected))) {
    if (JSON.stringify(values(event)) === JSON.stringify(expected)) return;
  }
}

test('watchMany yields all keys, and a slow loop gets the latest state with all that it has skipped', async (t) => {
  const client = support.client(t, url, { encoding: 'utf8' });
  await client.put('slow/a', '0');
  await using loop = client.watchMany(new Set(['slow/a', 'slow/b', 'slow/c']));
  const first = await next(loop);
  for (const [key, value] of [['slow/a', '1'], ['slow/b', '1'], ['slow/a', '2']]) {
    await client.put(key, value);
    await polled(client, { [key]: value });
  }
  const second = await next(loop);
  assert.deepEqual([values(second), second.changed], [{ 'slow/a': '2', 'slow/b': '1', 'slow/c': null }, ['slow/a', 'slow/b']]);
  assert.deepEqual([values(first), first.error], [{ 'slow/a': '0', 'slow/b': null, 'slow/c': null }, undefined]);
});

test('watchMany follows the lists of an async iterable, and fails with it', async (t) => {
  const lists = new PassThrough({ objectMode: true });
  const loop = support.client(t, url).watchMany(lists);
  lists.write(['a', 'b']);
  assert.deepEqual((await next(loop)).changed, ['a', 'b']);
  lists.write(['b', 'c']);
  const { entries, changed, left } = await next(loop);
  assert.deepEqual([[...entries.keys()], changed, left], [['b', 'c'], ['c'], ['a']]);
  lists.destroy(new Error('no more lists'));
  await assert.rejects(loop.next(), /no more lists/);
});

test('watchMany yields an empty list, and ends with a source that has none', async (t) => {
  const client = support.client(t, url);
  await using empty = client.watchMany([]);
  assert.equal((await next(empty)).entries.size, 0);
  assert.equal((await client.watchMany(new PassThrough({ objectMode: true }).end()).next()).done, true);
});

test('watchMany keeps the last valid value of a key that is not JSON, with an error', async (t) => {
  const client = support.client(t, url);
  await client.put('json', '1');
  await using loop = client.watchMany(['json'], { encoding: 'json' });
  await next(loop);
  await client.put('json', '{');
  const broken = await next(loop);
  assert.deepEqual([values(broken), broken.changed, broken.error.name], [{ json: 1 }, [], 'SyntaxError']);
  await client.put('json', '2');
  const mended = await next(loop);
  assert.deepEqual([values(mended), mended.changed, mended.error], [{ json: 2 }, ['json'], undefined]);
});

test('watchMany decodes thousands of keys', async (t) => {
  const keys = Array.from({ length: 2500 }, (_, index) => `many/${index}`);
  await using loop = support.client(t, url).watchMany(keys);
  const { entries, changed } = await next(loop);
  assert.deepEqual([entries.size, changed.length], [2500, 2500]);
});

test('the iterators of states refuse what they can not mean', async (t) => {
  const client = support.client(t, url);
  for (const keys of ['key', [Buffer.from('key')], undefined]) assert.throws(() => client.watchMany(keys), TypeError);
  assert.throws(() => client.watchMany(['key'], () => {}), /takes no callback/);
  await assert.rejects(client.watchMany(['key'], { interval: 0.5 }).next(), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(client.memberList({ maxWait: 5 }).next(), /maxWait needs/);
  await using invalid = client.watchMany(['key', 'k'.repeat(1025)]);
  assert.match((await next(invalid)).error.message, /^the key at index 1 of the list/);
});

test('the iterators of states end with the client, and memberList drops a list that is being debounced', async (t) => {
  const client = support.client(t, url);
  const loops = [client.availability(), client.memberList(), client.watchMany(['key'])];
  const debounced = client.memberList({ debounce: 3_600_000 }).next();
  const [availability, members] = await Promise.all(loops.map(next));
  assert.deepEqual(availability, { state: 'available', reason: '' });
  assert.deepEqual(members.map(({ id, state }) => [id, state]), [['node0', 'alive']]);
  await client.close();
  for (const step of [debounced, ...loops.map((loop) => loop.next())]) assert.equal((await step).done, true);
});

test('the example for feature flags follows its index, and is not ready during an outage', support.onHost, async (t) => {
  const cluster = await serve();
  t.after(() => cluster.close());
  const client = support.client(t, cluster.url);
  await client.putMany([['flags', 'beta\ndark'], ['beta', 'on']]);
  const program = fileURLToPath(new URL('node_modules/norikv/examples/feature_flags.mjs', import.meta.url));
  const child = spawn(process.execPath, [program], { env: { ...process.env, NORIKV_URL: cluster.url }, stdio: ['ignore', 'pipe', 'ignore'] });
  t.after(() => child.kill('SIGKILL'));
  const output = createInterface(child.stdout)[Symbol.asyncIterator]();
  const lines = (count) => Promise.all(Array.from({ length: count }, () => next(output)));
  assert.deepEqual(await lines(3), ['beta: on', 'dark: not set', 'ready']);
  await client.put('flags', 'beta\nnew');
  assert.deepEqual(await lines(2), ['new: not set', 'dark is no longer listed']);
  await cluster.close();
  assert.deepEqual(await lines(1), ['not ready']);
  child.kill('SIGTERM');
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});
