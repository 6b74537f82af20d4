import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

import * as support from './support.mjs';

const { options } = await support.cluster();
const start = `import { Client } from 'norikv'; const options = JSON.parse(process.argv[2]);`;

async function succeeds(text, settings, flags) {
  assert.deepEqual(await support.run(start + text, settings, flags), { code: 0, signal: null, output: '' });
}

test('the program of the README runs', async () => {
  const { options } = await support.cluster({ totalShards: 1024 });
  const readme = await readFile(new URL('node_modules/norikv/README.md', import.meta.url), 'utf8');
  const [, program] = readme.match(/```js\n(.*?)```/s);
  const ended = await support.run(program.replace('127.0.0.1:7447', options.nodes[0]));
  assert.deepEqual(ended, { code: 0, signal: null, output: 'hello\n' });
});

test('a worker has a client of its own, and ends by itself', async () => {
  const text = `const { Client } = require('norikv'); const { parentPort, workerData } = require('node:worker_threads');
    new Client(workerData).put('worker', 'x').then((version) => parentPort.postMessage(version));`;
  const worker = new Worker(text, { eval: true, workerData: options });
  const ended = once(worker, 'exit');
  const [version] = await once(worker, 'message');
  assert.equal(typeof version, 'string');
  assert.deepEqual(await ended, [0]);
});

test('a program with an idle client ends by itself', async () => {
  await succeeds(`const client = new Client(options); await client.put('a', 'b'); client.on('topology', () => {});
    for await (const _ of client.members()) break;`, options);
});

test('listeners do not keep a program running', async () => {
  await succeeds(`const client = new Client(options);
    for (const name of ['topology', 'member', 'connection', 'warning']) client.on(name, () => {});
    await client.ready();`, options);
});

test('a program that does not close its cluster ends by itself', support.onHost, async () => {
  await succeeds(`import { serve } from 'norikv/testing'; await serve();`);
});

test('a cluster ends with the program that has started it, even if that is killed', support.onHost, async () => {
  // `run` returns only when all holders of the output pipes have exited, and the cluster inherits stderr.
  const { signal } = await support.run(`
    import { serve } from 'norikv/testing';
    await serve();
    process.kill(process.pid, 'SIGKILL');`);
  assert.equal(signal, 'SIGKILL');
});

test('what a listener throws is an uncaught exception', async () => {
  await succeeds(`
    process.on('uncaughtException', (error) => process.exit(error.message === 'mine' ? 0 : 1));
    new Client(options).ref().on('topology', () => { throw new Error('mine'); });`, options);
});

test('a forgotten client is collected, but not while somebody listens or waits', async () => {
  await succeeds(`
    import { setTimeout as sleep } from 'node:timers/promises';
    const collected = new Set();
    const registry = new FinalizationRegistry((name) => collected.add(name));
    const create = (name, use) => { const client = new Client(options); registry.register(client, name); return use(client); };
    create('idle', (client) => client.put('a', 'b'));
    create('listener', (client) => void client.on('topology', () => {}));
    const waits = create('waiting', (client) => client.ready().then(() => new Promise((end) => setTimeout(end, 200, client))));
    while (!collected.has('idle')) { await sleep(5); gc(); }
    if (collected.size !== 1) throw new Error([...collected].join());
    await waits;`, options, ['--expose-gc']);
});

test('a client is collected after its last listener has been removed', async () => {
  await succeeds(`
    import { setTimeout as sleep } from 'node:timers/promises';
    let alive = 0;
    const registry = new FinalizationRegistry(() => { alive -= 1; });
    const listener = () => {};
    const removals = [
      (client, name) => client.off(name, listener),
      (client) => client.removeAllListeners(),
      (client) => client.eventNames().forEach((name) => client.removeAllListeners(name)),
    ];
    for (const name of ['topology', 'member', 'connection', 'warning']) {
      removals.forEach((remove) => {
        const client = new Client(options).on(name, listener);
        alive += 1;
        registry.register(client);
        remove(client, name);
      });
    }
    while (alive > 0) { await sleep(5); gc(); }`, options, ['--expose-gc']);
});

test('clients and ended calls are collected, whatever their functions capture', async () => {
  await succeeds(`
    import { setTimeout as sleep } from 'node:timers/promises';
    let alive = 0;
    const registry = new FinalizationRegistry(() => { alive -= 1; });
    const follow = (object) => { alive += 1; registry.register(object); return object; };
    const create = () => {
      const client = new Client({ ...options, allowPlaintextToken: true, token: () => client && 'token' });
      return client;
    };
    const kept = create();
    await (async () => {
      const pending = follow(create()).get('key');
      await sleep(0).then(gc);
      await pending;
      const closed = follow(create()).on('topology', () => {});
      await closed.close();
      closed.on('member', () => {});
      await kept.update('key', follow(() => 'value'), { signal: follow(new AbortController().signal) });
      await kept.removeMany(follow(['key']), { progress: follow(() => {}) });
    })();
    while (alive > 0) { await sleep(5); gc(); }
    await kept.get('key');`, options, ['--expose-gc']);
});
