import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from 'norikv';

import * as support from './support.mjs';

const { options } = await support.cluster();
const bytesOf = (text) => new TextEncoder().encode(text);
const detach = ({ buffer }) => structuredClone(buffer, { transfer: [buffer] });
const refusal = (name) => ({ code: 'INVALID_ARGUMENT', maybeApplied: false, message: new RegExp(`of the ${name} .*detached.*copy`) });

/** With a prefix, the empty key is valid, so a lost key would reach another entry. */
const prefixed = (t, keyPrefix) => support.client(t, { ...options, keyPrefix, encoding: 'utf8' });

test('a put fails and keeps the old value if its value is detached or resized before it starts', async (t) => {
  const client = prefixed(t, 'value:');
  const memory = new WebAssembly.Memory({ initial: 1 });
  const losses = [[bytesOf('new'), detach], [Buffer.from(memory.buffer, 8, 3), () => memory.grow(1)]];
  if ('resize' in ArrayBuffer.prototype) {
    for (const [length, size] of [[undefined, 2], [undefined, 8], [4, 2]])
      losses.push([new Uint8Array(new ArrayBuffer(4, { maxByteLength: 8 }), 0, length), ({ buffer }) => buffer.resize(size)]);
  }
  await client.put('key', 'old');
  for (const [value, lose] of losses) {
    const call = client.put('key', value);
    lose(value);
    await assert.rejects(call, { ...refusal('value'), key: 'key' });
  }
  assert.equal(await client.get('key'), 'old');
  assert.equal(client.stats().failed, losses.length);
});

test('queued puts with detached buffers fail, and do not hold up the others', async (t) => {
  const client = prefixed(t, 'queued:');
  const names = Array.from({ length: 300 }, (_, index) => `${index}`);
  const arrays = names.map(bytesOf);
  const calls = arrays.map((bytes) => client.put(bytes, bytes));
  const last = client.put('last', 'value');
  await null;  // the first calls start in a microtask
  arrays.forEach(detach);
  const results = await Promise.allSettled(calls);
  await last;
  assert.deepEqual([results[0].status, results.at(-1).reason?.code], ['fulfilled', 'INVALID_ARGUMENT']);
  assert.deepEqual(await client.getMany(names), names.map((name, index) => (results[index].reason ? null : name)));
});

test('every method fails if its key is detached before it starts', async (t) => {
  const client = prefixed(t, 'key:');
  await client.put('', 'other');
  const calls = [
    (key) => client.get(key),
    (key) => client.getEntry(key),
    (key) => client.getMany(['a', key]),
    (key) => client.put(key, 'new'),
    (key) => client.remove(key),
    (key) => client.update(key, () => 'new'),
    (key) => client.putMany([[key, 'new']]),
    (key) => client.removeMany([key]),
    (key) => client.removeMany(new Set([key])),
    (key) => Promise.resolve(client.watchKey(key)).then((events) => events.next()),
  ];
  for (const start of calls) {
    const key = bytesOf('key');
    const call = start(key);
    detach(key);
    await assert.rejects(call, refusal('key'), `${start}`);
  }
  assert.equal(await client.get(''), 'other');
});

test('a call fails if reading its other arguments detaches a key', async (t) => {
  const client = prefixed(t, 'arguments:');
  const [first, second] = ['a', 'b'].map(bytesOf);
  function* keys() {
    yield first;
    detach(first);
  }
  await assert.rejects(client.getMany(keys()), refusal('key'));
  await assert.rejects(client.put(second, { toJSON: () => detach(second).byteLength }, { encoding: 'json' }), refusal('key'));
});

test('a bulk call fails only the entries of an array or a Map that have lost their memory', async (t) => {
  const client = prefixed(t, 'bulk:');
  for (const collect of [(entries) => entries, (entries) => new Map(entries)]) {
    const entries = Array.from({ length: 300 }, (_, index) => [`${index}`, bytesOf('new')]);
    const call = client.putMany(collect(entries));
    detach(entries[1][1]);
    detach(entries[299][1]);
    const { result } = await support.failure(call);
    assert.deepEqual([result.succeeded, ...result.failed.map(({ key }) => key)], [298, '1', '299']);
    assert.match(result.failed[1].error.message, refusal('value').message);
    assert.deepEqual(await client.getMany(['0', '1', '299']), ['new', null, null]);
  }
});

test('a bulk call fails a detached entry that has moved within its Map or Set', async (t) => {
  const client = prefixed(t, 'moved:');
  await client.putMany([['', 'other'], ['key', 'old']]);
  const bytes = bytesOf('key');
  const entries = new Map([['deleted', 'new'], ['key', bytes]]);
  const keys = new Set(['deleted', bytes]);
  const calls = [
    assert.rejects(client.putMany(entries), refusal('value')),
    assert.rejects(client.removeMany(keys), refusal('key')),
  ];
  entries.delete('deleted');
  keys.delete('deleted');
  detach(bytes);
  await Promise.all(calls);
  assert.deepEqual(await client.getMany(['', 'key']), ['other', 'old']);
});

test('a bulk call accepts an entry that the program has replaced', async (t) => {
  const client = prefixed(t, 'replaced:');
  const entries = new Map([['key', bytesOf('first')]]);
  const call = client.putMany(entries);
  detach(entries.get('key'));
  entries.set('key', bytesOf('second'));
  await call;
  assert.equal(await client.get('key'), 'second');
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
