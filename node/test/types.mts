// Checks the package's TypeScript types. Compiled, but never run.
import { AbortError, Client, NorikvError, type Version } from 'norikv';
import { serve } from 'norikv/testing';

await using cluster = await serve({ nodes: 2 });
await using client = new Client({ ...cluster.options, token: async (reason) => ({ token: reason, expiresIn: 5 }) });
const text: string | null = await client.get('a', { encoding: 'utf8' });
const bytes: Buffer | null = await client.get('a', { signal: AbortSignal.timeout(5) });
const version: Version = await client.put('a', new Uint8Array(2), { ttl: 5, ifAbsent: true });
client.on('topology', ({ leadersChanged }) => leadersChanged[0]?.after).once('close', () => {});
for await (const event of client.watch()) event.cause;
// @ts-expect-error: no key
await client.get(5);
// @ts-expect-error: no such event
client.on('nonsense', () => {});
try { await client.update('a', (value) => `${value}${text}${bytes}${version}`); } catch (error) {
  if (error instanceof NorikvError && error.code === 'UNAVAILABLE') error.attempts.length;
  if (error instanceof AbortError) error.cause;
}
