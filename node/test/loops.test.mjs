// The ends of the iterators `watch`, `members` and `watchKey`.
import assert from 'node:assert/strict';
import { EventEmitter, getEventListeners, once } from 'node:events';
import { Readable } from 'node:stream';
import { test } from 'node:test';

import { Events } from './node_modules/norikv/dist/events.js';
import * as support from './support.mjs';

const { options } = await support.cluster();

test('return, throw, disposal and a destroyed stream end every iterator while it waits', { timeout: 60_000 }, async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t) });
  const { signal } = new AbortController();
  const mine = new Error('mine');
  const ends = [
    (loop) => loop.return(),
    (loop) => assert.rejects(loop.throw(mine), mine),
    (loop) => loop[Symbol.asyncDispose](),
    (loop) => once(Readable.from(loop).destroy(), 'close'),
    (loop) => once(Readable.from(loop).destroy(mine), 'error'),
  ];
  for (const end of ends) {
    for (const loop of [client.watch({ signal }), client.members({ signal }), client.watchKey('a', { signal })]) {
      const waiting = [loop.next(), loop.next()];
      await end(loop);
      for (const next of [...waiting, loop.next()]) assert.deepEqual(await next, { done: true, value: undefined });
      assert.deepEqual(getEventListeners(signal, 'abort'), []);
    }
  }
});

test('a program ends when the readers of its piped watches have gone', async () => {
  assert.deepEqual(await support.run(`
    import { pipeline, Readable, Writable } from 'node:stream';
    import { Client } from 'norikv';
    const client = new Client(JSON.parse(process.argv[2]));
    for (let job = 0; job < 200; job += 1) {
      const reader = new Writable({ objectMode: true, write: () => setImmediate(() => reader.destroy()) });
      pipeline(Readable.from(client.watchKey('job/' + job)), reader, () => {});
    }`, options), { code: 0, signal: null, output: '' });
});

test('a signal ends an iterator that nobody is waiting for, and the next call reports it', async () => {
  assert.deepEqual(await support.run(`
    import { Client } from 'norikv';
    const client = new Client(JSON.parse(process.argv[2]));
    const controller = new AbortController();
    const { signal } = controller;
    const loops = [client.watch({ signal }), client.members({ signal }), client.watchKey('a', { signal })];
    await Promise.all(loops.map((loop) => loop.next()));
    controller.abort();
    process.once('beforeExit', () => loops.map((loop) => loop.next().catch(({ name }) => console.log(name))));`, options),
  { code: 0, signal: null, output: 'AbortError\n'.repeat(3) });
});

test('an iterator that has fallen too far behind stops before anybody reads it again', async () => {
  const native = {
    subscribe(_id, _name, listener) { this.listener = listener; },
    unsubscribe() { this.listener = undefined; },
    hold(held) { this.held = held; },
  };
  const first = new Events(native, new EventEmitter()).iterate('members', {}).next();
  native.listener({});
  await first;
  assert.equal(native.held, true);
  for (let count = 0; count <= 10_000; count += 1) native.listener({});
  assert.deepEqual([native.listener, native.held], [undefined, false]);
});
