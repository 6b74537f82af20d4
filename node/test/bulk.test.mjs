import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { test } from 'node:test';

import { BulkError } from 'norikv';

import * as support from './support.mjs';

const { options } = await support.cluster();

test('putMany and removeMany take iterables and async iterables, and keep the order of a key', async (t) => {
  const client = support.client(t, { ...options, keyPrefix: 'bulk/' });
  const keys = Array.from({ length: 300 }, (_, index) => `${index}`);
  let last;
  const result = await client.putMany([...keys.map((key) => [key, { key }]), ['0', 'again']],
                                      { encoding: 'json', progress: (numbers) => { last = numbers; } });
  assert.deepEqual(result, { succeeded: 301, failed: [], notTried: [], taken: 301 });
  assert.deepEqual(last, { succeeded: 301, failed: 0 });
  await client.removeMany((async function* () { yield* keys.slice(1, 3); })());
  assert.deepEqual(await client.getMany(['0', '1', '2', '299'], { encoding: 'json' }), ['again', null, null, { key: '299' }]);
  assert.equal((await client.putMany(new Map())).taken, 0);
  for (const wrong of ['key', { key: 'value' }, undefined]) await assert.rejects(client.removeMany(wrong), TypeError);
});

test('a source is opened during the call', { timeout: 60_000 }, async (t) => {
  const client = support.client(t, options);
  assert.equal((await client.removeMany(createInterface({ input: Readable.from(['a\nb\n']) }))).succeeded, 2);
  const cause = new Error('broken');
  await assert.rejects(client.removeMany(new Readable({ objectMode: true }).destroy(cause)), { cause });
  const keys = ['a'];
  const call = client.removeMany(keys);
  keys.length = 0;
  assert.equal((await call).succeeded, 1);
});

test('a source may reuse its buffer', async (t) => {
  const client = support.client(t, options);
  const buffer = Buffer.alloc(1);
  await client.putMany((function* () { for (const key of 'xy') yield [key, buffer.fill(key)]; })());
  assert.deepEqual(await client.getMany(['x', 'y'], { encoding: 'utf8' }), ['x', 'y']);
});

test('an invalid entry fails alone', async (t) => {
  const client = support.client(t, { ...options, keyPrefix: 'invalid/', maxEntrySize: 2000 });
  const binary = Buffer.from([255]);
  const error = await support.failure(client.putMany([['a', '1'], ['b', 5], 'cd', [binary, 'x'.repeat(2000)], ['e', '2']]));
  assert.ok(error instanceof BulkError);
  assert.deepEqual([error.code, error.stopped, error.result.succeeded], ['INVALID_ARGUMENT', false, 2]);
  assert.match(error.message, /^putMany ended with 2 succeeded, 3 failed, 0 not tried: value must be a string/);
  assert.deepEqual(error.result.failed.map(({ index, key }) => [index, key]), [[1, 'b'], [2, 'cd'], [3, binary]]);
});

test('a collection is not encoded beyond maxFailures invalid entries, whose errors would fill the heap', async (t) => {
  let encoded = 0;
  const invalid = { toJSON: () => { encoded += 1; } };
  const entries = Array.from({ length: 1000 }, (_, index) => [`${index}`, invalid]);
  const error = await support.failure(support.client(t, options).putMany(entries, { encoding: 'json', maxFailures: 3 }));
  assert.deepEqual([encoded, error.stopped, error.result.failed.length, error.result.taken], [3, true, 3, 3]);
});

test('a collection that a dead cluster has stopped lists each entry before `taken`', async (t) => {
  const entries = Array.from({ length: 50_000 }, (_, index) => [`${index}`, '']);
  const client = support.client(t, { nodes: await support.silentNode(t) });
  const { result } = await support.failure(client.putMany(entries, { timeout: 100 }));
  const listed = [...result.failed, ...result.notTried].sort((a, b) => a.index - b.index);
  assert.ok(result.taken < entries.length);
  assert.deepEqual(listed.map(({ key }) => key), entries.slice(0, result.taken).map(([key]) => key));
});

test('what a source or progress throws is the cause, and the entries before it are written', async (t) => {
  const client = support.client(t, options);
  const mine = new Error('mine');
  const error = await support.failure(client.putMany((function* () { yield ['before', 'x']; throw mine; })()));
  assert.deepEqual([error.cause, error.stopped, error.result.succeeded], [mine, true, 1]);
  await assert.rejects(client.removeMany(['before'], { progress: () => { throw mine; } }), { cause: mine });
});

test('a signal and close end a bulk call whose source waits', async (t) => {
  const client = support.client(t, options);
  const waits = async function* () { yield 'key'; await new Promise((resolve) => t.after(resolve)); };
  const controller = new AbortController();
  const error = await support.failure(client.removeMany(waits(), { signal: controller.signal, progress: () => controller.abort('why') }));
  assert.deepEqual([error.code, error.cause, error.result.succeeded], ['CANCELLED', 'why', 1]);
  await assert.rejects(client.removeMany(['key'], { signal: controller.signal }), { name: 'BulkError', cause: 'why' });
  await assert.rejects(client.removeMany(waits(), { progress: () => client.close({ grace: 0 }) }), { name: 'BulkError', code: 'CLOSED' });
});

test('a dead cluster stops a bulk call, which closes its endless source', async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t), totalShards: 1, pinShards: true });
  const source = (function* () { for (let index = 0; ; index += 1) yield [`${index}`, '']; })();
  const { stopped, result } = await support.failure(client.putMany(source, { timeout: 50 }));
  assert.deepEqual([stopped, result.failed.length + result.notTried.length], [true, result.taken]);
  assert.equal(source.next().done, true);
});

test('a write whose connection is lost is sent again only if it is repeatable', async (t) => {
  const cut = async (more) => support.client(t, { ...options, nodes: await support.cutOnce(t, options.nodes[0], 'marked'), ...more });
  await assert.rejects((await cut()).put('a', 'marked'), { maybeApplied: true });
  await (await cut()).put('b', 'marked', { repeatable: true });
  await (await cut({ repeatable: true })).put('c', 'marked');
  await (await cut()).putMany([['d', 'marked']]);
  await assert.rejects((await cut()).putMany([['e', 'marked']], { repeatable: false }), { maybeApplied: true });
  await assert.rejects((await cut()).remove('f', { repeatable: true, idempotencyKey: 'own' }), { message: /^repeatable can't be combined/ });
});

test('combined updates need few requests, and each caller gets its own result', async (t) => {
  const client = support.client(t, options);
  const add = () => client.update('combined', (count) => count + 1, { encoding: 'json' });
  const first = Array.from({ length: 500 }, add);
  const throws = assert.rejects(client.update('combined', () => { throw new RangeError(); }), RangeError);
  const entries = await Promise.all([...first, add()]);
  await throws;
  assert.deepEqual(entries.map(({ value }) => value), entries.map((_, index) => index + 1));
  assert.ok(client.stats().attempts < 50, `${client.stats().attempts} attempts`);
});
