// The lock with which clients take turns to open shards.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as support from './support.mjs';

const lockKey = 'norikv-client/lock/1423588';

test('close waits until the first program has recorded the number of shards', support.onHost, async (t) => {
  const { plainUrl } = await support.cluster({ totalShards: 4, profile: 'norikv' });
  const withoutLock = support.client(t, `${plainUrl}?confirm=never`);
  await withoutLock.put(lockKey, 'version=1;state=free;');

  const first = support.client(t, plainUrl);
  await Promise.all(['a', 'b', 'c', 'd'].map((key) => first.get(key)));
  await first.close({ grace: 60_000 });
  assert.match(String(await withoutLock.get(lockKey)), /;state=free;.*;shards=4;/);
});
