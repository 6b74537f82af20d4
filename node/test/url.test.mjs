import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { Client } from 'norikv';
import { serve } from 'norikv/testing';

import * as support from './support.mjs';

const { options } = await support.cluster();
const url = `norikv://${options.nodes[0]}`;

test('a client combines its writes, unless the URL or an option says otherwise', async (t) => {
  const attempts = async (client) => {
    await client.put('combined', '');
    const before = client.stats().attempts;
    await Promise.all(Array.from({ length: 20 }, () => client.put('combined', 'x')));
    return client.stats().attempts - before;
  };
  assert.ok(await attempts(support.client(t, new URL(url))) < 20);
  assert.ok(await attempts(support.client(t, { nodes: options.nodes })) < 20);
  assert.ok(await attempts(support.client(t, `${url}?writes=pipelined`)) >= 20);
  assert.ok(await attempts(support.client(t, url, { combineWrites: false })) >= 20);
});

test('with writes=ordered any number of writes to a shard succeed, in their order', support.onHost, async (t) => {
  const single = await serve({ totalShards: 1 });
  t.after(() => single.close());
  const client = support.client(t, `${single.options.nodes[0]}?writes=ordered&shards=1`);
  const ended = [];
  await Promise.all(Array.from({ length: 400 }, (_, index) => client.put(index < 300 ? 'busy' : `${index}`, '').then(() => ended.push(index))));
  assert.deepEqual(ended, Array.from(ended.keys()));
});

test('the parameters of a URL apply, and options override them', async (t) => {
  const plain = support.client(t, options);
  const prefixed = support.client(t, `${url}?key_prefix=%ff/&shards=${options.totalShards}`);
  const stored = Buffer.from('\xff/a', 'latin1');
  await prefixed.put('a', 'x');
  await support.client(t, `${url}?key_prefix=no/`, { keyPrefix: 'yes/' }).put('a', 'y');
  assert.deepEqual(await plain.getMany([stored, 'yes/a', 'no/a'], { encoding: 'utf8' }), ['x', 'y', null]);
  assert.equal(prefixed.shardOf('a'), plain.shardOf(stored));

  const silent = new Client(`${await support.silentNode(t)}?timeout=20ms`);
  t.after(() => silent.close());
  await assert.rejects(silent.get('a', { signal: AbortSignal.timeout(4000) }), { code: /DEADLINE_EXCEEDED|UNAVAILABLE/ });
});

test('totalShards and shardOf follow the number that the server proves, unless it is pinned', async (t) => {
  const keys = Array.from({ length: 100 }, (_, index) => `${index}`);
  const right = support.client(t, options);
  const clientsOf = (...targets) => targets.map((target) => support.client(t, target));
  const pinned = clientsOf({ ...options, totalShards: 1024, pinShards: true }, `${url}?shards=1024&pin_shards=true`);
  const finding = clientsOf({ nodes: options.nodes }, url, { ...options, totalShards: 2 }, `${url}?shards=1024`);
  for (const client of [...pinned, ...finding]) client.on('warning', () => {});
  for (const client of finding) {
    const watch = client.watchKey('followed', { interval: 3_600_000, encoding: 'utf8' });
    await watch.next();
    while (client.cluster().totalShardsInDoubt || client.totalShards !== options.totalShards)
      await Promise.all([client, ...pinned].map((each) => each.getMany(keys)));
    assert.deepEqual(keys.map((key) => client.shardOf(key)), keys.map((key) => right.shardOf(key)));
    await client.put('followed', `${finding.indexOf(client)}`);
    assert.equal((await watch.next()).value.after.value, `${finding.indexOf(client)}`);
    await watch.return();
  }
  assert.deepEqual(pinned.map((client) => client.totalShards), [1024, 1024]);
});

test('a wrong URL, and options that contradict it, are errors that name the cause', () => {
  for (const [given, more, message] of [
    [`${url}?timout=2s`, {}, /^URL parameter timout: unknown/],
    [`${url}?transport=grpc`, {}, /^URL parameter transport/],
    ['', {}, /^URL: it is empty/],
    [url, { nodes: 'a:1' }, /a URL or nodes/],
    [url, { shards: 4 }, /no option shards/],
    [url, { pinShards: true }, /^pinShards needs a number/],
    [url, { tls: { cert: 'x' } }, /^tls\.cert is set without/],
    [url, { token: 'x' }, /^allowPlaintextToken is not set/],
    ['norikvs://127.0.0.1:1', { tls: false }, /^tls is false/],
  ]) assert.throws(() => new Client(given, more), { code: 'INVALID_ARGUMENT', message });
  assert.throws(() => new Client(options, { timeout: 5 }), TypeError);
});

test('norikvs:// trusts the authority of a parameter, of an option, or of Node', support.onHost, async (t) => {
  const files = support.certificate();
  const [, file] = files.arguments;
  writeFileSync(`${file}.token`, 'secret\n');
  const cluster = await serve({ arguments: [...files.arguments, '--token', 'secret'] });
  t.after(() => cluster.close().then(files.remove));
  const secure = `norikvs://${cluster.options.nodes[0]}`;
  await support.client(t, `${secure}?tls_ca=${file}&token_file=${file}.token`).put('a', 'x');
  await support.client(t, secure, { tls: { ca: files.ca }, token: 'secret' }).put('a', 'y');
  await assert.rejects(support.client(t, secure, { token: 'secret' }).get('a', { timeout: 500 }));
  const { output } = await support.run(`
    import { Client } from 'norikv';
    console.log(await new Client(JSON.parse(process.argv[2]), { token: 'secret' }).get('a', { encoding: 'utf8' }));`,
  secure, [], 60_000, { NODE_EXTRA_CA_CERTS: file });
  assert.equal(output, 'y\n');
});

test('the parameter confirm applies, whatever the options say about writes', support.onHost, async (t) => {
  // The default profile says that it keeps its writes, so they are never read back.
  const losing = await support.cluster({ profile: 'norikv', totalShards: 1 });
  const attemptsOfPut = async (confirm) => {
    const client = support.client(t, `${losing.url}&confirm=${confirm}`, { combineWrites: false, repeatable: true });
    await client.put('confirmed', '1');
    const before = client.stats().attempts;
    await client.put('confirmed', '2');
    return client.stats().attempts - before;
  };
  assert.ok(await attemptsOfPut('always') > await attemptsOfPut('never'));
});

test('the parameter repeatable applies, unless an option overrides it', async (t) => {
  const putThroughCut = async (more) => {
    const relay = await support.cutOnce(t, options.nodes[0], 'marker');
    return support.client(t, `${relay}?shards=${options.totalShards}&repeatable=true&writes=ordered`, more).put('repeated', 'marker');
  };
  await putThroughCut({});
  await assert.rejects(putThroughCut({ repeatable: false }), { maybeApplied: true });
});

test('with fail_fast or failFast a call does not wait for a node that is down', support.onHost, async (t) => {
  const stopped = await serve();
  await stopped.close();
  const get = (query, more, limit) => support.client(t, stopped.url + query, more).get('a', { signal: AbortSignal.timeout(limit) });
  await assert.rejects(get('&fail_fast=true', {}, 20_000), { code: 'UNAVAILABLE' });
  await assert.rejects(get('', { failFast: true }, 20_000), { code: 'UNAVAILABLE' });
  await assert.rejects(get('&fail_fast=true', { failFast: false }, 300), { name: 'AbortError' });
  assert.throws(() => new Client(url, { failFast: 'yes' }), /failFast/);
});

test('connect takes a URL, with options for the client and for the search', async (t) => {
  const prefixed = `${url}?key_prefix=connect/&shards=1`;
  const clients = [await Client.connect(prefixed), await Client.connect(new URL(prefixed), { encoding: 'utf8' })];
  t.after(() => Promise.all(clients.map((client) => client.close())));
  assert.deepEqual(clients.map(({ totalShards }) => totalShards), [options.totalShards, options.totalShards]);
  await support.client(t, options).put('connect/key', 'value');
  assert.deepEqual(await Promise.all(clients.map((client) => client.get('key'))), [Buffer.from('value'), 'value']);
  await assert.rejects(Client.connect(url, undefined, { signal: AbortSignal.abort() }), { name: 'AbortError' });
});
