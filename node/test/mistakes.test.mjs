// Likely first attempts get a message that names the right form.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { Client } from 'norikv';
import { serve } from 'norikv/testing';

import * as support from './support.mjs';

const { plainUrl, options } = await support.cluster();

test('a URL in a wrong place is explained, and never quoted', async (t) => {
  const url = 'norikv://:hunter2@db.invalid';
  const form = /new Client\(url/;
  for (const [attempt, message] of [
    [() => new Client(), /the URL is undefined.*environment variable/],
    [() => new Client(null), /the URL is null/],
    [() => new Client(undefined, { timeout: 5 }), /the URL must be a string, not undefined/],
    [() => new Client({ url }), form],
    [() => new Client({ url, ...options }), form],
    [() => new Client({ url }, { timeout: 5 }), form],
    [() => new Client({ connectionString: url }), form],
    [() => new Client({ host: 'db.invalid', port: 7447 }), form],
    [() => new Client([url]), form],
    [() => new Client({ nodes: url }), form],
    [() => new Client({ nodes: ['a:1', new URL(url)] }), form],
    [() => new Client({ nodes: ':hunter2@db.invalid:7447' }), form],
    [() => new Client(plainUrl, 'hunter2'), form],
    [() => new Client({ ...options, tls: url }), /^tls must be/],
    [() => new Client(url), /URL/],
    [() => Client.connect(), /the URL is undefined.*environment variable/],
    [() => Client.connect(url), /URL/],
    [() => Client.connect(new URL(url)), /URL/],
    [() => Client.connect(plainUrl, 'hunter2'), form],
    [() => Client.connect(plainUrl, { signal: AbortSignal.abort() }), /Client\.connect\(url, options, \{ timeout, signal \}\)/],
    [() => Client.connect({ url }), form],
    [() => Client.connect({ nodes: url }), form],
    [() => Client.connect(options, url), /must be an object/],
    [() => support.client(t, plainUrl).ready(url), /must be an object/],
    [() => serve(url), /must be an object/],
  ]) {
    await assert.rejects(async () => attempt(), (error) => {
      assert.match(error.message, message);
      assert.doesNotMatch(inspect(error), /hunter2|db\.invalid/);
      return true;
    }, `${attempt}`);
  }
});

test('a call that is given what another call takes names that call', async (t) => {
  const client = support.client(t, plainUrl);
  for (const key of ['flags', Buffer.from('flags'), ['flags'], { key: 'flags' }])
    await assert.rejects(client.watch(key).next(), { code: 'INVALID_ARGUMENT', message: /watchKey\(key\)/ });
  await assert.rejects(client.get(['a', 'b']), { name: 'TypeError', message: /use getMany$/ });
  await assert.rejects(client.put({ a: '1' }), { name: 'TypeError', message: /use putMany$/ });
  await assert.rejects(client.remove(new Set('ab')), { name: 'TypeError', message: /use removeMany$/ });
  await assert.rejects(client.getMany('a', 'b'), { name: 'TypeError', message: /^keys must be an array/ });
  await assert.rejects(client.putMany({ a: '1' }), { name: 'TypeError', message: /Object\.entries/ });
});

test('a value that needs JSON is answered with the option for it', async (t) => {
  const client = support.client(t, plainUrl);
  for (const value of [{ a: 1 }, [1], 1, true, null]) {
    for (const call of [() => client.put('a', value), () => client.update('a', () => value), () => client.putMany([['a', value]])])
      await assert.rejects(call, { message: /\{ encoding: 'json' \}/ });
  }
  await assert.rejects(client.put('a', undefined), { message: /not undefined$/ });
});

test('a callback is refused, by an iterator at once', async (t) => {
  const client = support.client(t, plainUrl);
  const callback = () => assert.fail('called');
  await assert.rejects(client.get('a', callback), { code: 'INVALID_ARGUMENT', message: /no callback/ });
  for (const [attempt, message] of [
    [() => client.watch('a', callback), /for await .*watchKey\(key\)/],
    [() => client.watchKey('a', callback), /for await .*watchKey\(key\)/],
    [() => client.watchKey('a', {}, callback), /for await .*watchKey\(key\)/],
    [() => client.watch(callback), /for await .*watch\(\)/],
    [() => client.members(callback), /for await .*members\(\)/],
  ]) assert.throws(attempt, { code: 'INVALID_ARGUMENT', message });
});
