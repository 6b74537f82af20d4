// Programs and workers that exit with calls in flight. NORIKV_TEST_ENDS sets the number of rounds of each kind.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as support from './support.mjs';

const ends = Number(process.env.NORIKV_TEST_ENDS ?? 10);

const calls = `
  const client = new Client(options);
  client.on('topology', () => {});
  client.removeMany((async function* () { for (let i = 0; i < 50; i += 1) yield 'b' + i; })(), { progress: () => {} });
  const call = (i) => {
    const calls = [client.get('k' + i), client.put('k' + i, 'v'), client.update('u' + i, () => 'v')];
    for (const each of calls) each.then(() => call(i), () => {});
  };
  for (let i = 0; i < 20; i += 1) call(i);`;

/** Exits after 0 to 49 ms, or as soon as a call has ended. */
function program(round) {
  const exit = 'process.exit(0)';
  const when = round % 3 ? `setTimeout(() => ${exit}, ${(7 * round) % 50});` : `client.get('x').then(() => ${exit});`;
  return `import { Client } from 'norikv'; const options = JSON.parse(process.argv[2]); ${calls} ${when}`;
}

const workers = `
  import { Worker } from 'node:worker_threads';
  import { once } from 'node:events';
  import { setTimeout as sleep } from 'node:timers/promises';
  const [options, ends] = JSON.parse(process.argv[2]);
  const text = ${JSON.stringify(`const { Client } = require('norikv'); const { parentPort, workerData: options } = require('node:worker_threads');
    ${calls} client.get('x').then(() => parentPort.postMessage('called'));`)};
  for (let round = 0; round < ends; round += 1) {
    const worker = new Worker(text, { eval: true, execArgv: [], workerData: options });
    await once(worker, round % 3 ? 'message' : 'online');
    await sleep(round % 7);
    await worker.terminate();
  }`;

for (const secure of [false, true]) {
  const over = secure ? ' over TLS' : '';

  test(`${ends} programs that exit amid calls${over} end well`, async (t) => {
    const options = await support.maybeSecure(t, secure);
    for (let round = 0; round < ends; round += 1)
      assert.deepEqual(await support.run(program(round), options), { code: 0, signal: null, output: '' }, `round ${round}`);
  });

  test(`${ends} workers that are terminated amid calls${over} end well`, async (t) => {
    const options = await support.maybeSecure(t, secure);
    const ended = await support.run(workers, [options, ends], [], 60_000 + 1000 * ends);
    assert.deepEqual(ended, { code: 0, signal: null, output: '' });
  });
}

// Without `outlive_finalizers` Node reads freed memory here, which glibc's MALLOC_PERTURB_ turns into SIGSEGV.
test('a program ends well if closed clients are collected during its exit', async (t) => {
  process.env.MALLOC_PERTURB_ ??= '191';
  const options = { nodes: await support.silentNode(t) };
  for (const open of ['', 'globalThis.open = new Client(options);']) {
    const ended = await support.run(`
      import { Client } from 'norikv';
      const options = JSON.parse(process.argv[2]);
      for (let i = 0; i < 3; i += 1) await new Client(options).close();
      ${open}
      process.on('exit', () => gc({ type: 'major', execution: 'async' }));`, options, ['--expose-gc']);
    assert.deepEqual(ended, { code: 0, signal: null, output: '' });
  }
});
