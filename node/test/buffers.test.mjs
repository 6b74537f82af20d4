import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from 'norikv';

import * as support from './support.mjs';

const { options } = await support.cluster();
const bytesOf = (text) => new TextEncoder().encode(text);
const detach = ({ buffer }) => structuredClone(buffer, { transfer: [buffer] });
const prefixed = (t, keyPrefix) => support.client(t, { ...options, keyPrefix, encoding: 'utf8' });
const wipe = (bytes) => bytes.fill(0);

test('a put stores the bytes that it was given, although the array is then wiped, detached or resized', async (t) => {
  const client = prefixed(t, 'value:');
  const memory = new WebAssembly.Memory({ initial: 1 });
  const changes = [[bytesOf('new'), wipe], [bytesOf('new'), detach], [Buffer.from(memory.buffer, 8, 3).fill('new'), () => memory.grow(1)]];
  if ('resize' in ArrayBuffer.prototype) {
    const resizable = new Uint8Array(new ArrayBuffer(3, { maxByteLength: 8 }));
    resizable.set(bytesOf('new'));
    changes.push([resizable, ({ buffer }) => buffer.resize(2)]);
  }
  for (const [index, [value, change]] of changes.entries()) {
    const call = client.put(`${index}`, value);
    change(value);
    await call;
    assert.equal(await client.get(`${index}`), 'new', `${change}`);
  }
});

test('queued puts from one refilled buffer store their own keys and values', async (t) => {
  const client = prefixed(t, 'queued:');
  const names = Array.from({ length: 300 }, (_, index) => `${index}`.padStart(3));
  const buffer = Buffer.alloc(3);
  await Promise.all(names.map((name) => client.put(buffer.fill(name), buffer)));
  assert.deepEqual(await client.getMany(names), names);
});

test('every method uses the key that it was given', async (t) => {
  const client = prefixed(t, 'key:');
  const stored = (call) => call.then(() => client.get('key'));
  const calls = [
    [(key) => client.get(key), 'old'],
    [(key) => client.getEntry(key).then((entry) => entry?.value), 'old'],
    [(key) => client.getMany(['a', key]).then((values) => values[1]), 'old'],
    [(key) => stored(client.put(key, 'new')), 'new'],
    [(key) => client.put(key, 'new', { ifAbsent: true }).catch((error) => `${error.key}`), 'key'],
    [(key) => stored(client.remove(key)), null],
    [(key) => stored(client.update(key, () => 'new')), 'new'],
    [(key) => stored(client.putMany([[key, 'new']])), 'new'],
    [(key) => stored(client.removeMany(new Set([key]))), null],
    [(key) => Promise.resolve(client.watchKey(key)).then((events) => events.next()).then(({ value }) => value.after?.value), 'old'],
  ];
  for (const [start, expected] of calls) {
    for (const change of [wipe, detach]) {
      await client.put('key', 'old');
      const key = bytesOf('key');
      const call = start(key);
      change(key);
      assert.equal(await call, expected, `${start}`);
    }
  }
});

test('a generator of keys for getMany may reuse its buffer', async (t) => {
  const client = prefixed(t, 'generated:');
  await client.putMany([['x', '1'], ['y', '2']]);
  const buffer = Buffer.alloc(1);
  assert.deepEqual(await client.getMany((function* () { for (const key of 'xy') yield buffer.fill(key); })()), ['1', '2']);
});

test('a bulk call uses the entries that a collection had at the call', async (t) => {
  const client = prefixed(t, 'collection:');
  const keys = Array.from({ length: 300 }, (_, index) => `${index}`);
  for (const sourceOf of [(collection) => collection, (collection) => collection[Symbol.iterator]()]) {
    const map = new Map(keys.map((key) => [key, key]));
    const stored = client.putMany(sourceOf(map));
    map.clear();
    await stored;
    assert.deepEqual(await client.getMany(keys), keys);

    const [set, array] = [new Set(keys.slice(0, 100)), keys.slice(100)];
    const removed = [client.removeMany(sourceOf(set)), client.removeMany(sourceOf(array))];
    set.clear();
    array.length = 0;
    await Promise.all(removed);
    assert.deepEqual(await client.getMany(keys), keys.map(() => null));
  }
});

test('putMany stores the values that a collection had at the call', async (t) => {
  const client = prefixed(t, 'values:');
  const [bytes, pair, counter] = [bytesOf('given'), ['pair', 'given'], { count: 5 }];
  const calls = [client.putMany([['bytes', bytes], pair]), client.putMany(new Map([['json', counter]]), { encoding: 'json' })];
  wipe(bytes);
  pair[1] = 'later';
  counter.count = 0;
  await Promise.all(calls);
  assert.deepEqual(await client.getMany(['bytes', 'pair', 'json']), ['given', 'given', '{"count":5}']);
});

test('putMany copies a large value once, however many entries of a collection have it', async (t) => {
  let converted = 0;
  const shared = { toJSON: () => `${++converted}`.repeat(2000) };
  await prefixed(t, 'shared:').putMany([['a', shared], ['b', 0], ['c', shared]], { encoding: 'json' });
  assert.equal(converted, 1);
});

test('putMany makes no error for the entries of a collection that lie far beyond maxFailures', async (t) => {
  let converted = 0;
  const invalid = { toJSON: () => void ++converted };
  const call = prefixed(t, 'invalid:').putMany(Array(100_000).fill(['key', invalid]), { encoding: 'json', maxFailures: 10 });
  assert.equal(converted, 10);
  assert.equal((await support.failure(call)).stopped, true);
});

test('an update returns what it has stored, although that buffer is detached during the write', async (t) => {
  const client = prefixed(t, 'update:');
  const { value } = await client.update('key', () => {
    const bytes = bytesOf('new');
    queueMicrotask(() => detach(bytes));
    return bytes;
  });
  assert.deepEqual([value, await client.get('key')], ['new', 'new']);
});

test('connect keeps a key prefix that is detached during its search', async (t) => {
  const keyPrefix = bytesOf('connect:');
  const connecting = Client.connect({ ...options, keyPrefix, timeout: 60_000 }, { timeout: 60_000 });
  detach(keyPrefix);
  const client = await connecting;
  t.after(() => client.close());
  await client.put('key', 'value');
  assert.equal(await prefixed(t, 'connect:').get('key'), 'value');
});

test('a getter of a class may return null as the key prefix', async (t) => {
  class Settings {
    get keyPrefix() {
      return null;
    }
  }
  const client = new Client(Object.assign(new Settings(), options, { timeout: 60_000 }));
  t.after(() => client.close());
  await support.client(t, options).put('null prefix', 'value');
  assert.equal(await client.get('null prefix', { encoding: 'utf8' }), 'value');
});

test('a buffer that is detached before the call counts as empty, and only such a buffer causes one warning', async () => {
  const { code, output } = await support.run(`
    import { Client } from 'norikv';
    const client = new Client({ ...JSON.parse(process.argv[2]), keyPrefix: 'before:', timeout: 60_000 });
    process.on('warning', ({ code, message }) => console.log(code, /detached/.test(message)));
    await client.put('empty', new Uint8Array());
    await client.put('empty', await client.get('empty'));
    console.log('no warning yet');
    const gone = new Uint8Array(4);
    structuredClone(gone.buffer, { transfer: [gone.buffer] });
    await client.put('a', gone);
    await client.putMany([['b', gone]]);
    await client.update('c', () => gone);
    await client.put(gone, 'empty key');
    console.log(JSON.stringify(await client.getMany(['a', 'b', 'c', ''], { encoding: 'utf8' })));
  `, options, ['--no-warnings']);
  assert.deepEqual([code, output], [0, 'no warning yet\nNORIKV_DETACHED_BUFFER true\n["","","","empty key"]\n']);
});
