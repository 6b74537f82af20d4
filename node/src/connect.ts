import { detached } from './context';
import { milliseconds } from './durations';
import { addon } from './load';
import type { NativeOptions } from './native';
import type { ConnectOptions } from './options';
import { abortable } from './signals';

/** Asks the cluster for its number of shards. */
export function findTotalShards(options: NativeOptions, { timeout, signal }: ConnectOptions): Promise<number> {
  return abortable(signal, (resolve, reject) =>
    detached(() => addon.findTotalShards(options, milliseconds(timeout), resolve, reject)));
}
