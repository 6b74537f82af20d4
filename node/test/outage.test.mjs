// The client's queue while the server is frozen. These tests take real time, because the library finds that out with
// timers of its own.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import * as support from './support.mjs';

const cluster = await support.cluster({ totalShards: 4 });
const [readsInFlight, writesInFlight] = [4096, 256];
const times = (count, call) => Array.from({ length: count }, (_, index) => call(`${index}`));
const outcome = (call) => call.then(() => 'ok', (error) => error.code);
const isDown = (client) => client.cluster().nodes[0].health === 'down';

async function until(condition) {
  const end = performance.now() + 30_000;
  while (!condition()) {
    assert.ok(performance.now() < end, `it has not become true: ${condition}`);
    await sleep(10);
  }
}

/**
 * A relay to the cluster, which listens on a TCP port or on a unix socket, and forwards nothing while it is frozen.
 *
 * It never answers on a connection from after the freeze. A busy server that continues can answer there long before it
 * does on the old one, and the client would then rightly close the old one with its writes.
 */
async function freezable(t, { unix = false } = {}) {
  const [host, port] = cluster.options.nodes[0].split(':');
  const [sockets, directions] = [[], []];
  let wasFrozen = false;
  const relay = createServer({ noDelay: true }, (socket) => {
    sockets.push(socket.on('error', () => {}));
    if (wasFrozen) return;
    const upstream = connect({ host, port, noDelay: true }).on('error', () => {});
    sockets.push(upstream);
    directions.push([socket, upstream], [upstream, socket]);
    socket.pipe(upstream).pipe(socket);
  });
  const folder = mkdtempSync(join(tmpdir(), 'norikv-'));
  await once(relay.listen(unix ? { path: join(folder, 'socket') } : { host, port: 0 }), 'listening');
  t.after(() => {
    relay.close();
    for (const socket of sockets) socket.destroy();
    rmSync(folder, { recursive: true, force: true });
  });
  return {
    node: unix ? `unix:${relay.address()}` : `${host}:${relay.address().port}`,
    freeze() {
      wasFrozen = true;
      for (const [from, to] of directions) from.unpipe(to);
    },
    thaw() {
      for (const [from, to] of directions) from.pipe(to);
    },
  };
}

/** A client that has opened its shards and needs no read before a write, so that its writes are sent at once. */
async function warmClient(t, node, options) {
  const client = support.client(t, `norikv://${node}?shards=4&confirm=never`, { combineWrites: false, pinShards: true, ...options });
  await Promise.all(times(writesInFlight, (key) => client.put(key, 'old')));
  return client;
}

// Without the question to the library, calls stay queued here until the server continues.
test('with failFast queued and new calls end while a frozen server has those in flight', support.onHost, async (t) => {
  const server = await freezable(t);
  const client = await warmClient(t, server.node, { failFast: true });
  server.freeze();
  // The last write of the key 0 is beyond the limit for followers, so it waits behind its key.
  const writes = [...times(writesInFlight + 2, (value) => client.put('0', value)),
    ...times(writesInFlight + 100, (key) => client.put(`${Number(key) + 1}`, 'new'))].map(outcome);
  const reads = times(readsInFlight + 100, (key) => outcome(client.get(key)));
  await until(() => isDown(client) && client.stats().queued === 0);

  // The library has sent only some of the reads and has ended the others, so it gets this read and refuses it itself.
  const [queued, direct] = await Promise.all([client.put('new', ''), client.get('new')].map((call) => call.catch((error) => error)));
  assert.deepEqual([queued.code, queued.maybeApplied], ['UNAVAILABLE', false]);
  for (const name of ['message', 'reason', 'advice', 'key']) assert.equal(queued[name], direct[name]);
  assert.deepEqual(await Promise.all([writes[writesInFlight + 1], writes.at(-1), reads.at(-1)]), Array(3).fill('UNAVAILABLE'));
  const bulk = client.putMany([['bulk', '']]);

  server.thaw();
  assert.equal((await Promise.all(writes)).filter((code) => code === 'ok').length, writesInFlight);
  assert.equal((await bulk).succeeded, 1);
  assert.deepEqual(await client.getMany(['new', `${writesInFlight + 100}`]), [null, null]);
  assert.deepEqual(new Set(await Promise.all(times(2 * writesInFlight, (key) => outcome(client.put(key, ''))))), new Set(['ok']));
});

test('queued calls wait without failFast, and for a node that is down only by its silence', support.onHost, async (t) => {
  // A unix socket has no check of its connection, so its node never counts as unreachable.
  const servers = [await freezable(t), await freezable(t, { unix: true })];
  const clients = [await warmClient(t, servers[0].node), await warmClient(t, servers[1].node, { failFast: true })];
  for (const server of servers) server.freeze();
  const writes = clients.flatMap((client, index) => times(writesInFlight + 10, (key) => outcome(client.put(`${index}/${key}`, ''))));
  await until(() => clients.every(isDown));
  writes.push(...clients.map((client, index) => outcome(client.put(`${index}/new`, ''))));
  await sleep(200);  // The queue asks the library every 50 ms.
  assert.deepEqual(clients.map((client) => client.stats().queued), [11, 11]);
  for (const server of servers) server.thaw();
  assert.deepEqual(new Set(await Promise.all(writes)), new Set(['ok']));
});
