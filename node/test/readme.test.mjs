// The shorter programs of the README. Its first program and its test run in command.test.mjs.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';

import * as support from './support.mjs';

const readme = readFileSync(new URL('node_modules/norikv/README.md', import.meta.url), 'utf8');
const programs = [...readme.matchAll(/^```js\n(.*?)^```/gms)].map(([, text]) => text);
const { url } = await support.cluster();
const start = `import { BulkError, Client } from 'norikv'; const client = new Client('${url}');`;

/** Runs the program that contains `word` between `before` and `after`, and returns its output. */
async function outputOf(word, before, after = '', environment = {}) {
  const program = programs.find((text) => text.includes(word));
  assert.ok(program, `the README has no program with ${word}`);
  const { code, output } = await support.run(`${before}\n${program}\n${after}`, {}, [], 60_000, environment);
  assert.equal(code, 0, output);
  return output;
}

test('the counter of the README names its writer, and refuses a value that is no number', async () => {
  assert.match(await outputOf('.update(', `${start} await client.put('visits', '41 by another');`), /^42 by .+:\d+\n$/);
  await assert.rejects(outputOf('.update(', `${start} await client.put('visits', 'many');`), /Error: the counter is missing/);
});

test('the bulk write of the README stores its entries', async () => {
  const output = await outputOf('.putMany(', `${start} const users = [{ id: 7 }];`, "console.log(String(await client.get('user:7')));");
  assert.equal(output, '{"id":7}\n');
});

test('the watch of the README begins with the defaults', async () => {
  const before = `${start} const defaults = 'defaults'; const reload = (value) => { console.log(value); client.close(); };`;
  assert.equal(await outputOf('reload(', before), 'defaults\n');
});

test('the loop over members of the README prints a member', async () => {
  const before = `${start} const { log } = console; console.log = (...words) => { log(...words); client.close(); };`;
  assert.equal(await outputOf('.members()', before), 'node0 joined\n');
});

test('the alert of the README reports a start without a server, and each later change, once', support.onHost, async () => {
  // The relay refuses connections until it listens. It listens after the first line, and closes after the second.
  const before = `
    import { once } from 'node:events';
    import { connect, createServer } from 'node:net';
    import { Client } from 'norikv';
    const sockets = [];
    const relay = createServer((socket) => {
      const upstream = connect(${new URL(url).port}, '127.0.0.1');
      for (const each of [socket, upstream]) sockets.push(each.on('error', () => {}));
      socket.pipe(upstream).pipe(socket);
    });
    await once(relay.listen(0, '127.0.0.1'), 'listening');
    const { port } = relay.address();
    await once(relay.close(), 'close');
    const start = () => relay.listen(port, '127.0.0.1');
    const stop = () => { relay.close(); for (const socket of sockets) socket.destroy(); };
    const steps = [start, stop, start, () => client.close().then(stop)];
    const { log } = console;
    console.log = (line) => { log(line); steps.shift()(); };
    const client = new Client('norikv://127.0.0.1:' + port);
    client.ref();`;
  assert.equal(await outputOf('wasAvailable', before), 'unavailable\nback\nunavailable\nback\n');
});

test('the alert of the README is silent at a normal start, and until every node is down', async () => {
  const before = `
    import { EventEmitter } from 'node:events';
    const client = new EventEmitter();`;
  const after = `
    for (const state of ['up unknown', 'up up', 'down up', 'down suspect', 'down down', 'down down', 'suspect down', 'up down']) {
      client.cluster = () => ({ nodes: state.split(' ').map((health) => ({ health })) });
      process.stdout.write('.');
      client.emit('topology');
    }`;
  assert.equal(await outputOf('wasAvailable', before, after), '.....unavailable\n...back\n');
});

test('the recipe of the README for a burst acts once, with the members that have not left', async () => {
  const before = `
    const events = [['a', 'alive'], ['b', 'alive'], ['c', 'alive'], ['a', 'failed'], ['b', 'left']];
    const client = { members: () => events.map(([id, state]) => ({ id, state })) };
    const rebalance = (members) => console.log([...members].join(' '));`;
  assert.equal(await outputOf('rebalance(', before), 'a,failed c,alive\n');
});

test('the recipe of the README for a burst gets the members from a client', async () => {
  const before = `${start} const rebalance = (members) => { console.log([...members].join(' ')); client.close(); };`;
  assert.equal(await outputOf('rebalance(', before), 'node0,alive\n');
});

test('the tracing of the README reports a call', { skip: !(await import('node:diagnostics_channel')).tracingChannel }, async () => {
  assert.match(await outputOf('tracingChannel', start, "await client.get('key');"), /^get [\d.]+ undefined\n$/);
});

const needsFetch = { skip: support.onHost.skip && "Node's own fetch can't connect under Wine" };

test('the service of the README stores a setting and sends it', needsFetch, async () => {
  const free = createServer().listen(0, '127.0.0.1');
  await once(free, 'listening');
  const { port } = free.address();
  await once(free.close(), 'close');
  const browser = `
    await new Promise(setImmediate);
    await fetch('http://127.0.0.1:${port}/theme', { method: 'PUT', body: '"dark"' });
    const { body } = await fetch('http://127.0.0.1:${port}/theme');
    process.stdout.write((await body.getReader().read()).value, () => process.exit());`;
  assert.equal(await outputOf('createServer', '', browser, { NORIKV_URL: url, PORT: `${port}`, NODE_NO_WARNINGS: '1' }), 'data: "dark"\n\n');
});
