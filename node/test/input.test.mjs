import assert from 'node:assert/strict';
import { createReadStream } from 'node:fs';
import readline from 'node:readline';
import { PassThrough, Readable } from 'node:stream';
import { ReadableStream } from 'node:stream/web';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { Client } from 'norikv';
import { serve } from 'norikv/testing';

import * as support from './support.mjs';

const { options } = await support.cluster();
const json = { encoding: 'json' };

test('a message about options quotes neither a URL that is used as a name nor a token of the wrong type', () => {
  assert.throws(() => new Client({ ...options, 'norikv://db?token=SECRET': true }), { message: /^Client has no option of this name; [^:]*$/ });
  for (const token of [123456, 123456n])
    assert.throws(() => new Client({ ...options, token }), { message: `token must be a string or a function, not ${typeof token}` });
});

test('a message about options does not quote a short secret that is in the wrong place', async (t) => {
  const secret = 'hunter2';
  const client = support.client(t, options);
  for (const attempt of [
    ...['tls', 'allowPlaintextToken', 'timeout', 'encoding', 'retry'].map((name) => () => new Client({ ...options, [name]: secret })),
    () => Client.connect(options, secret),
    () => client.get('a', secret),
    () => client.get('a', { consistency: secret }),
  ]) await assert.rejects(async () => attempt(), (error) => error.code === 'INVALID_ARGUMENT' && !inspect(error).includes(secret));
});

test('an error does not show the content of an object that the token function has thrown', async (t) => {
  const token = () => Promise.reject({ refreshToken: 'hunter2' });
  const error = await support.failure(support.client(t, { ...options, allowPlaintextToken: true, token }).get('a'));
  assert.doesNotMatch(inspect(error), /hunter2/);
  assert.match(error.message, /it has thrown Object/);
});

test('an error does not show the text that the token function has failed to parse', async (t) => {
  const token = () => JSON.parse('hunter2').token;
  const error = await support.failure(support.client(t, { ...options, allowPlaintextToken: true, token }).get('a'));
  assert.doesNotMatch(inspect(error), /hunter2/);
  assert.match(error.message, /it has thrown SyntaxError/);
});

test('a stream of bytes is no source, and a stream of objects is one', async (t) => {
  const client = support.client(t, options);
  const bytes = [new PassThrough().end('a\nb\n'), new PassThrough().setEncoding('utf8').end('a'), new ReadableStream({ type: 'bytes' })];
  for (const source of bytes) await assert.rejects(client.removeMany(source), { name: 'TypeError', message: /stream of bytes/ });
  for (const source of [Readable.from(['a', Buffer.from('b')]), Readable.toWeb(Readable.from(['a', 'b']))])
    assert.equal((await client.removeMany(source)).succeeded, 2);
});

test('a web stream of whole binary keys is a source', async (t) => {
  const client = support.client(t, options);
  const keys = [[0x61], [0x0a], [0, 0, 0, 0x0a], [0x61, 0x0a, 0xff, 0x62]].map((bytes) => Uint8Array.from(bytes));
  for (const key of keys) await client.put(key, 'value');
  assert.equal((await client.removeMany(Readable.toWeb(Readable.from(keys)))).succeeded, keys.length);
  for (const key of keys) assert.equal(await client.get(key), null);
});

test('a chunk of a web stream that holds lines stops the call, and the stream is ended', async (t) => {
  const client = support.client(t, options);
  for (const highWaterMark of [64, 65_536]) {
    const file = createReadStream(new URL(import.meta.url), { highWaterMark });
    const error = await support.failure(client.removeMany(Readable.toWeb(file)));
    assert.match(error.message, /stream of bytes.*readline.*Readable\.fromWeb/);
    assert.deepEqual([error.cause.name, error.result.taken, file.destroyed], ['TypeError', 0, true]);
  }
});

test('half of a surrogate pair is refused in a value, and kept by JSON', async (t) => {
  const client = support.client(t, options);
  const refused = { name: 'TypeError', message: /surrogate/ };
  await assert.rejects(client.put('half', 'a\ud83d'), refused);
  await assert.rejects(client.update('half', () => '\udc00'), refused);
  const { result } = await support.failure(client.putMany([['half', '\ud83d'], ['whole', '\u{1f600}']]));
  assert.deepEqual([result.failed.map(({ key }) => key), await client.get('half')], [['half'], null]);
  await client.put('half', '\ud83d', json);
  assert.equal(await client.get('half', json), '\ud83d');
});

test('what JSON would lose is refused, at any depth', async (t) => {
  const client = support.client(t, options);
  const lost = [new Map([['a', 1]]), new Set([1]), new WeakMap(), /a/, new Error('a'), new Uint8Array(1), new ArrayBuffer(1),
    [1].values(), Promise.resolve(), Number.NaN, Number.POSITIVE_INFINITY, Object(Number.NaN), new Date('never')];
  for (const value of lost) {
    await assert.rejects(client.put('json', value, json), TypeError);
    await assert.rejects(client.update('json', () => [{ part: value }], json), { name: 'TypeError', message: /'part'/ });
  }
  for (const value of [[undefined], new Array(1), [() => 1], [Symbol()]])
    await assert.rejects(client.put('json', { value }, json), { name: 'TypeError', message: /'0'/ });
  const withToJson = Object.assign(new Map(), { toJSON: () => 1 });
  await client.put('json', [new Date(0), withToJson, new (class { a = 1; })(), Object.create(null), { b: undefined }, null], json);
  assert.deepEqual(await client.get('json', json), ['1970-01-01T00:00:00.000Z', 1, { a: 1 }, {}, {}, null]);
});

test('a third element of an entry, half of a surrogate pair in a key, and a Map of options are refused', async (t) => {
  const client = support.client(t, options);
  const { result } = await support.failure(client.putMany([['third', 'x', { ttl: 5 }], ['\ud83d', 'x'], ['\u{1f600}', 'x']]));
  assert.deepEqual([result.failed.map(({ key }) => key), result.succeeded], [['third', '\ud83d'], 1]);
  assert.equal(await client.get('third'), null);
  await assert.rejects(client.get('\udc00'), { name: 'TypeError', message: /toWellFormed\(\) reaches an existing entry/ });
  await assert.rejects(client.put('a', 'b', new Map([['ttl', 5]])), { code: 'INVALID_ARGUMENT' });
});

test('a stopped bulk call ends a stream that has nothing to give', async (t) => {
  const client = support.client(t, options);
  let cancelled = false;
  const web = new ReadableStream({ start: (stream) => stream.enqueue('a'), cancel: () => { cancelled = true; } });
  const stream = new PassThrough({ objectMode: true });
  stream.write('a');
  for (const source of [stream, web]) {
    const controller = new AbortController();
    const error = await support.failure(client.removeMany(source, { signal: controller.signal, progress: () => controller.abort('why') }));
    assert.deepEqual([error.cause, error.result.succeeded, error.result.taken], ['why', 1, 1]);
  }
  assert.deepEqual([stream.destroyed, cancelled], [true, true]);
});

test('a stopped bulk call closes a readline interface', async (t) => {
  const client = support.client(t, options);
  for (const { createInterface } of [readline, readline.promises]) {
    const input = new PassThrough();
    input.write('a\n');
    const controller = new AbortController();
    await support.failure(client.removeMany(createInterface({ input }), { signal: controller.signal, progress: () => controller.abort() }));
    assert.deepEqual([input.readableFlowing, input.listenerCount('data')], [false, 0]);
  }
});

test('a stopped bulk call lists every entry that it has taken from its source', async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t), totalShards: 1, pinShards: true, keyPrefix: 'p/' });
  let given = 0;
  const endless = (function* () { for (;;) yield [`${given++}`, 'x'.repeat(5000)]; })();
  const { result } = await support.failure(client.putMany(endless, { timeout: 50 }));
  const listed = [...result.failed, ...result.notTried].sort((a, b) => a.index - b.index);
  assert.deepEqual([result.taken, listed.map(({ key }) => key)], [given, Array.from({ length: given }, (_, index) => `${index}`)]);
  const aborted = await support.failure(client.removeMany(Readable.from(['first', 'second']), { signal: AbortSignal.abort() }));
  assert.deepEqual(aborted.result, { succeeded: 0, failed: [], notTried: [{ index: 0, key: 'first' }], taken: 1 });
});

test('errors have their key, without the prefix', async (t) => {
  const client = support.client(t, { ...options, keyPrefix: 'named/' });
  await client.putMany([['good', '{}'], ['bad', '']]);
  const notJson = { name: 'SyntaxError', key: 'bad' };
  await assert.rejects(client.getMany(['good', 'bad'], json), { ...notJson, message: /at index 1 / });
  await assert.rejects(client.getEntry('bad', json), notJson);
  await assert.rejects(client.update('bad', () => 1, json), notJson);
  await assert.rejects(client.put('good', '', { ifAbsent: true }), { name: 'PreconditionError', key: 'good' });
  const key = 'k'.repeat(1024);
  for (const call of [() => client.getMany(['good', key]), () => client.remove(key), () => client.update(key, () => '')])
    await assert.rejects(call, { code: 'INVALID_ARGUMENT', key });
});

test('logging or serialising an error does not show its key', async (t) => {
  const client = support.client(t, options);
  const key = 'reset/user@example.com/SECRET';
  const tooLong = key.repeat(100);
  await client.put(key, Buffer.from([0xff]));
  const errors = await Promise.all([
    client.put(key, 'b', { ifAbsent: true }),
    client.get(key, json),
    client.getMany([key], json),
    client.update(key, () => '', { encoding: 'utf8' }),
    client.get(tooLong),
    client.putMany([[tooLong, '']]),
    client.putMany([[key, 7]]),
  ].map(support.failure));
  errors.push((await client.watchKey(key, json).next()).value.error, (await client.watchMany([key], json).next()).value.error);
  errors.push(errors[5].result.failed[0].error);
  for (const error of errors) {
    assert.match(error.key ?? error.result.failed[0].key, /SECRET/);
    for (const form of [error, { ...error }, structuredClone(error), JSON.stringify(error)])
      assert.doesNotMatch(inspect(form, { depth: null, showHidden: true }), /SECRET/);
  }
});

test('serve checks its options', async () => {
  for (const wrong of [{ nodes: '3' }, { nodes: 0 }, { shards: 4 }, { profile: 'real' }, { arguments: '--vectors' }])
    await assert.rejects(serve(wrong), { code: 'INVALID_ARGUMENT' });
});

test('the package leaves no asynchronous resource that a test runner could take for an open handle', async () => {
  assert.deepEqual(await support.run(`
    import { createHook } from 'node:async_hooks';
    const open = new Set();
    createHook({ init: (id, type) => type === 'norikv' && open.add(id), destroy: (id) => open.delete(id) }).enable();
    const client = new (await import('norikv')).Client(JSON.parse(process.argv[2]));
    await client.get('a');
    await client.close();
    setTimeout(() => console.log(open.size), 50);`, options), { code: 0, signal: null, output: '0\n' });
});
