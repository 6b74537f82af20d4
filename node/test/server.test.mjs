// `startServer`, with scripts in place of the real server.
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { serve, startServer } from 'norikv/testing';

import * as support from './support.mjs';

function script(name, text) {
  writeFileSync(name, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return resolve(name);
}

const command = script('listens.sh', `
  for port in $(sed -n 's/.*_addr: .*://p' "$1"); do norikv serve --shards 4 --port $port & done
  wait`);

test('a server can be restarted at its address, and close removes its folder', async (t) => {
  const server = await startServer({ command });
  const { pid } = server;
  await server.kill();
  assert.equal(server.pid, undefined);
  await server.restart();
  assert.notEqual(server.pid, pid);
  assert.equal(await support.client(t, server.options).get('key'), null);
  const client = support.client(t, server.url);
  assert.equal(await client.get('key'), null);
  assert.equal(client.totalShards, 4);
  await server.close();
  await server.close();
  assert.equal(existsSync(server.folder), false);
});

test('the options and URLs of a test cluster permit no larger entries than those of production', async (t) => {
  const cluster = await serve();
  t.after(cluster.close);
  for (const target of [cluster.options, cluster.url, cluster.plainUrl])
    await assert.rejects(support.client(t, target).put('key', 'x'.repeat(200_000)), { code: 'INVALID_ARGUMENT' });
});

test('a server and its folder end with a program that does not close it', { timeout: 60_000 }, async (t) => {
  const { code, output } = await support.run(`
    import { startServer } from 'norikv/testing';
    console.log(JSON.stringify(await startServer(JSON.parse(process.argv[2]))));`, { command });
  assert.equal(code, 0, output);
  const { folder, options } = JSON.parse(output);
  while (existsSync(folder)) await sleep(10);
  await assert.rejects(support.client(t, options).ready({ timeout: 100 }));
});

test('a server that does not start says why', async () => {
  await assert.rejects(startServer({ command: '' }), /set `command` or NORIKV_SERVER/);
  await assert.rejects(startServer({ command: './missing' }), /can't run the server .*ENOENT/);
  await assert.rejects(startServer({ command: script('ends.sh', 'echo disk full') }), /ended before it was ready; its last output: disk full/);
  await assert.rejects(startServer({ command: script('hangs.sh', 'sleep 60'), timeout: 1 }), /not ready within 1 ms/);
});

test('startServer can take the place of serve, with its options and with functions as callbacks', async (t) => {
  for (const start of [serve, (options) => startServer({ ...options, command })]) {
    const cluster = await start({ profile: 'realistic', nodes: 1, totalShards: 4, timeout: 60_000 });
    await cluster.kill?.call(undefined).then(cluster.restart);
    const client = support.client(t, cluster.url);
    assert.equal(await client.get('key'), null);
    await client.close().then(cluster.close);
    await assert.rejects(support.client(t, cluster.url).ready({ timeout: 100 }));
  }
  for (const wrong of [{ nodes: 3 }, { profile: 'replicated' }])
    await assert.rejects(startServer({ ...wrong, command }), { code: 'INVALID_ARGUMENT', message: /for the real server/ });
  await assert.rejects(serve({ command: script('silent.sh', 'exec sleep 60'), timeout: 1 }), /not ready within 1 ms/);
});

test('plainUrl names only the nodes, and url adds the number of shards', async (t) => {
  for (const cluster of [await serve({ nodes: 2, totalShards: 4 }), await startServer({ command })]) {
    t.after(cluster.close);
    assert.equal(cluster.plainUrl, `norikv://${cluster.options.nodes.join(',')}`);
    assert.equal(cluster.url, `${cluster.plainUrl}?shards=4`);
    assert.equal(await support.client(t, cluster.plainUrl).get('key'), null);
  }
});
