// Checks the package's TypeScript types. Compiled, but never run.
import { AbortError, BulkError, Client, type GetOptions, NorikvError, type Version } from 'norikv';
import { serve, startServer } from 'norikv/testing';

await using cluster = await serve({ nodes: 2 });
await using client = new Client({ ...cluster.options, token: async (reason) => ({ token: reason, expiresIn: 5 }) });
const text: string | null = await client.get('a', { encoding: 'utf8' });
const bytes: Buffer | null = await client.get('a', { signal: AbortSignal.timeout(5) });
const version: Version = await client.put('a', new Uint8Array(2), { ttl: 5, unenforced: true, ifAbsent: true });
client.on('topology', ({ leadersChanged }) => leadersChanged[0]?.after).once('close', () => {});
for await (const event of client.watch()) event.cause;
// @ts-expect-error: no key
await client.get(5);
// @ts-expect-error: no such event
client.on('nonsense', () => {});
try { await client.update('a', (value) => `${value}${text}${bytes}${version}`); } catch (error) {
  if (error instanceof NorikvError && error.code === 'UNAVAILABLE') error.attempts.length;
  if (error instanceof AbortError) error.cause;
  if (error instanceof BulkError) error.result.failed[0]?.error.maybeApplied;
}

await using server = await startServer({ command: undefined });
await Client.connect({ ...server.options, tls: undefined, retry: { notLeader: { cap: undefined } } }, { signal: undefined });
await client.put('a', 'b', { signal: undefined, ifVersion: undefined, ifAbsent: true, idempotencyKey: false });
declare const anyOptions: GetOptions;
(await client.get('a', anyOptions))?.length;
// @ts-expect-error: these options may have an encoding
(await client.get('a', anyOptions))?.byteLength;
(await client.get<{ name: string }>('a', { encoding: 'json' }))?.name.length;
(await client.getMany(new Set(['a']), { encoding: 'utf8' }))[0]?.trim();
await client.update('a', (value) => value?.subarray(1), { timeout: 5 });
await client.update('a', (value) => value?.trim(), { encoding: 'utf8' });
await client.update<number>('a', (count) => (count ?? 0) + 1, { encoding: 'json' });
await client.putMany(new Map([['a', { b: 1 }]]), { encoding: 'json' });
await client.putMany(['a'].map((key) => [key, 'b']));
// @ts-expect-error: an object needs the encoding
await client.put('a', { b: 1 });
// @ts-expect-error: a key is no list of keys
await client.removeMany('a');
for await (const { change, reportedBy } of client.members()) change === 'failed' && reportedBy.length;
(await client.vectors.search('index', [1], 1))[0]?.distance;

new Client('norikv://a', { token: 'secret', pinShards: true }).stats().replacedWritesGivenUp;
// @ts-expect-error: the URL names the nodes
new Client('norikv://a', { nodes: 'b:1' });
for await (const event of client.watchKey<{ name: string }>('a', { encoding: 'json', interval: 5 })) {
  if (event.change === 'updated') event.before.value.name + event.after.value.name;
  if (event.change === 'interrupted') event.error.code;
  if (event.change === 'invalid') event.error.key;
  // @ts-expect-error: the key may be missing
  event.after.value;
}
// Without `Temporal` in `lib`, a time is a number.
export const time: number | undefined = anyOptions.timeout;
