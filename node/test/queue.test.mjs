// The limits of the client's queue, and its share in `stats()`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';

import { Client } from 'norikv';

import * as support from './support.mjs';

const { options } = await support.cluster();
const [readsInFlight, writesInFlight] = [4096, 256];
const times = (count, call) => Array.from({ length: count }, (_, index) => call(`${index}`));

/** A client whose writes in flight never end, so that each further write has to wait. */
async function stalled(t, limits) {
  const client = support.client(t, { nodes: await support.silentNode(t), ...limits });
  Promise.allSettled(times(writesInFlight, (key) => client.put(key, '')));
  await settled();
  return client;
}

test('a call beyond maxQueuedCalls ends unsent, and a call that leaves the queue makes room', async (t) => {
  const client = await stalled(t, { maxQueuedCalls: 2 });
  const controller = new AbortController();
  const first = client.put('first', '', { signal: controller.signal });
  client.put('second', '').catch(() => {});
  const full = { code: 'OVERLOADED', maybeApplied: false, advice: 'retry_later', message: /maxQueuedCalls is 2/ };
  for (const call of [() => client.put('a', ''), () => client.remove('a'), () => client.update('a', () => ''), () => client.vectors.remove('a', 'b')])
    await assert.rejects(call, full);
  assert.deepEqual([client.stats().queued, client.stats().failed], [2, 4]);
  controller.abort();
  await assert.rejects(first, { name: 'AbortError' });
  await assert.rejects(client.put('a', '', { timeout: 1 }), { name: 'TimeoutError' });
  await assert.rejects(client.get('reads/do/not/wait', { timeout: 1 }), { name: 'TimeoutError' });
  assert.deepEqual([client.stats().queued, client.stats().queueTime.count], [1, 2]);
});

test('a write that finds the queue full names an event loop whose long iterations limit its shard', async (t) => {
  // A server that loses no writes gets them without spacing, so this one must never answer.
  const client = await stalled(t, { maxQueuedCalls: 0, timeout: 60_000, totalShards: 1, pinShards: true });
  for (let iteration = 0; iteration < 10; ++iteration) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    await settled();
  }
  await assert.rejects(client.put('a', ''), { code: 'OVERLOADED', reason: 'slow_loop', message: /maxQueuedCalls is 0.*event loop is slow/ });
});

test('maxQueuedBytes counts the bytes of keys and values', async (t) => {
  const client = await stalled(t, { maxQueuedBytes: 10 });
  await assert.rejects(client.put('\u00e4', '\u20ac'.repeat(3)), { code: 'OVERLOADED', key: '\u00e4', message: /maxQueuedBytes is 10/ });
  await assert.rejects(client.put('a', '\u20ac'.repeat(3), { timeout: 1 }), { name: 'TimeoutError' });
  client.put('a', Buffer.alloc(9)).catch(() => {});
  await assert.rejects(client.remove('a'), { code: 'OVERLOADED' });
});

test('the writes that wait for a busy key count as queued', async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t), maxQueuedCalls: 10, combineWrites: false });
  const refused = [];
  times(300, () => client.put('busy', '').catch(({ code }) => refused.push(code)));
  await settled();
  assert.deepEqual([client.stats().queued, refused], [10, Array(300 - 1 - writesInFlight - 10).fill('OVERLOADED')]);
});

test('calls that need not wait, and bulk writes, pass any limit', async (t) => {
  const client = support.client(t, { ...options, maxQueuedCalls: 0, maxQueuedBytes: 0 });
  const gets = await Promise.allSettled(times(readsInFlight + 2, (key) => client.get(key)));
  assert.deepEqual(gets.flatMap(({ reason }, index) => (reason ? [[index, reason.code]] : [])),
    [[readsInFlight, 'OVERLOADED'], [readsInFlight + 1, 'OVERLOADED']]);
  assert.equal((await client.putMany(times(300, (key) => [key, '']))).succeeded, 300);
});

test('by default the queues of all clients together fit the heap and the memory', async (t) => {
  const nodes = await support.silentNode(t);
  for (const [padding, rounds, refusal] of [[0, 200, /^maxQueuedCalls is/], [10_000, 40, /^maxQueuedBytes is 150000000\n/]]) {
    const { code, output } = await support.run(`
      process.constrainedMemory = () => 600_000_000;
      const { Client } = await import('norikv');
      const { nodes, padding, rounds } = JSON.parse(process.argv[2]);
      const clients = Array.from({ length: 4 }, () => new Client({ nodes, timeout: 600_000 }));
      let last;
      for (let round = 0; round < rounds; round += 1) {
        for (let call = 0; call < 500; call += 1) {
          const value = '\\u20ac'.padEnd(padding);  // two bytes of heap for each character
          clients[call % 4].put(round + '/' + call, value, { encoding: 'json' }).catch((error) => { last = error; });
        }
        await new Promise(setImmediate);
      }
      console.log(last.message.match(/maxQueued\\w+ is \\d+/)[0]);
      process.exit();`, { nodes, padding, rounds }, ['--max-old-space-size=128'], 600_000);
    assert.equal(code, 0, output);
    assert.match(output, refusal);
  }
});

test('the default queue does not count a larger young generation as room', async (t) => {
  const nodes = await support.silentNode(t);
  const limitWith = async (flags, NODE_OPTIONS = '') => {
    const { code, output } = await support.run(`
      import { Client } from 'norikv';
      const client = new Client({ ...JSON.parse(process.argv[2]), timeout: 600_000 });
      let refusal;
      for (let call = 0; refusal === undefined; call += 1) {
        client.put('key' + call, '').catch((error) => { refusal = error; });
        if (call % 1000 === 0) await new Promise(setImmediate);
      }
      console.log(refusal.message.match(/maxQueuedCalls is (\\d+)/)[1]);
      process.exit();`, { nodes }, flags, 600_000, { NODE_OPTIONS });
    assert.equal(code, 0, output);
    return Number(output);
  };
  const old = '--max-old-space-size=128';
  const fitting = 128 * 2 ** 20 / 4096;  // the calls get at most half of the old generation, and each takes 2 KiB
  assert.ok(await limitWith([old, '--max-semi-space-size=128']) <= fitting);
  assert.ok(await limitWith([], `${old} --max_semi_space_size=100`) <= fitting);
  assert.ok(await limitWith(['--max-heap-size=320', '--max-semi-space-size=64'], '--max-semi-space-size=1') <= fitting);
});

test('by default a burst of puts may have more bytes than the heap', async () => {
  const ended = await support.run(`
    process.constrainedMemory = () => 600_000_000;
    const { Client } = await import('norikv');
    const client = new Client({ ...JSON.parse(process.argv[2]), timeout: 60_000, encoding: 'utf8' });
    const text = '\\u20ac'.padEnd(100_000);
    for (const value of [text, Buffer.from(text)]) {
      await client.remove('burst');
      await Promise.all(Array.from({ length: 1400 }, () => client.put('burst', value)));
      console.log(await client.get('burst') === text);
    }`, options, ['--max-old-space-size=128'], 600_000);
  assert.deepEqual(ended, { code: 0, signal: null, output: 'true\ntrue\n' });
});

test('a loop of three times as many puts as the queue holds fits the heap', async (t) => {
  const ended = await support.run(`
    import { Client } from 'norikv';
    const client = new Client({ ...JSON.parse(process.argv[2]), timeout: 600_000 });
    let last;
    for (let call = 0; call < 200_000; call += 1) client.put('key' + call, '').catch((error) => { last = error; });
    await new Promise(setImmediate);
    console.log(last.code, last.key.startsWith('key'), client.stats().pending + client.stats().failed);
    process.exit();`, { nodes: await support.silentNode(t) }, ['--max-old-space-size=256'], 600_000);
  assert.deepEqual(ended, { code: 0, signal: null, output: 'OVERLOADED true 200000\n' });
});

test('a loop of puts does not copy more values than the client has room for', async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t), maxQueuedBytes: 1_000_000 });
  const value = Buffer.alloc(100_000);
  const refused = [];
  const before = process.memoryUsage().arrayBuffers;
  times(3000, (key) => client.put(key, value).catch(({ code }) => refused.push(code)));
  const copied = process.memoryUsage().arrayBuffers - before;
  assert.ok(copied < 2 ** 26 + 2_000_000, `${copied} bytes`);  // up to 64 MiB may be in flight
  await settled();
  const { queued, failed } = client.stats();
  assert.deepEqual([queued, failed, refused], [9, refused.length, Array(3000 - writesInFlight - 9).fill('OVERLOADED')]);
  await assert.rejects(client.put('later', '', { timeout: 1 }), { name: 'TimeoutError' });
});

test('a limit must be a whole number or Infinity', (t) => {
  for (const name of ['maxQueuedCalls', 'maxQueuedBytes']) {
    for (const wrong of [-1, 1.5, '5', Number.NaN]) assert.throws(() => new Client({ ...options, [name]: wrong }), { code: 'INVALID_ARGUMENT' });
    support.client(t, { ...options, [name]: Number.POSITIVE_INFINITY });
  }
});

test('the latencies include the time in the queue, and count each call once', async (t) => {
  const client = support.client(t, options);
  const [reads, writes] = [readsInFlight + 100, 6 * writesInFlight];
  const seen = [];
  const timed = (key, began = performance.now()) => client.put(key, '').then(() => seen.push(performance.now() - began));
  await Promise.all([...times(reads, (key) => client.get(key)), ...times(writes, timed)]);
  const stats = client.stats();
  assert.deepEqual([stats.reads.count, stats.writes.count, stats.queueTime.count], [reads, writes, 100 + writes - writesInFlight]);
  seen.sort((a, b) => a - b);
  const expected = { mean: seen.reduce((a, b) => a + b) / writes, p50: seen[writes / 2], max: seen.at(-1) };
  for (const [name, value] of Object.entries(expected))
    assert.ok(stats.writes[name] > 0.7 * value && stats.writes[name] <= 1.25 * value, `${name}: ${stats.writes[name]}, not ${value}`);
  assert.ok(stats.queueTime.max > 0 && stats.queueTime.max <= Math.max(stats.reads.max, stats.writes.max));

  await client.put('later', '');
  await client.putMany([['a', ''], ['b', '']]);
  assert.deepEqual([client.stats().writes.count, client.stats().writes.max], [writes + 3, stats.writes.max]);
});
