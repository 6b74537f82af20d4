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
  const resizable = new Uint8Array(new ArrayBuffer(3, { maxByteLength: 8 }));
  resizable.set(bytesOf('new'));
  const changes = [[bytesOf('new'), wipe], [bytesOf('new'), detach], [Buffer.from(memory.buffer, 8, 3).fill('new'), () => memory.grow(1)],
    [resizable, ({ buffer }) => buffer.resize(2)]];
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
    [(key) => stored(client.putMany([[key, 'new']])), 'new'],
    [(key) => stored(client.removeMany([key])), null],
    [(key) => stored(client.update(key, () => 'new')), 'new'],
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

test('a collection of any class may be cleared after a bulk call', async (t) => {
  const client = prefixed(t, 'class:');
  class Tagged extends Map {
    get [Symbol.toStringTag]() {
      return 'Cache';
    }
  }
  class Generating extends Map {
    *[Symbol.iterator]() {
      yield* this.entries();
    }
  }
  const wrapper = (map) => ({ [Symbol.iterator]: () => map.entries(), delete: (key) => map.delete(key) });
  const pairs = [['key', 'value']];
  const sources = [new Tagged(pairs), new Generating(pairs), wrapper(new Map(pairs)), new URLSearchParams(pairs), new Headers(pairs)];
  const calls = sources.map((source) => client.putMany(source));
  for (const source of sources) source.delete('key');
  assert.deepEqual((await Promise.all(calls)).map(({ succeeded }) => succeeded), sources.map(() => 1));
});

test('a bulk call opens a lazy iterable once, and does not read it at the call', async (t) => {
  const steps = [];
  const lazy = { [Symbol.iterator]: () => steps.push('open') && { next: () => ({ done: steps.push('next') > 2, value: 'key' }) } };
  const call = prefixed(t, 'lazy:').removeMany(lazy);
  assert.deepEqual(steps, ['open']);
  assert.equal((await call).succeeded, 1);
});

test('putMany stores what the pairs, objects and bytes of a collection held at the call', async (t) => {
  const keys = Array.from({ length: 300 }, (_, index) => `${index}`);
  const kinds = [['json', () => ({ hits: 7 }), (value) => { value.hits = 0; }, '{"hits":7}'],
    ['buffer', () => bytesOf('wiped'), wipe, 'wiped'], ['buffer', () => bytesOf('detached'), detach, 'detached']];
  const sources = [(pairs) => pairs, (pairs) => new Map(pairs), (pairs) => new Set(pairs).values()];
  for (const [encoding, make, change, expected] of kinds) {
    for (const [index, sourceOf] of sources.entries()) {
      const client = prefixed(t, `${expected}/${index}:`);
      const pairs = keys.map((key) => [key, make()]);
      const stored = client.putMany(sourceOf(pairs), { encoding });
      for (const pair of pairs) {
        change(pair[1]);
        pair[0] = 'another key';
      }
      await stored;
      assert.deepEqual(await client.getMany(keys), keys.map(() => expected), `${sourceOf}`);
    }
  }
});

test('an invalid entry is listed with the key that it had at the call', async (t) => {
  const key = bytesOf('key');
  const call = prefixed(t, 'listed:').putMany([[key, 5]]);
  wipe(key);
  assert.equal(`${(await support.failure(call)).result.failed[0].key}`, 'key');
});

test('putMany needs little heap besides a collection of strings', async (t) => {
  const { code, output } = await support.run(`
    import { Client } from 'norikv';
    const client = new Client(JSON.parse(process.argv[2]));
    const heap = () => { gc(); return process.memoryUsage().heapUsed; };
    const pairs = () => Array.from({ length: 100_000 }, (_, index) => ['key' + index, 'text']);
    console.log(JSON.stringify([pairs(), new Map(pairs())].map((source) => {
      const before = heap();
      client.putMany(source);
      return (heap() - before) / 100_000;
    })));
    process.exit();`, { nodes: await support.silentNode(t) }, ['--expose-gc']);
  assert.equal(code, 0, output);
  assert.ok(JSON.parse(output).every((bytes) => bytes < 32), `bytes for each entry: ${output}`);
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
