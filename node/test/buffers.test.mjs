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

/** Buffers that have lost their memory: by a transfer, by the growth of WebAssembly's memory, and by shrinking. */
function lostBuffers() {
  const memory = new WebAssembly.Memory({ initial: 1 });
  const resizable = new ArrayBuffer(8, { maxByteLength: 8 });
  const buffers = [Buffer.alloc(4), Buffer.from(memory.buffer, 0, 4), Buffer.from(resizable, 4, 4)];
  detach(buffers[0]);
  memory.grow(1);
  resizable.resize(2);
  return buffers;
}

const refusedAsDetached = { name: 'TypeError', message: /detached.*Buffer\.from\(bytes\).*add-on's empty buffer/ };

test('a value that is detached before the call is refused, and the old value stays', async (t) => {
  const client = prefixed(t, 'lost value:');
  const json = { encoding: 'json' };
  await client.put('key', 'old');
  for (const lost of lostBuffers()) {
    await assert.rejects(client.put('key', lost), refusedAsDetached);
    await assert.rejects(client.update('key', () => lost), refusedAsDetached);
    await assert.rejects(client.put('key', lost, json), refusedAsDetached);
    await assert.rejects(client.put('key', { picture: lost }, json), { name: 'TypeError', message: /'picture'.*detached/ });
    const { result } = await support.failure(client.putMany([['key', lost], ['other', 'new']]));
    assert.deepEqual([result.succeeded, result.failed[0].error.code], [1, 'INVALID_ARGUMENT']);
    assert.match(result.failed[0].error.message, refusedAsDetached.message);
  }
  assert.equal(await client.get('key'), 'old');
});

test('a key that is detached before the call is refused, and is not the empty key', async (t) => {
  const client = prefixed(t, 'lost key:');
  await client.put('', 'old');
  for (const lost of lostBuffers()) {
    for (const call of [
      client.get(lost), client.getEntry(lost), client.getMany([lost]), client.put(lost, 'new'), client.remove(lost),
      client.update(lost, () => 'new'), client.watchKey(lost).next(),
    ].map((pending) => assert.rejects(pending, refusedAsDetached))) await call;
    assert.throws(() => client.shardOf(lost), refusedAsDetached);
    for (const source of [[lost], ReadableStream.from([lost])]) {
      const { result } = await support.failure(client.removeMany(source));
      assert.match(result.failed[0].error.message, refusedAsDetached.message);
      // A second try with the listed key must not remove the empty key either.
      await assert.rejects(client.remove(result.failed[0].key), refusedAsDetached);
    }
  }
  assert.equal(await client.get(''), 'old');
});

test('a key prefix or a certificate that is detached is refused', async () => {
  for (const lost of lostBuffers()) {
    const tls = [{ ca: lost }, { ca: [lost] }, { cert: lost }, { key: lost }];
    for (const wrong of [{ keyPrefix: lost }, ...tls.map((each) => ({ tls: each }))]) {
      assert.throws(() => new Client({ ...options, ...wrong }), refusedAsDetached);
      await assert.rejects(Client.connect({ ...options, ...wrong }), refusedAsDetached);
    }
  }
});

test('an empty array is a value, also one that the client has returned', async (t) => {
  const client = support.client(t, { ...options, keyPrefix: 'empty:' });
  await client.put('a', new Uint8Array());
  await client.put('b', await client.get('a'));
  await client.update('b', (old) => old);
  await client.put('c', [Buffer.alloc(0)], { encoding: 'json' });
  assert.deepEqual(await client.getMany(['a', 'b', 'c'], { encoding: 'utf8' }), ['', '', '[{"type":"Buffer","data":[]}]']);
});
