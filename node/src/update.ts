import { copy } from './buffers';
import type { Calls } from './calls';
import { wrongType } from './checks';
import type { Codec, WithEncoding } from './codec';
import { bound } from './context';
import { milliseconds } from './durations';
import type { Bytes, Entry, UpdateOptions } from './options';

/** `Client.update`. */
export async function update(calls: Calls, codec: Codec, key: Bytes, change: (value: never) => unknown,
                             options: WithEncoding<UpdateOptions>): Promise<Entry<unknown> | null> {
  if (typeof change !== 'function') throw wrongType('change', 'a function', change);
  const { idempotencyKey } = options;
  const ttl = milliseconds(options.ttl);
  let latest: Bytes | null = null;
  let failure: { error: unknown } | undefined;
  const step = bound((entry: Entry | null): Bytes | undefined => {
    latest = entry === null ? null : entry.value;
    // A combined update runs again if its group meets a conflict; only the last round counts.
    failure = undefined;
    try {
      const value = change((latest === null ? null : codec.decode(key, latest)) as never);
      if (value === undefined) return undefined;
      if (entry !== null) codec.checkLossless(key, entry.value);
      // The result is made from these bytes after the write, when the program's buffer may have changed.
      latest = copy(codec.encode('what `change` returned', value));
      return latest;
    } catch (error) {
      failure = { error };
      return undefined;
    }
  });
  const version = await calls.run(calls.writes, key, 0, options, (timeout, id) =>
    calls.native.update(key, step, timeout, id, ttl, idempotencyKey), key);
  if (failure !== undefined) throw failure.error;
  if (version === null || latest === null) return null;
  const needsDecoding = codec.encoding !== 'buffer' || typeof latest === 'string';  // a buffer is already a copy
  return { value: needsDecoding ? codec.decode(key, latest) : latest, version };
}
