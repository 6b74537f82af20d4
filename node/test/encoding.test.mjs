// The encodings, and the default encoding of a client.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { Client } from 'norikv';

import * as support from './support.mjs';

const { plainUrl, options } = await support.cluster();
const values = { buffer: Buffer.from('[1]'), utf8: '[1]', json: [1] };

test('every call uses the encoding of its client, unless it names its own', async (t) => {
  const plain = support.client(t, options);
  for (const preset of Object.keys(values)) {
    const client = support.client(t, plainUrl, { encoding: preset });
    for (const encoding of [undefined, ...Object.keys(values)]) {
      const [key, value, own] = [`${preset}/${encoding}`, values[encoding ?? preset], { encoding }];
      await client.put(key, value, own);
      await client.putMany([[`${key}/many`, value]], own);
      const seen = [await client.get(key, own), (await client.getEntry(key, own)).value, ...await client.getMany([key], own)];
      const updated = await client.update(`${key}/new`, () => value, own);
      await client.update(key, (old) => void seen.push(old), own);
      for await (const { after } of client.watchKey(key, own)) if (after && seen.push(after.value)) break;
      assert.deepEqual([...seen, updated.value], Array(6).fill(value), key);
      assert.deepEqual(await plain.getMany([key, `${key}/many`, `${key}/new`]), Array(3).fill(values.buffer), key);
    }
  }
});

test('a client from options or from connect has the encoding too, and a wrong one is refused', async (t) => {
  const connected = await Client.connect({ ...options, encoding: 'json' });
  t.after(() => connected.close());
  await connected.put('text', 'a');
  assert.equal(await support.client(t, { ...options, encoding: 'utf8' }).get('text'), '"a"');
  assert.throws(() => new Client(plainUrl, { encoding: 'latin1' }), { message: /^encoding must be one of/ });
});

test('a client for JSON refuses bytes, and names the option for them', async (t) => {
  const client = support.client(t, plainUrl, { encoding: 'json' });
  for (const call of [() => client.put('a', values.buffer), () => client.update('a', () => values.buffer), () => client.putMany([['a', new Uint8Array(1)]])])
    await assert.rejects(call, { message: /\{ encoding: 'buffer' \}/ });
  assert.equal(await client.get('a'), null);
});

test('the error for a value that is not JSON shows nothing of that value', async (t) => {
  const client = support.client(t, plainUrl, { encoding: 'json' });
  await client.put('no JSON', 'x\x1b[2Jhunter2', { encoding: 'utf8' });
  const calls = [client.get('no JSON'), client.getEntry('no JSON'), client.getMany(['no JSON']), client.update('no JSON', () => 1)];
  const errors = await Promise.all(calls.map(support.failure));
  errors.push((await client.watchKey('no JSON').next()).value.error);
  for (const error of errors) {
    assert.deepEqual([error.name, error.key], ['SyntaxError', 'no JSON']);
    assert.match(error.message, /^the value of the key (at index 0 )?is not JSON$/);
    assert.doesNotMatch(inspect(error), /\[2J|hunter|no JSON/);
  }
});

test('a message escapes the control characters of a property', async (t) => {
  const client = support.client(t, plainUrl, { encoding: 'json' });
  const property = 'caf\u00e9\u202e\u2028\u2066\x9b\x1b';
  const escaped = { message: /'caf\u00e9\\u202E\\u2028\\u2066\\x9B\\x1B'/ };
  await assert.rejects(client.put('a', { [property]: Number.NaN }), escaped);
});

test('an update fails instead of storing what its decoding has damaged', async (t) => {
  const client = support.client(t, plainUrl);
  for (const [stored, encoding, remedy] of [
    [Buffer.from('{"id":1234567890123456789}'), 'json', /would change.*\{ encoding: 'utf8' \}/],
    [Buffer.from('{"name":"caf\xe9"}', 'latin1'), 'json', /UTF-8.*\{ encoding: 'buffer' \}/],
    [Buffer.from('caf\xe9', 'latin1'), 'utf8', /UTF-8.*\{ encoding: 'buffer' \}/],
  ]) {
    await client.put('lossy', stored);
    const refusal = { code: 'INVALID_ARGUMENT', maybeApplied: false, key: 'lossy', message: remedy };
    await assert.rejects(client.update('lossy', (old) => old, { encoding }), refusal);
    await client.update('lossy', () => undefined, { encoding });
    assert.deepEqual((await client.update('lossy', (old) => old)).value, stored);
  }
  await client.put('lossy', '\ufffd 1234567890123456789');
  await client.update('lossy', (old) => old, { encoding: 'utf8' });
});

test('a number of JSON is inexact only if writing it back would change its value, or give an integer an exponent', async () => {
  const { hasInexactNumber } = await import('./node_modules/norikv/dist/json_numbers.js');
  const exact = ['0', '-0', '-0.0', '1.0', '-1.50', '100', '1E2', '1e+21', '100000000000000000000', '0.00000001', '0.1', '5e-324',
    '0e999', '9007199254740992', '0.10000000000000001', '0.30000000000000004', '"9007199254740993"', '"\\"9007199254740993"',
    '8.300000000000001', '1.000000000000000056e-01', '0.6666666666666666297', '3.725290298461914062e-09', '3.725290298461914063e-09'];
  const inexact = ['9007199254740993', '-9007199254740993', `${2n ** 60n}`, `${2n ** 55n}`, '0.12345678901234567890', '1e400', '1e-400',
    '0.333333333333333333', '0.6666666666666666296', '3e-324', `0.${'1'.repeat(101)}`, '9007199254740993.0', '"\\\\",9007199254740993',
    `${10n ** 21n}`, `${10n ** 23n}`];
  assert.deepEqual([...exact, ...inexact].filter((text) => hasInexactNumber(`{"a":[true,${text}]}`)), inexact);
});
