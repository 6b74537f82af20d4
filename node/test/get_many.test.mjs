// `getMany` of more keys than it reads at a time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';

import * as support from './support.mjs';

const { options } = await support.cluster();
const window = 1024;
const keys = Array.from({ length: 10 * window }, (_, index) => `${index % 100}`);

test('getMany has a limited number of reads pending, and a signal or close ends it', async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t) });
  const controller = new AbortController();
  const calls = [client.getMany(keys, { signal: controller.signal }), client.getMany(keys)].map(support.failure);
  await settled();
  assert.equal(client.stats().pending, 2 * window);
  controller.abort();
  assert.equal((await calls[0]).name, 'AbortError');
  await client.close({ grace: 0 });
  assert.equal((await calls[1]).code, 'CLOSED');
});

test('getMany keeps its keys and options, needs no room in the queue, and finishes before the client closes', async (t) => {
  const client = support.client(t, { ...options, maxQueuedCalls: 0 });
  await client.putMany(keys.slice(0, 100).map((key) => [key, key]));
  const [given, how] = [[...keys], { encoding: 'utf8' }];
  const call = client.getMany(given, how);
  given.length = 0;
  how.encoding = 'json';
  const [values] = await Promise.all([call, client.close({ grace: Infinity })]);
  assert.deepEqual(values, keys);
  await assert.rejects(client.getMany(['0']), { code: 'CLOSED' });
});

test('getMany starts no further read after one has failed', async (t) => {
  const client = support.client(t, options);
  await assert.rejects(client.getMany(['k'.repeat(1025), ...keys]), { code: 'INVALID_ARGUMENT' });
  await client.close({ grace: Infinity });
  assert.ok(client.stats().succeeded < 2 * window, `${client.stats().succeeded} reads`);
});
