import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';

import { Client } from 'norikv';

import { Events } from './node_modules/norikv/dist/events.js';
import * as support from './support.mjs';

const { options } = await support.cluster({ nodes: 2 });

test('listeners get changes of the cluster', async (t) => {
  const client = support.client(t, options);
  const [event] = await once(client.ref(), 'topology');
  assert.equal(typeof event.cause, 'string');
  assert.ok(Array.isArray(event.leadersChanged));
  await client.ready({ allNodes: true });
  const { nodes, leaders } = client.cluster();
  assert.deepEqual(nodes.map((node) => node.address), options.nodes);
  assert.equal(leaders.length, options.totalShards);
});

test('a loop over the changes ends by break, by a signal, and when the client closes', async (t) => {
  const client = support.client(t, options);
  for await (const event of client.watch()) {
    assert.ok(event.cause);
    break;
  }
  const reason = new Error('enough');
  const controller = new AbortController();
  const watched = (async () => {
    for await (const _ of client.watch({ signal: controller.signal }));
  })();
  controller.abort(reason);
  await assert.rejects(watched, (error) => error.name === 'AbortError' && error.cause === reason);
  const untilClosed = (async () => {
    for await (const _ of client.watch());
  })();
  await client.close();
  await untilClosed;
  for await (const _ of client.watch());
});

test('events go on after removeAllListeners', async (t) => {
  const client = support.client(t, options);
  client.removeAllListeners();
  await once(client.ref(), 'connection');
});

/** An emitter with a fake add-on. As in the real one, a subscription gets no event that was queued before it began. */
function emitterWithQueue() {
  const subscriptions = new Map();
  const emitter = new EventEmitter();
  const subscribe = (id, _name, listener) => subscriptions.set(id, { listener });
  new Events({ subscribe, unsubscribe: (id) => subscriptions.delete(id) }, emitter);
  const publish = async (name, ...batches) => {
    const subscription = subscriptions.get(name);
    for (const batch of batches) {
      for (const event of batch) if (subscriptions.get(name) === subscription) subscription?.listener(event);
      await nextIteration();
    }
  };
  return { emitter, publish };
}

for (const name of ['topology', 'member', 'connection', 'warning']) {
  test(`each ${name} event arrives once while the only listener is replaced`, async () => {
    const replacements = [
      (emitter, listener) => emitter.once(name, listener),
      (emitter, listener) => emitter.off(name, listener).on(name, listener),
      (emitter, listener) => emitter.removeAllListeners(name).prependListener(name, listener),
    ];
    for (const replace of replacements) {
      const { emitter, publish } = emitterWithQueue();
      const heard = [];
      const listener = (event) => {
        heard.push(event);
        replace(emitter, listener);
      };
      replace(emitter, listener);
      await publish(name, [1, 2], [3]);
      emitter.off(name, listener);
      await nextIteration();
      replace(emitter, listener);
      await publish(name, [4]);
      assert.deepEqual(heard, [1, 2, 3, 4], `${replace}`);
    }
  });
}

test('a queued warning is printed if the last listener has just been removed', async (t) => {
  const printed = t.mock.method(process, 'emitWarning', () => {});
  const { emitter, publish } = emitterWithQueue();
  emitter.once('warning', () => {});
  const warning = (kind) => ({ kind, message: kind });
  await publish('warning', [warning('first'), warning('second')], [warning('third')]);
  assert.deepEqual(printed.mock.calls.map((call) => call.arguments[0]), ['second', 'third']);
});

const clearings = {
  'all at once': (client) => client.removeAllListeners(),
  'name by name': (client) => {
    for (const name of client.eventNames()) client.removeAllListeners(name);
  },
  'one by one': (client) => {
    for (const name of client.eventNames()) for (const listener of client.listeners(name)) client.off(name, listener);
  },
  "with those of the emitter's own events": (client) => client.removeAllListeners('newListener').removeAllListeners('removeListener'),
};
for (const [how, clear] of Object.entries(clearings)) {
  test(`a listener gets each member once if all listeners are removed ${how} before it is added`, async (t) => {
    const client = support.client(t, options);
    const heard = [];
    const listen = () => {
      clear(client);
      client.once('member', ({ id }) => {
        heard.push(id);
        listen();
      });
    };
    listen();
    await client.ready({ allNodes: true });
    await client.get('key');
    assert.deepEqual(heard.sort(), client.cluster().members.map(({ id }) => id).sort());
    assert.equal(heard.length, options.nodes.length);
    assert.deepEqual([client.listenerCount('newListener'), client.listenerCount('removeListener')], [1, 1]);
  });
}

test("eventNames lists only the events of the user's listeners, so a loop can remove them until none is left", (t) => {
  const client = support.client(t, options).on('newListener', () => {}).on('member', () => {});
  assert.deepEqual(client.eventNames(), ['newListener', 'member']);
  client.removeAllListeners('newListener').removeAllListeners('member');
  assert.deepEqual(client.eventNames(), []);
});

test('a subclass may call eventNames while the constructor adds listeners', async () => {
  const seen = [];
  class Logging extends Client {
    emit(name, ...given) {
      if (name === 'newListener') seen.push(this.eventNames());
      return super.emit(name, ...given);
    }
  }
  await new Logging(options).close();
  assert.deepEqual(seen, [[]]);
});

const subclasses = {
  'wraps the listener': class extends Client {
    on(name, listener) {
      return super.on(name, (...given) => listener(...given));
    }
  },
  'removes the previous listeners': class extends Client {
    on(name, listener) {
      this.removeAllListeners(name);
      return super.on(name, listener);
    }
  },
};
for (const [what, Subclass] of Object.entries(subclasses)) {
  test(`a subclass whose on() ${what} gets events, and leaks no listeners`, async (t) => {
    const client = new Subclass(options);
    t.after(() => client.close());
    client.removeAllListeners().removeAllListeners('member');
    assert.deepEqual(client.eventNames(), []);
    assert.equal(client.listenerCount('newListener'), 1);
    await once(client.ref(), 'connection');
  });
}

test('the listeners of an event can be removed through a proxy of the client', (t) => {
  const client = support.client(t, options).on('member', () => {});
  new Proxy(client, {}).removeAllListeners('member');
  assert.equal(client.listenerCount('member'), 0);
});

test('removeAllListeners without a name removes those of every event', (t) => {
  const client = support.client(t, options);
  client.on('topology', () => {}).on('close', () => {}).removeAllListeners();
  assert.deepEqual([client.listenerCount('topology'), client.listenerCount('close')], [0, 0]);
});

test('a wrong totalShards is printed once, unless somebody listens for warnings', async () => {
  const outputAfter = async (prepare) => (await support.run(`
    import { Client } from 'norikv';
    const client = new Client(JSON.parse(process.argv[2])).ref();
    const end = () => client.ready({ allNodes: true }).then(() => client.close(), () => {});
    process.on('warning', end);
    ${prepare}`, { ...options, totalShards: 2 })).output;
  for (const prepare of ['', `client.on('warning', end).off('warning', end)`]) {
    const output = await outputAfter(prepare);
    assert.equal(output.match(/\[NORIKV_SHARD_COUNT_MISMATCH\] NorikvWarning: .* not 2: .*correct the configured number/g)?.length, 1, output);
  }
  assert.equal(await outputAfter(`client.on('warning', ({ kind }) => { console.log(kind); process.exit(); })`), 'shard_count_mismatch\n');
});

test('listeners get each member once, and a later loop begins with the known ones', async (t) => {
  const client = support.client(t, options).ref();
  const heard = [];
  await new Promise((resolve) => client.on('member', (event) => heard.push(event) === 2 && resolve()));
  await client.ready({ allNodes: true });
  const replayed = [];
  for await (const event of client.members()) if (replayed.push(event) === 2) break;
  const { members } = client.cluster();
  assert.deepEqual(replayed, members.map((member) => ({ ...member, state: 'alive', change: 'joined', replay: true })));
  assert.deepEqual(members[0].reportedBy.sort(), [...options.nodes].sort());
  assert.deepEqual(heard.map(({ id, change, replay }) => [id, change, replay]).sort(), members.map(({ id }) => [id, 'joined', false]));
});

test('a loop that falls far behind ends with an error after the events that were kept', async () => {
  const subscribe = (_id, name, listener) => name === 'member' && Array.from({ length: 10_001 }, listener);
  const events = new Events({ subscribe, unsubscribe() {}, hold() {} }, new EventEmitter());
  let count = 0;
  await assert.rejects(async () => { for await (const _ of events.iterate('members', {})) count += 1; }, { code: 'OVERLOADED' });
  assert.equal(count, 10_000);
});

test('connect finds the number of shards', async () => {
  const client = await Client.connect({ nodes: options.nodes });
  assert.deepEqual([client.totalShards, client.cluster().leaders.length], [options.totalShards, options.totalShards]);
  await client.close();
});

test('connect with pinShards needs no number, because it finds one', async (t) => {
  const client = await Client.connect({ nodes: options.nodes, pinShards: true });
  t.after(() => client.close());
  assert.deepEqual([client.totalShards, client.cluster().totalShardsInDoubt], [options.totalShards, false]);
});

test('connect applies inherited options and getters, as the constructor does', async (t) => {
  class Settings {
    #encoding = 'utf8';
    get encoding() {
      return this.#encoding;
    }
  }
  Settings.prototype.keyPrefix = 'inherited:';
  const client = await Client.connect(Object.assign(new Settings(), options, { timeout: 60_000 }));
  t.after(() => client.close());
  await support.client(t, options).put('inherited:key', 'value');
  assert.equal(await client.get('key'), 'value');
});

test('connect ends with an error, by a signal, and with its worker', async (t) => {
  const silent = { nodes: await support.silentNode(t), timeout: 600_000 };
  await assert.rejects(Client.connect({ nodes: 'no port' }), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(Client.connect(silent, { timeout: 20 }), { code: /DEADLINE_EXCEEDED|UNAVAILABLE/ });
  assert.deepEqual(await support.run(`
    import { Worker } from 'node:worker_threads';
    import { Client } from 'norikv';
    await Client.connect(JSON.parse(process.argv[2]), { timeout: 600_000, signal: AbortSignal.timeout(5) }).catch(({ name }) => console.log(name));
    const text = "require('norikv').Client.connect(" + process.argv[2] + ", { timeout: 600_000 }); require('node:worker_threads').parentPort.postMessage(0)";
    const worker = new Worker(text, { eval: true, execArgv: [] }).on('message', () => worker.terminate());`, silent),
  { code: 0, signal: null, output: 'AbortError\n' });
});
