import { detached } from './context';
import { milliseconds } from './durations';
import { cancelled, toError } from './errors';
import { addon } from './load';
import type { NativeOptions } from './native';
import type { ConnectOptions } from './options';
import { onAbort } from './signals';

/** Asks the cluster for its number of shards. */
export async function findTotalShards(options: NativeOptions, { timeout, signal }: ConnectOptions): Promise<number> {
  let forget: (() => void) | undefined;
  try {
    if (signal?.aborted) throw cancelled;
    return await new Promise<number>((resolve, reject) => {
      const cancel = detached(() => addon.findTotalShards(options, milliseconds(timeout), resolve, reject));
      forget = signal && onAbort(signal, () => {
        cancel();
        reject(cancelled);
      });
    });
  } catch (error) {
    throw toError(error, signal);
  } finally {
    forget?.();
  }
}
