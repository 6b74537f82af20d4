import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';

import { AbortError, Client, NorikvError, PreconditionError, TimeoutError } from 'norikv';

import * as support from './support.mjs';

const { options } = await support.cluster({ nodes: 2, arguments: ['--vectors'] });

test('a value comes back as it was stored', async (t) => {
  const client = support.client(t, options);
  const bytes = Buffer.from([0, 255, 10, 0]);
  await client.put(bytes, bytes);
  await client.put('word', 'gr\u00fc\u00df dich \u{1f600}');
  await client.put('empty', '');
  await client.put('long', 'x'.repeat(100_000));
  assert.deepEqual(await client.get(bytes), bytes);
  assert.equal(await client.get(new Uint8Array(bytes), { encoding: 'utf8' }), bytes.toString());
  assert.equal(await client.get('word', { encoding: 'utf8' }), 'gr\u00fc\u00df dich \u{1f600}');
  assert.deepEqual(await client.get('empty'), Buffer.alloc(0));
  assert.equal((await client.get('long')).length, 100_000);
  assert.equal(await client.get('missing'), null);
  await client.remove('word');
  assert.equal(await client.getEntry('word'), null);
});

test('a value can be read with every consistency level', async (t) => {
  const client = support.client(t, options);
  await client.put('level', 'x');
  for (const consistency of ['lease', 'linearizable', 'stale', 'bounded'])
    assert.equal(await client.get('level', { consistency, encoding: 'utf8' }), 'x');
});

test('a condition that does not hold is a PreconditionError', async (t) => {
  const client = support.client(t, options);
  const first = await client.put('condition', '1', { ifAbsent: true });
  assert.deepEqual(await client.getEntry('condition', { encoding: 'utf8' }), { value: '1', version: first });
  await assert.rejects(client.put('condition', '2', { ifAbsent: true }), PreconditionError);
  const second = await client.put('condition', '2', { ifVersion: first });
  assert.notEqual(second, first);
  await assert.rejects(client.put('condition', '3', { ifVersion: first }), { code: 'PRECONDITION_FAILED', maybeApplied: false });
  await assert.rejects(client.put('condition', '3', { ifVersion: 'no version' }), PreconditionError);
});

test('an ifVersion that is no version never writes, unless ifAbsent is the condition', async (t) => {
  const client = support.client(t, { ...options, encoding: 'utf8' });
  for (const given of [{ ifVersion: undefined }, { ifVersion: undefined, ifAbsent: false }, Object.create({ ifVersion: undefined })])
    await assert.rejects(client.put('seat', 'wrong', given), { code: 'INVALID_ARGUMENT', maybeApplied: false, message: /ifAbsent: true/ });
  await assert.rejects(client.put('seat', 'wrong', { ifVersion: null }), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(client.put('seat', 'wrong', { ifVersion: '' }), PreconditionError);
  for (const value of ['created', 'replaced']) {
    const entry = await client.getEntry('seat');
    await client.put('seat', value, { ifVersion: entry?.version, ifAbsent: !entry });
  }
  await assert.rejects(client.put('seat', 'wrong', { ifVersion: undefined, ifAbsent: true }), PreconditionError);
  assert.equal(await client.get('seat'), 'replaced');
});

test('a key with a time to live disappears', async (t) => {
  const client = support.client(t, options);
  await client.put('short', 'life', { ttl: 20, unenforced: true });
  await client.putMany([['short of many', 'life']], { ttl: 20, unenforced: true });
  await client.update('short update', () => 'life', { ttl: 20, unenforced: true });
  for (const key of ['short', 'short of many', 'short update']) while ((await client.get(key)) !== null);
});

test('a time to live without unenforced is refused before anything is read or sent', async (t) => {
  const client = support.client(t, options);
  const refusal = {
    name: 'NorikvError',
    code: 'NOT_SUPPORTED',
    maybeApplied: false,
    advice: 'do_not_retry',
    message: /^ttl is not enforced: .* every 30 s.*; store the expiry in the value instead, .* unenforced: true$/,
  };
  const unused = () => assert.fail('the call was not refused at once');
  for (const given of [{ ttl: 60_000 }, { ttl: 60_000, unenforced: false }]) {
    await assert.rejects(client.put('unenforced', '', given), refusal);
    await assert.rejects(client.putMany({ [Symbol.asyncIterator]: unused }, given), refusal);
    await assert.rejects(client.update('unenforced', unused, given), refusal);
  }
  await assert.rejects(client.put('unenforced', '', { ttl: 60_000, unenforced: 'false' }), { code: 'INVALID_ARGUMENT' });
  assert.equal(await client.get('unenforced'), null);
  await client.put('unenforced', '', { ttl: Infinity });
});

test('updates of one key do not lose each other', async (t) => {
  const client = support.client(t, options);
  const add = (value) => `${Number(value ?? 0) + 1}`;
  await Promise.all(Array.from({ length: 50 }, () => client.update('sum', add, { encoding: 'utf8' })));
  const kept = await client.update('sum', () => undefined);
  assert.deepEqual(kept.value, Buffer.from('50'));
  assert.equal(await client.update('nothing', () => undefined), null);
  const mine = new Error('mine');
  await assert.rejects(client.update('sum', () => { throw mine; }), mine);
  await assert.rejects(client.update('sum', async () => 'x'), TypeError);
  assert.equal(await client.get('sum', { encoding: 'utf8' }), '50');
});

test('any number of calls may be made at once', async () => {
  // In a program of its own, because the test runner's hooks make promises several times slower.
  const ended = await support.run(`
    import assert from 'node:assert/strict';
    import { Client } from 'norikv';
    const client = new Client(JSON.parse(process.argv[2]));
    const keys = Array.from({ length: 10_000 }, (_, index) => 'many/' + index);
    await Promise.all(keys.map((key) => client.put(key, key)));
    const hundredThousand = Array.from({ length: 10 }, () => keys).flat();
    const values = await Promise.all(hundredThousand.map((key) => client.get(key, { encoding: 'utf8' })));
    assert.deepEqual(values, hundredThousand);`, { ...options, timeout: 60_000 }, [], 600_000);
  assert.deepEqual(ended, { code: 0, signal: null, output: '' });
});

test('queued calls are pending, and expire when nothing is answered', async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t) });
  for (let key = 0; key < 300; key += 1) client.put(`${key}`, '').catch(() => {});
  await assert.rejects(client.put('late', '', { timeout: 20 }), { name: 'TimeoutError', maybeApplied: false, message: /client's queue/ });
  const { pending, queued, failed } = client.stats();
  assert.deepEqual({ pending, queued, failed }, { pending: 300, queued: 44, failed: 1 });
});

test('JSON is written and read by every call', async (t) => {
  const client = support.client(t, options);
  const json = { encoding: 'json' };
  const version = await client.put('json', { list: [1] }, json);
  assert.equal(await client.get('json', { encoding: 'utf8' }), '{"list":[1]}');
  assert.deepEqual(await client.getEntry('json', json), { value: { list: [1] }, version });
  assert.deepEqual((await client.update('json', ({ list }) => [...list, 2], json)).value, [1, 2]);
  await assert.rejects(client.put('json', undefined, json), TypeError);
  await assert.rejects(client.update('json', async () => 1, json), TypeError);
  assert.deepEqual(await client.getMany(new Set(['missing', 'json']), json), [null, [1, 2]]);
  await client.put('json', '');
  await assert.rejects(client.get('json', json), SyntaxError);
  await assert.rejects(client.update('json', () => 1, json), SyntaxError);
  for (const wrong of ['json', [5], null]) await assert.rejects(client.getMany(wrong), { code: 'ERR_INVALID_ARG_TYPE' });
});

test('keyPrefix applies to every call and to shardOf', async (t) => {
  const plain = support.client(t, options);
  for (const keyPrefix of ['\u00e4:', Buffer.from('\u00e4:')]) {
    const client = support.client(t, { ...options, keyPrefix });
    await client.put('key', '1');
    await client.update(Buffer.from('key'), (value) => `${value}2`);
    assert.equal(`${await plain.get('\u00e4:key')} ${await client.get('key')} ${(await client.getEntry('key')).value}`, '12 12 12');
    await client.remove('key');
    assert.equal(await plain.get('\u00e4:key'), null);
    for (const key of 'abcdef') {
      const { shard } = await plain.put(`\u00e4:${key}`, '', { ifVersion: '1:1' }).catch((error) => error);
      assert.equal(client.shardOf(key), shard);
    }
  }
});

test('retry settings reach the client, and wrong ones are named', async (t) => {
  const refused = (retry, message) => assert.throws(() => new Client({ ...options, retry }), { code: 'INVALID_ARGUMENT', message });
  for (const name of ['notLeader', 'unavailable', 'ambiguous', 'throttled'])
    refused({ [name]: { base: 2, cap: 1 } }, `retry.${name} has a cap that is shorter than its base`);
  refused({ breaker: { open: { base: 2, cap: 1 } } }, /^retry.breaker.open has a cap that is shorter/);
  refused({ maxAttempts: 3 }, /^retry has no option maxAttempts/);
  refused({ budget: { burst: 0 } }, /^burst must be/);
  const retry = { notLeader: { cap: 1 }, throttled: { base: 9000 }, hedgeAfter: 0, budget: { perSecond: 0 } };
  assert.equal(await support.client(t, { ...options, retry }).get('missing'), null);
});

test('vectors are stored, found and removed', async (t) => {
  const { vectors } = support.client(t, options);
  assert.equal(await vectors.createIndex('points', { dimensions: 2, distance: 'cosine' }), true);
  await vectors.insert('points', 'far east', [100, 0]);
  await vectors.insert('points', 'north', new Float64Array([0, 1]));
  assert.deepEqual(await vectors.search('points', [1, 0], 1), [{ id: 'far east', distance: 0 }]);
  assert.deepEqual((await vectors.search('points', [1, 0], 5, { includeVectors: true }))[1].vector, new Float32Array([0, 1]));
  assert.deepEqual(await vectors.get('points', 'north'), new Float32Array([0, 1]));
  assert.equal(await vectors.remove('points', 'north'), true);
  assert.equal(await vectors.get('points', 'north'), null);
  await assert.rejects(vectors.insert('points', 'id', ['1', '2']), TypeError);
  await assert.rejects(vectors.insert('points', 'id', [Number.NaN, 0]), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(vectors.search('points', [1, 0], -1), { message: /^k must be/ });
  assert.equal(await vectors.dropIndex('points'), true);
});

test('the bytes of many large values wait their turn too', async (t) => {
  const client = support.client(t, options);
  const value = Buffer.alloc(130_000);
  await Promise.all(Array.from({ length: 800 }, (_, index) => client.put(`large/${index % 8}`, value)));
  assert.equal((await client.get('large/0')).length, value.length);
});

test('what is no key or value is a TypeError, and what is too large is told', async (t) => {
  const client = support.client(t, options);
  for (const wrong of [undefined, null, 5, {}, [], Symbol('key'), new ArrayBuffer(2), new DataView(new ArrayBuffer(2))]) {
    await assert.rejects(client.get(wrong), { name: 'TypeError', code: 'ERR_INVALID_ARG_TYPE' });
    await assert.rejects(client.put('key', wrong), TypeError);
  }
  await assert.rejects(client.get('x'.repeat(1025)), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(client.put('key', 'x'.repeat(131_062)), { code: 'INVALID_ARGUMENT', message: /^maxEntrySize is 131062/ });
  for (const combineWrites of [true, false])
    await assert.rejects(support.client(t, { ...options, combineWrites }).update('key', () => 'x'.repeat(131_062)), { message: /^maxEntrySize is/ });
  await assert.rejects(client.get('key', { timeout: -1 }), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(client.put('key', '', { ttl: Number.NaN }), { code: 'INVALID_ARGUMENT' });
  assert.throws(() => new Client({ nodes: 'no port' }), { name: 'NorikvError', code: 'INVALID_ARGUMENT', message: /^nodes has / });
  assert.throws(() => new Client({ nodes: [] }), NorikvError);
});

test('an option that the types do not allow is refused, not ignored', async (t) => {
  const client = support.client(t, options);
  const wrong = { ttl: '5', timeout: '5', ifVersion: { version: '1:1' }, idempotencyKey: 5, signal: new AbortController() };
  for (const [name, value] of Object.entries(wrong))
    await assert.rejects(client.put('refused', '', { [name]: value }), { code: 'INVALID_ARGUMENT', message: new RegExp(`^${name} must be`) });
  await assert.rejects(client.get('refused', 'utf8'), { message: 'the options must be an object, not this string' });
  await assert.rejects(client.get('refused', { consistency: 'strong' }), { message: /^consistency must be one of lease, .* not this string$/ });
  assert.equal(await client.get('refused'), null);
  for (const totalShards of ['16', 1e12]) assert.throws(() => new Client({ ...options, totalShards }), { message: /^totalShards must be/ });
  await assert.rejects(client.put('refused', '', { TTL: 5 }), { message: /^put has no option TTL; it takes .*ttl/ });
  await assert.rejects(client.close(100), { message: 'the options must be an object, not 100' });
});

test('an option of another call is refused, and nothing is written', async (t) => {
  const client = support.client(t, options);
  const version = await client.put('stays', 'x');
  const refused = (call, message) => assert.rejects(call, { code: 'INVALID_ARGUMENT', message });
  await refused(client.remove('stays', { ifVersion: version }), /^remove has no option ifVersion/);
  await refused(client.remove('stays', { ifAbsent: true }), /^remove has no option ifAbsent/);
  await refused(client.update('stays', () => 'y', { ifAbsent: true }), /^update has no option ifAbsent/);
  await refused(client.put('stays', 'y', { ifAbsent: true, ifVersion: version }), /not both$/);
  await refused(client.put('stays', 'y', null), /^the options must be an object, not null$/);
  await refused(client.get('stays', { ttl: 5 }), /^get has no option ttl/);
  await refused(client.ready({ grace: 5 }), /^ready has no option grace/);
  await refused(client.watch({ timeout: 5 }).next(), /^watch has no option timeout/);
  await refused(client.close({ timeout: 5 }), /^close has no option timeout; it takes grace$/);
  assert.throws(() => new Client({ ...options, ttl: 5 }), { message: /^Client has no option ttl/ });
  assert.equal((await client.getEntry('stays')).version, version);
});

test('wrong options of TLS are refused, not replaced by defaults', () => {
  const refused = (tls, message) => assert.throws(() => new Client({ ...options, tls }), { code: 'INVALID_ARGUMENT', message });
  for (const tls of ['certificate', Buffer.from('certificate'), null]) refused(tls, /^tls must be/);
  refused({ servername: 'db' }, /^tls has no option servername; it takes .*serverName/);
  refused({ ca: null }, /^ca must be/);
});

test('a signal ends a call before, while it waits, and under way', async (t) => {
  const client = support.client(t, options);
  const reason = new Error('the user went away');
  await assert.rejects(client.get('key', { signal: AbortSignal.abort(reason) }),
                       (error) => error instanceof AbortError && error.cause === reason);
  const controller = new AbortController();
  const calls = Array.from({ length: 6000 }, () => client.get('key', { signal: controller.signal }));
  setImmediate(() => controller.abort());
  const ends = await Promise.allSettled(calls);
  assert.ok(ends.some((end) => end.status === 'rejected'));
  for (const end of ends) if (end.status === 'rejected') assert.equal(end.reason.name, 'AbortError');
  assert.equal(await client.get('key'), null);
});

test('a signal ends ready before and during its wait, and other waits go on', async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t) });
  const reason = new Error('the user went away');
  const isAborted = (error) => error instanceof AbortError && error.cause === reason;
  await assert.rejects(client.ready({ signal: AbortSignal.abort(reason) }), isAborted);
  const controller = new AbortController();
  const [aborted, other] = [client.ready({ signal: controller.signal }), support.failure(client.ready())];
  setImmediate(() => controller.abort(reason));
  await assert.rejects(aborted, isAborted);
  await client.close({ grace: 0 });
  assert.equal((await other).code, 'CLOSED');
  await assert.rejects(client.ready(), { code: 'CLOSED' });
});

test('an aborted ready does not keep the process running', async (t) => {
  assert.deepEqual(await support.run(`
    import { Client } from 'norikv';
    // The garbage collector would end the wait of a client that nothing refers to.
    globalThis.client = new Client(JSON.parse(process.argv[2]));
    await client.ready({ timeout: 600_000, signal: AbortSignal.timeout(5) }).catch(({ name }) => console.log(name));`,
  { nodes: await support.silentNode(t) }), { code: 0, signal: null, output: 'AbortError\n' });
});

test('a ready that has succeeded leaves no listener on its signal', async (t) => {
  const client = support.client(t, options);
  const { signal } = new AbortController();
  assert.equal(await client.ready({ signal }), client);
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
});

test('a call ends when its time is over, and its error tells who called', async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t), timeout: 50 });
  async function caller() {
    await client.put('key', 'value');
  }
  await assert.rejects(caller(), (error) => {
    assert.ok(error instanceof TimeoutError && error instanceof NorikvError);
    assert.equal(error.code, 'DEADLINE_EXCEEDED');
    assert.equal(error.maybeApplied, false);
    assert.match(error.stack, /at async caller/);
    return true;
  });
  await assert.rejects(client.ready({ timeout: 10 }), TimeoutError);
});

test('close waits for calls, may be repeated, and refuses later ones', async (t) => {
  const client = support.client(t, { ...options, timeout: 60_000 });
  const calls = Array.from({ length: 600 }, (_, index) => client.put(`closing/${index}`, 'x'));
  await Promise.all([client.close(), client.close()]);
  await Promise.all(calls);
  await client.close();
  await assert.rejects(client.get('key'), { code: 'CLOSED' });
  assert.equal(client.stats().pending, 0);
});

test('a write that is not awaited before close is stored', async (t) => {
  const writes = {
    put: (client) => client.put('put', 'stored'),
    putMany: (client) => client.putMany([['putMany', 'stored']]),
    update: (client) => client.update('update', () => 'stored'),
  };
  for (const [key, write] of Object.entries(writes)) {
    const client = support.client(t, options);
    write(client);
    await client.close();
    assert.equal(await support.client(t, options).get(key, { encoding: 'utf8' }), 'stored');
  }
});

test('close ends what is left after the grace', async (t) => {
  const client = new Client({ nodes: await support.silentNode(t), timeout: 60_000 });
  const calls = Promise.allSettled(Array.from({ length: 5000 }, () => client.get('key')));
  await client.close({ grace: 20 });
  for (const end of await calls) assert.equal(end.reason.code, 'CLOSED');
});

test('close can wait without end for calls', async (t) => {
  const client = new Client({ nodes: await support.silentNode(t), timeout: 50 });
  const call = assert.rejects(client.get('key'), TimeoutError);
  await client.close({ grace: Infinity });
  await call;
});

test('a client closes at the end of its scope', async () => {
  const client = new Client(options);
  await client[Symbol.asyncDispose]();
  await assert.rejects(client.get('key'), { code: 'CLOSED' });
});

test('CommonJS has the same classes', () => {
  assert.equal(createRequire(import.meta.url)('norikv').Client, Client);
});
