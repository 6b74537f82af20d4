import assert from 'node:assert/strict';
import { test } from 'node:test';

import { serve } from 'norikv/testing';

import * as support from './support.mjs';

const { options } = await support.cluster();

/** The next event of a watch, as [change, value before, value after]. */
async function next(watch) {
  const { change, before, after } = (await watch.next()).value;
  return [change, before?.value ?? null, after?.value ?? null];
}

test('watchKey yields the state and the changes of a key with a prefix, until the client closes', async (t) => {
  const client = support.client(t, { ...options, keyPrefix: 'watched/' });
  const other = support.client(t, options);
  const watch = client.watchKey('a', { interval: 10, encoding: 'json' });
  assert.deepEqual((await watch.next()).value, { change: 'current', key: 'a', before: null, after: null });
  await other.put('watched/a', '{"b":1}');
  assert.deepEqual(await next(watch), ['created', null, { b: 1 }]);
  await other.put('watched/a', 'null');
  assert.deepEqual(await next(watch), ['updated', { b: 1 }, null]);
  await other.remove('watched/a');
  assert.deepEqual(await next(watch), ['removed', null, null]);
  await client.close();
  assert.equal((await watch.next()).done, true);
  for await (const _ of client.watchKey('a')) assert.fail('an event after the close');
});

test('a write of the client itself is seen at once, with its version', async (t) => {
  const client = support.client(t, `norikv://${options.nodes[0]}`);
  const watch = client.watchKey('own', { interval: 3_600_000 });
  await watch.next();
  const version = await client.put('own', 'x');
  assert.deepEqual((await watch.next()).value.after, { value: Buffer.from('x'), version });
  await watch.return();
});

test('an outage repeats the last state, and has none before the first read', support.onHost, async (t) => {
  const cluster = await serve();
  const client = support.client(t, cluster.options);
  await client.put('a', 'kept');
  const watch = client.watchKey('a', { interval: 10, encoding: 'utf8' });
  await watch.next();
  await cluster.close();
  assert.deepEqual(await next(watch), ['interrupted', 'kept', 'kept']);
  const { change, after, error } = (await client.watchKey('b').next()).value;
  assert.deepEqual([change, after, error.name, error.key], ['interrupted', undefined, 'NorikvError', 'b']);
});

test('a value that is not JSON is an event that repeats the last valid state, and the loop goes on', support.onHost, async (t) => {
  const cluster = await serve();
  t.after(() => cluster.close());
  const client = support.client(t, cluster.options);
  await client.put('a', '{typo');
  const watch = client.watchKey('a', { interval: 10, encoding: 'json' });
  const { change, after, error } = (await watch.next()).value;
  assert.deepEqual([change, after, error.name, error.key], ['invalid', undefined, 'SyntaxError', 'a']);
  for (const [text, ...expected] of [
    ['1', 'current', 1, 1], ['{', 'invalid', 1, 1], ['{{', 'invalid', 1, 1], ['2', 'updated', 1, 2],
    ['{', 'invalid', 2, 2], [null, 'removed', 2, null], ['{', 'invalid', null, null], [null, 'current', null, null],
    ['{', 'invalid', null, null], ['3', 'created', null, 3], ['{', 'invalid', 3, 3],
  ]) {
    await (text === null ? client.remove('a') : client.put('a', text));
    assert.deepEqual(await next(watch), expected);
  }
  await cluster.close();
  assert.deepEqual(await next(watch), ['interrupted', 3, 3]);
});

test('watchKey ends with an error for wrong arguments and a signal', async (t) => {
  const client = support.client(t, options);
  await assert.rejects(client.watchKey(5).next(), TypeError);
  await assert.rejects(client.watchKey('k'.repeat(1025)).next(), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(client.watchKey('k', { interval: 0.5 }).next(), { message: /^interval must be/ });
  await assert.rejects(client.watchKey('k', { every: 5 }).next(), { message: /no option every/ });
  await assert.rejects(async () => { for await (const _ of client.watchKey('k', { signal: AbortSignal.timeout(20) })); }, { name: 'AbortError' });
});

test('a loop over watchKey keeps the program running, and only until it ends', async () => {
  assert.deepEqual(await support.run(`
    import { Client } from 'norikv';
    const client = new Client(JSON.parse(process.argv[2]));
    setTimeout(() => client.put('alive', 'x'), 300).unref();
    for await (const { change } of client.watchKey('alive', { interval: 1 })) if (change === 'created') break;
    console.log('done');`, options), { code: 0, signal: null, output: 'done\n' });
});
