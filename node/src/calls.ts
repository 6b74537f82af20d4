import type { Stats } from './cluster';
import { detached } from './context';
import { cancelled, closed, toError } from './errors';
import { addon } from './load';
import type { NativeClient, NativeOptions } from './native';
import type { Bytes, CallOptions } from './options';
import { withWeakToken } from './settings';
import { onAbort } from './signals';
import { microtask } from './timers';

/** Passes a call to the add-on, with the time that it has left and its id for `cancel`. */
export type Start<T> = (timeout: number, id: number) => Promise<T>;

/** Owns the add-on's client, and takes each call through its queue, its signal and the closing of the client. */
export class Calls {
  readonly native: NativeClient;
  readonly #options: NativeOptions;
  #lastId = 0;
  #closing = false;
  #flushes = false;

  constructor(options: NativeOptions) {
    this.#options = options;
    try {
      this.native = detached(() => new addon.NativeClient(withWeakToken(options)));
    } catch (error) {
      throw toError(error);
    }
  }

  stats(): Stats {
    const stats = this.native.stats();
    const queued = this.native.queued();
    return { ...stats, pending: stats.pending + queued, queued };
  }

  shardOf(key: Bytes): number {
    return addon.shardOf(key, this.#options.totalShards);
  }

  /** Runs a call when the library's flow control has room for it. `size` is that of its data besides the key. */
  enqueue<T>(access: 'read' | 'write', key: Bytes, size: number, options: CallOptions, start: Start<T>): Promise<T> {
    return this.run(options, (timeout, id) => new Promise<T>((resolve, reject) => {
      this.native.enqueue(key, size, access === 'write', timeout, id, (left) => {
        try {
          if (typeof left === 'number') start(left, id).then(resolve, reject);
          else reject(left);
        } catch (error) {
          reject(error);
        }
      });
      // A call never starts synchronously, or its timeout would run while the program is still making a long series.
      if (!this.#flushes) microtask(this.#flush);
      this.#flushes = true;
    }));
  }

  readonly #flush = (): void => {
    this.#flushes = false;
    this.native.flush();
  };

  /** Runs a call at once. */
  async run<T>(options: CallOptions, start: Start<T>): Promise<T> {
    const { signal, timeout = this.#options.timeout } = options;
    let forget: (() => void) | undefined;
    try {
      if (this.#closing) throw closed;
      if (signal === undefined) return await start(timeout, 0);
      if (signal.aborted) throw cancelled;
      const id = this.#nextId();
      forget = onAbort(signal, () => this.native.cancel(id));
      return await start(timeout, id);
    } catch (error) {
      throw toError(error, signal);  // created here, so that its stack names the caller
    } finally {
      forget?.();
    }
  }

  /** Refuses further calls, and closes after the pending ones. */
  async close(): Promise<void> {
    this.#closing = true;
    await this.native.drain();
    await this.native.close();
  }

  /** Fails the calls that `close` waits for. */
  abandon(): void {
    void this.native.close();
  }

  #nextId(): number {
    this.#lastId = (this.#lastId % 0xffff_ffff) + 1;
    return this.#lastId;
  }
}
