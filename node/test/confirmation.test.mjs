import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

import * as support from './support.mjs';

/** A cluster whose writes have to be confirmed, a client that reaches it directly, and URLs of proxies to it. */
async function setUp(t) {
  const { options, url } = await support.cluster({ profile: 'realistic', totalShards: 1 });
  const direct = support.client(t, url, { encoding: 'utf8', repeatable: true });
  await direct.put('key', 'first');
  const through = async (permits) => `norikv://${await support.proxy(t, options.nodes[0], permits)}?shards=1&pin_shards=true`;
  return {
    direct,
    writeOnly: () => through((method) => method !== 'Get'),
    /** The read-back of the first put waits until `direct` has stored another value. */
    besideRival() {
      let hasWritten = false;
      let rivalWrite;
      return through(async (method) => {
        if (method === 'Put') hasWritten = true;
        if (method === 'Get' && hasWritten) {
          rivalWrite ??= direct.put('key', 'theirs');
          await rivalWrite;
        }
        return true;
      });
    },
  };
}

/** Runs `norikv import` with one entry. */
function importEntry(url) {
  const run = promisify(execFile)('norikv', ['import', '-', '--url', url, '--timeout', '60s']);
  run.child.stdin.end('key,value\nkey,ours\n');
  return run;
}

test('if reads are denied, a write is refused unless the URL has confirm=never', support.onHost, async (t) => {
  const { direct, writeOnly } = await setUp(t);
  const url = await writeOnly();
  await assert.rejects(support.client(t, url).put('key', 'refused'),
                       { code: 'PERMISSION_DENIED', maybeApplied: false, message: /confirm=never/ });
  await assert.rejects(importEntry(url), { code: 4, stderr: /confirm=never/ });
  assert.equal(await direct.get('key'), 'first');
  await support.client(t, `${url}&confirm=never`).put('key', 'stored');
  assert.equal(await direct.get('key'), 'stored');
});

test("after a late read-back, putMany overwrites another program's value only if it is repeatable", support.onHost, async (t) => {
  const { direct, besideRival } = await setUp(t);
  const putMany = async (ofClient, ofCall) => support.client(t, await besideRival(), ofClient).putMany([['key', 'ours']], ofCall);
  const { result, reason } = await support.failure(putMany({}, {}));
  assert.equal(reason, 'concurrent_write');
  assert.deepEqual(result.failed.map(({ key, error }) => [key, error.code, error.maybeApplied]), [['key', 'ABORTED', true]]);
  assert.equal(await direct.get('key'), 'theirs');
  for (const [ofClient, ofCall] of [[{}, { repeatable: true }], [{ repeatable: true }, {}]]) {
    await direct.put('key', 'first');
    await putMany(ofClient, ofCall);
    assert.equal(await direct.get('key'), 'ours');
  }
});

test("after a late read-back, import overwrites another program's value only with repeatable=true", support.onHost, async (t) => {
  const { direct, besideRival } = await setUp(t);
  await assert.rejects(importEntry(await besideRival()),
                       { code: 4, stderr: /another client's write .*; 1 failed write may have been applied \(first key: key\)/ });
  assert.equal(await direct.get('key'), 'theirs');
  await direct.put('key', 'first');
  await importEntry(`${await besideRival()}&repeatable=true`);
  assert.equal(await direct.get('key'), 'ours');
});
