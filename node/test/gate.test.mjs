// The client's queue, in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';

import { Call, Gate } from './node_modules/norikv/dist/gate.js';

/** A call `a1` has the key `a`, which is also its shard. */
function fixture(limits, { failFast = false, account } = {}) {
  let now = 0;
  const timers = new Set();
  const flying = new Map();
  const questions = [];
  const gate = new Gate({ bytes: 100, ...limits }, {
    clock: { now: () => now, repeat: (task) => timers.add(task) && (() => timers.delete(task)) },
    shardOf: String,
    outage: () => (failFast ? new Promise((resolve) => questions.push(resolve)) : undefined),
  }, account);
  const it = {
    gate, timers, questions, timeouts: {}, ended: {},
    flying: () => [...flying.keys()].join(' '),
    add(names, { timeout = 100, size = 1, key } = {}) {
      for (const name of names.split(' ')) {
        const start = (left) => new Promise((resolve, reject) => {
          it.timeouts[name] = left;
          flying.set(name, (code) => (code ? reject({ code }) : resolve()));
        });
        const end = (error) => { it.ended[name] = error?.code ?? 'ok'; };
        gate.add(new Call(key ?? name[0], size, timeout, 0, start, end, end));
      }
      return settled();
    },
    at(time) {
      now = time;
      for (const task of timers) task();
      return settled();
    },
    /** The library answers that it is failing fast with this code, or without one that it is not. */
    answer(code) {
      for (const resolve of questions.splice(0)) resolve(code ? { code } : null);
      return settled();
    },
    async end(name, time = now, code = undefined) {
      await it.at(time);
      flying.get(name)(code);
      flying.delete(name);
      await settled();
    },
  };
  return it;
}

test('a queue that makes progress takes no time from its calls', async () => {
  const it = fixture({ calls: 1 });
  await it.add('a b c d');
  await it.end('a', 90);
  await it.end('b', 180, 'precondition_failed');
  await it.end('c', 270);
  assert.deepEqual(it.timeouts, { a: 100, b: 100, c: 100, d: 100 });
  assert.equal(it.timers.size, 0);
});

test('without progress each queued call expires at its own timeout', async () => {
  const it = fixture({ calls: 2, followers: 0 });
  await it.add('a1', { timeout: 1000 });
  await it.add('a2 b c');
  await it.add('d', { timeout: 30 });
  await it.at(99);
  assert.deepEqual(it.ended, { d: 'DEADLINE_EXCEEDED' });
  await it.at(100);
  assert.deepEqual(Object.keys(it.ended), ['d', 'a2', 'c']);
  assert.deepEqual([it.gate.queued, it.gate.failedUnsent, it.timers.size], [0, 3, 0]);
});

test('a call that has waited behind failures starts with the rest of its time', async () => {
  const it = fixture({ calls: 1 });
  await it.add('a');
  await it.at(30);
  await it.add('b');
  await it.end('a', 100, 'unavailable');
  assert.equal(it.timeouts.b, 30);
});

test('the calls of a dead shard expire although other shards answer', async () => {
  const it = fixture({ calls: 2 });
  await it.add('x1 a1 a2 x2 x3 a3');
  await it.end('a1', 99);
  await it.end('x1', 100, 'deadline_exceeded');
  assert.deepEqual([it.ended.x2, it.ended.x3, it.flying()], ['DEADLINE_EXCEEDED', 'DEADLINE_EXCEEDED', 'a2 a3']);
});

test('one timeout in a shard that answers expires nothing', async () => {
  const it = fixture({ calls: 2 });
  await it.add('a1 a2 a3 a4');
  await it.end('a2', 99);
  await it.end('a1', 100, 'deadline_exceeded');
  assert.equal(it.timeouts.a4, 99);
});

test('a busy key takes one place, and its calls start in order, as strings or bytes', async () => {
  const it = fixture({ calls: 2, followers: 1 });
  await it.add('a1 a2 a3');
  await it.add('a4', { key: Buffer.from('a') });
  await it.add('b1 b2 c');
  assert.equal(it.flying(), 'a1 a2 b1');
  await it.end('b1');
  await it.end('b2');
  await it.end('a1');
  assert.equal(it.flying(), 'a2 c a3');
});

test('a key gets its share of followers although another has taken them all', async () => {
  const it = fixture({ calls: 3, followers: 6 });
  await it.add('a1 a2 a3 a4 a5 a6 a7 a8 b1 b2 b3');
  assert.equal(it.flying(), 'a1 a2 a3 a4 a5 a6 a7 b1 b2');
});

test('a busy key leaves bytes to the others', async () => {
  const it = fixture({ calls: 10, followers: 10 });
  await it.add('a1 a2 a3 a4 b c d', { size: 30 });
  assert.equal(it.flying(), 'a1 a2 b c');
});

test('fewer calls start while successes are slow, and more when they are quick again', async () => {
  const it = fixture({ calls: 4 });
  await it.add('a b c d e f g h', { timeout: 5000 });
  for (const name of 'abcd') await it.end(name, 1500);
  assert.equal(it.flying(), 'e');
  await it.end('e', 1600);
  assert.equal(it.flying(), 'f g');
});

test('once the library fails fast all queued calls end, also behind a key, and those in flight go on', async () => {
  const it = fixture({ calls: 2, followers: 0 }, { failFast: true });
  await it.add('a1 a2 b c');
  await it.answer();
  assert.deepEqual(it.ended, {});
  await it.at(50);
  await it.answer('unavailable');
  assert.deepEqual([it.ended, it.flying()], [{ a2: 'unavailable', c: 'unavailable' }, 'a1 b']);
  assert.deepEqual([it.gate.queued, it.gate.failedUnsent, it.timers.size], [0, 2, 0]);
  await it.end('a1');
  assert.deepEqual([it.ended.a1, it.flying()], ['ok', 'b']);
});

test('a call that has to wait asks the library at once, and no earlier answer applies to it', async () => {
  const it = fixture({ calls: 1, followers: 0 }, { failFast: true });
  await it.add('a1 b');
  await it.answer('unavailable');
  await it.add('a2 a3');
  await it.answer();
  assert.deepEqual(it.ended, { b: 'unavailable' });
  await it.end('a1');
  assert.equal(it.flying(), 'a2');
});

test('while an outage is in doubt, only the calls that have waited long enough leave the queue', async () => {
  const it = fixture({ calls: 1 }, { failFast: true });
  await it.add('a young');
  const end = (error) => { it.ended.old = error.code; };
  const old = new Call('old', 1, 100, 0, () => assert.fail('it has started'), end, end);
  old.made -= 3_600_000;
  it.gate.add(old);
  await settled();
  it.questions.pop()({ code: 'unavailable', fromAge: 3_600_000 });
  await settled();
  assert.deepEqual([it.ended, it.gate.queued], [{ old: 'unavailable' }, 1]);
});

test('a gate asks the library only while calls wait, and one question at a time', async () => {
  const it = fixture({ calls: 1 }, { failFast: true });
  await it.add('a');
  assert.equal(it.questions.length, 0);
  await it.add('b c');
  await it.at(50);
  assert.equal(it.questions.length, 1);
});

test('a call that finds the queue full gets the error of the outage, if there is one', async () => {
  const account = { refusalAfter() {}, tryEnter: () => ({ code: 'OVERLOADED' }), onLeave() {}, onEnd() {} };
  const it = fixture({ calls: 1 }, { failFast: true, account });
  await it.add('a b');
  await it.answer();
  await it.add('c');
  await it.answer('unavailable');
  assert.deepEqual([it.ended, it.gate.queued, it.gate.failedUnsent], [{ b: 'OVERLOADED', c: 'unavailable' }, 0, 2]);
});
