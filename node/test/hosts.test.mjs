// The client among other parts of an application: request contexts, tracers, test frameworks, bundlers.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { execFileSync } from 'node:child_process';
import diagnostics from 'node:diagnostics_channel';
import { getEventListeners } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import * as support from './support.mjs';

const { options } = await support.cluster();
const outputOf = async (text) => (await support.run(`const options = JSON.parse(process.argv[2]); ${text}`, options)).output;

test('the functions of a call run in the context of its caller', async (t) => {
  const request = new AsyncLocalStorage();
  const client = request.run('creator', () => support.client(t, options));
  await Promise.all(['one', 'two'].map((name) => request.run(name, async () => {
    const seen = {};
    const note = (place) => { seen[place] = request.getStore(); };
    await client.update('context', () => note('change'));
    await client.removeMany((function* () { note('source'); yield 'context'; })(), { progress: () => note('progress') });
    assert.deepEqual(seen, { change: name, source: name, progress: name });
  })));
});

test('listeners and the token function run in no context, even if a request has loaded the package', async () => {
  assert.equal(await outputOf(`
    import { AsyncLocalStorage } from 'node:async_hooks';
    import { createRequire } from 'node:module';
    const request = new AsyncLocalStorage();
    const print = (place) => console.log(place, request.getStore());
    await request.run('request', async () => {
      const { Client } = createRequire(process.cwd() + '/')('norikv');
      const client = new Client({ ...options, allowPlaintextToken: true, token: () => (print('token'), 'x') });
      await new Promise((resolve) => client.ref().once('member', () => resolve(print('member'))));
      print('caller');
      await client.on('close', () => print('close')).close();
    });`), 'token undefined\nmember undefined\ncaller request\nclose undefined\n');
});

test('calls that have ended leave no listener on their signal, which still ends later ones', async (t) => {
  const client = support.client(t, options);
  const controller = new AbortController();
  const { signal } = controller;
  await Promise.all([client.get('a', { signal }), client.put('a', '', { signal }), client.removeMany(['b'], { signal })]);
  for await (const _ of client.members({ signal })) break;
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
  const later = client.get('a', { signal });
  controller.abort();
  await assert.rejects(later, { name: 'AbortError' });
});

test('calls, their expiry and close work with fake timers', async (t) => {
  assert.equal(await outputOf(`
    import { writeSync } from 'node:fs';
    import timers from 'node:timers';
    import { Client } from 'norikv';
    for (const owner of [globalThis, timers])
      for (const name of ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask']) owner[name] = () => {};
    process.nextTick = Date.now = () => 0;
    Object.defineProperty(performance, 'now', { value: () => 0 });
    await new Client(options).get('key');
    const client = new Client({ nodes: '${await support.silentNode(t)}', timeout: 600_000 });
    for (let key = 0; key < 256; key += 1) client.put(String(key), '').catch(() => {});
    await client.put('queued', '', { timeout: 1 }).catch(({ code }) => writeSync(1, code));
    await client.on('close', () => writeSync(1, ' closed')).close({ grace: 1 });`), 'DEADLINE_EXCEEDED closed');
});

test('a stall of the event loop does not expire queued calls', async (t) => {
  const client = support.client(t, { nodes: await support.silentNode(t) });
  for (let key = 0; key < 257; key += 1) client.put(`${key}`, '', key < 256 ? {} : { timeout: 500 }).catch(() => {});
  await null;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  await new Promise((resolve) => setTimeout(resolve));
  assert.equal(client.stats().queued, 1);
});

test('a tracer sees each call once, with its result or error', async (t) => {
  const client = support.client(t, { ...options, keyPrefix: 'traced/' });
  const channel = diagnostics.tracingChannel('norikv:call');
  const seen = [];
  const tracer = { asyncEnd: (call) => seen.push([call.client === client, call.operation, call.key, call.error?.code ?? call.result]) };
  channel.subscribe(tracer);
  const version = await client.put('a', 'b');
  await client.getMany(['a', 'b'], { encoding: 'utf8' });
  await assert.rejects(client.put('a', 'b', { ifAbsent: true }));
  channel.unsubscribe(tracer);
  assert.deepEqual(seen, [[true, 'put', 'a', version], [true, 'getMany', undefined, ['b', null]], [true, 'put', 'a', 'PRECONDITION_FAILED']]);
});

test('a bundle runs with a copy of the add-on, and says what to do without one', support.onHost, async (t) => {
  t.after(() => rmSync('bundles', { recursive: true }));
  for (const [name, flag] of Object.entries({ copy: '--loader:.node=copy', empty: '--loader:.node=empty', missing: '--external:*.node' }))
    execFileSync('esbuild', ['norikv', '--bundle', '--platform=node', '--log-level=error', flag, `--outfile=bundles/${name}.cjs`]);
  const { Client } = (await import('./bundles/copy.cjs')).default;
  const client = new Client(options);
  assert.equal(await client.get('bundled'), null);
  await client.close();
  for (const name of ['empty', 'missing'])
    await assert.rejects(import(`./bundles/${name}.cjs`), { code: 'ERR_NORIKV_ADDON', message: /In a bundle, mark norikv as external/ });
});

test('the error in a single executable gives advice that works', support.onHost, async (t) => {
  t.after(() => rmSync('single', { recursive: true }));
  // The program follows the advice of the error, in a folder below the one that has node_modules.
  const program = `
    try {
      require('norikv');
    } catch ({ message }) {
      const advice = /load it with (\\S+)/.exec(message)?.[1];
      console.log(advice ? typeof new Function('require', 'return ' + advice)(builtIn).Client : message);
    }`;
  const flags = ['--bundle', '--platform=node', '--log-level=error', '--loader:.node=copy'];
  execFileSync('esbuild', [...flags, '--banner:js=const builtIn = require;', '--outfile=single/main.cjs'], { input: program });
  writeFileSync('single/sea.json', JSON.stringify({ main: 'main.cjs', output: 'app', disableExperimentalSEAWarning: true }));
  execFileSync(process.execPath, ['--build-sea', 'sea.json'], { cwd: 'single' });
  assert.equal(execFileSync('single/app', { encoding: 'utf8' }), 'function\n');
});

test('another runtime or platform gets an error that names it', async () => {
  assert.match(await outputOf(`
    import { createRequire } from 'node:module';
    const load = () => { try { createRequire(process.cwd() + '/')('norikv'); } catch (error) { console.log(error.message); } };
    for (const runtime of ['bun', 'deno']) {
      process.versions[runtime] = '1';
      load();
      delete process.versions[runtime];
    }
    Object.defineProperty(process, 'arch', { value: 'mips' });
    load();`), /^norikv .* Bun .*\nnorikv .* Deno .*\nnorikv has no add-on for \w+-mips, only for /);
});

test('a helper on Object.prototype is no option, but an unknown name in the defaults of the user is', async () => {
  assert.equal(await outputOf(`
    import { Client } from 'norikv';
    Object.prototype.describe = () => 'a helper';
    const client = new Client({ ...options, retry: { budget: {} } });
    await client.put('extended', 'value', { ttl: 60_000, unenforced: true });
    for (const wrong of [{ describe: 1 }, Object.create({ describe: 1 }), Object.create({ TTL: 5 })])
      await client.put('extended', 'value', wrong).catch((error) => console.log(error.message.split(';')[0]));
    await client.close();`), 'put has no option describe\nput has no option describe\nput has no option TTL\n');
});

test('iterators, calls and errors work with --frozen-intrinsics', async () => {
  const { output } = await support.run(`
    import { Client } from 'norikv';
    const client = new Client(JSON.parse(process.argv[2]));
    for (const loop of [client.members(), client.watch(), client.watchKey('frozen')]) {
      const next = loop.next();
      await client.update('frozen', () => 'no JSON');
      await loop.return();
      await next;
    }
    await client.putMany([['frozen', 'no JSON']]);
    for (const call of [
      () => client.get('frozen', { encoding: 'json' }),
      () => client.put('frozen', 'value', { ifAbsent: true }),
      () => client.put('frozen', 'value', { signal: AbortSignal.abort() }),
      () => client.put('frozen', 1),
    ]) await call().catch((error) => console.log(error.name));
    await client.close();`, options, ['--frozen-intrinsics', '--no-warnings']);
  assert.equal(output, 'SyntaxError\nPreconditionError\nAbortError\nTypeError\n');
});
