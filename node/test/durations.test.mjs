// Each time can be a Temporal.Duration, and what is no time is refused.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { runInNewContext } from 'node:vm';

import { Client } from 'norikv';
import { serve, startServer } from 'norikv/testing';

import * as support from './support.mjs';

const { options, url } = await support.cluster();
const time = (text) => Temporal.Duration.from(text);
const short = time('PT0.02S');
const hour = time('PT1H');
// With an ignored duration, these tests would wait for a default or for the client's timeout of an hour.
const bounded = { timeout: 30_000 };

test('a Temporal.Duration limits each kind of call', bounded, async (t) => {
  const silent = { nodes: await support.silentNode(t), timeout: hour };
  const client = support.client(t, silent);
  const timeout = short;
  for (const call of [
    () => client.get('a', { timeout }),
    () => client.get('a', { timeout: runInNewContext("Temporal.Duration.from('PT0.02S')") }),
    () => client.getEntry('a', { timeout }),
    () => client.getMany(['a'], { timeout }),
    () => client.put('a', 'b', { timeout }),
    () => client.remove('a', { timeout }),
    () => client.update('a', () => 'b', { timeout }),
    () => client.putMany([['a', 'b']], { timeout }),
    () => client.removeMany(['a'], { timeout }),
    () => client.vectors.get('index', 'a', { timeout }),
    () => client.ready({ timeout }),
    () => Client.connect(silent, { timeout }),
  ]) await assert.rejects(call, { code: /DEADLINE_EXCEEDED|UNAVAILABLE/ }, `${call}`);

  const pending = support.failure(client.get('a'));
  await client.close({ grace: short });
  assert.equal((await pending).code, 'CLOSED');
});

test('the refusal of a Temporal.Duration shows its value', async (t) => {
  const client = support.client(t, options);
  for (const text of ['-PT1S', 'PT0S', 'P1M'])
    await assert.rejects(client.get('a', { timeout: time(text) }), { message: new RegExp(`, not ${text}$`) });
});

test('a Temporal.Duration is the timeout of a client', async (t) => {
  const client = support.client(t, `norikv://${await support.silentNode(t)}?timeout=1h`, { timeout: short });
  await assert.rejects(client.get('a', { signal: AbortSignal.timeout(bounded.timeout) }), { code: 'DEADLINE_EXCEEDED' });
});

test('a Temporal.Duration limits the start of a test server', { ...bounded, ...support.onHost }, async () => {
  const timeout = time('PT0.000001S');
  await assert.rejects(serve({ timeout }), /not ready within 0\.001 ms/);
  await assert.rejects(startServer({ command: process.execPath, timeout }), /not ready within 0\.001 ms/);
});

test('a Temporal.Duration is a TTL, also with days and weeks', bounded, async (t) => {
  const client = support.client(t, { ...options, keyPrefix: 'ttl:' });
  const write = (name, ttl) => Promise.all([
    client.put(`${name} put`, 'v', { ttl, unenforced: true }),
    client.putMany([[`${name} putMany`, 'v']], { ttl, unenforced: true }),
    client.update(`${name} update`, () => 'v', { ttl, unenforced: true }),
  ]);
  const count = async (name) => (await client.getMany(['put', 'putMany', 'update'].map((call) => `${name} ${call}`))).filter(Boolean).length;
  await Promise.all([write('day', time('P1D')), write('week', time('P1W'))]);
  await write('second', time('PT1S'));
  while (await count('second') > 0) await sleep(50, undefined, { signal: t.signal });  // The cluster's time is real.
  assert.deepEqual([await count('day'), await count('week')], [3, 3]);
});

test('a Temporal.Duration is the interval of a watch', async (t) => {
  const client = support.client(t, { ...options, keyPrefix: 'interval:' });
  // This takes real time, because only the absence of a poll shows that the default of 1 s does not apply.
  const events = client.watchKey('a', { interval: hour, signal: AbortSignal.timeout(2500) });
  const changes = [];
  await assert.rejects(async () => {
    for await (const { change } of events) {
      changes.push(change);
      await support.client(t, options).put('interval:a', 'b');
    }
  }, { name: 'AbortError' });
  assert.ok(!changes.includes('created'));
});

test('a Temporal.Duration reaches each backoff of the retries', (t) => {
  // Only the library compares the two times, so its error shows that both have arrived.
  const inverted = { base: hour, cap: short };
  for (const retry of [{ notLeader: inverted }, { unavailable: inverted }, { ambiguous: inverted }, { throttled: inverted },
    { breaker: { open: inverted } }])
    assert.throws(() => new Client({ ...options, retry }), { code: 'INVALID_ARGUMENT', message: /^retry\./ });
  support.client(t, { ...options, retry: { attemptTimeout: short, hedgeAfter: time('PT0S') } });
});

test('a token is renewed when its Temporal.Duration has passed', bounded, async (t) => {
  const reasons = [];
  const token = (reason) => {
    reasons.push(reason);
    return { token: 'secret', expiresIn: reasons.length === 1 ? time('PT0.5S') : hour };
  };
  const client = support.client(t, url, { token, allowPlaintextToken: true });
  while (reasons.length < 2) {
    await client.get('a');
    await sleep(50, undefined, { signal: t.signal });  // The token's time is real.
  }
  assert.deepEqual(reasons, ['first', 'expiring']);
});

test('a lifetime of a token that is no time is refused', async (t) => {
  for (const expiresIn of ['1000', 1000n, null, Number.NaN, new Date(), { seconds: 1 }, time('P1M')]) {
    const client = support.client(t, url, { token: () => ({ token: 'secret', expiresIn }), allowPlaintextToken: true });
    await assert.rejects(client.get('a'), { code: 'UNAUTHENTICATED', message: /expiresIn must be a time/ });
  }
});

test('a duration that is not positive, has no fixed length, or is of another type is refused', async (t) => {
  const client = support.client(t, options);
  for (const timeout of [time('PT0S'), time('-PT1S'), time('-P1W'), time('P1M'), time('P1Y'), 'PT1S', { seconds: 1 }, Temporal.Now.instant()])
    await assert.rejects(client.get('a', { timeout }), { code: 'INVALID_ARGUMENT', message: /^timeout must be .*Temporal\.Duration/ });
});

test('a duration or another value in place of the options is refused', async (t) => {
  const client = support.client(t, options);
  const refused = { code: 'INVALID_ARGUMENT', message: /^the options must be an object, not / };
  for (const value of [hour, Temporal.Now.instant(), new Date(), Object(5), Promise.resolve({})]) {
    await assert.rejects(client.put('in place', 'b', value), refused);
    await assert.rejects(client.ready(value), refused);
    await assert.rejects(client.watchKey('a', value).next(), refused);
    await assert.rejects(client.close(value), refused);
    assert.throws(() => new Client(url, value), refused);
  }
  assert.equal(await client.get('in place'), null);
});

test('options may be a module, or an object of a class with a tag', async (t) => {
  class Tagged {
    encoding = 'utf8';
    get [Symbol.toStringTag]() {
      return 'Settings';
    }
  }
  const client = support.client(t, options);
  await client.put('tagged', 'text');
  for (const given of [new Tagged(), await import("data:text/javascript,export const encoding = 'utf8'")])
    assert.equal(await client.get('tagged', given), 'text');
});
