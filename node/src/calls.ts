import { copy } from './buffers';
import { Clock } from './clock';
import type { Stats } from './cluster';
import { detached } from './context';
import { milliseconds } from './durations';
import { cancelled, closed, type NativeError, type Outage, toError } from './errors';
import { awaitOpeningsAtExit } from './exit';
import { Call, Gate, type Host, type Start } from './gate';
import { addon } from './load';
import type { NativeClient, NativeOptions } from './native';
import type { Bytes, CallOptions } from './options';
import { QueueRoom } from './queue_room';
import { withWeakToken } from './settings';
import { onAbort } from './signals';
import { setImmediate } from './timers';
import { Waiting } from './waiting';

// addon/options.cpp sets the limits of the C++ client above these.
const bytes = 64 * 1024 * 1024;
const maxReads = 4096;
// A higher limit is not faster, and with thousands in flight the client can't detect in time which writes NoriKV 0.1.0
// has lost.
const maxWrites = 256;
// Only writes that have reached the add-on can be combined.
const maxCombinedWrites = 4096;
// With one write in flight per shard: as many as one shard of NoriKV 0.1.0 completes in half of the default timeout.
const maxOrderedWrites = 16;

/** Rejects in a later turn. The rest of a long loop then needs little heap, and its errors are freed one by one. */
function refuse(refusal: NativeError, key: Bytes | undefined): Promise<never> {
  return new Promise((_, reject) => setImmediate(() => reject(toError(refusal, undefined, key))));
}

/** Owns the add-on's client, and takes each call through its gate, its signal and the closing of the client. */
export class Calls implements Host {
  readonly native: NativeClient;
  readonly reads: Gate;
  readonly writes: Gate;
  /** For calls that pace themselves. */
  readonly unlimited = new Gate({ calls: Number.POSITIVE_INFINITY, bytes }, this);
  readonly clock = new Clock();
  /** Kept alive here: see `withWeakToken`. */
  readonly token: NativeOptions['token'];
  /** The pending calls of `runInParts`. */
  readonly #inParts = new Set<Promise<unknown>>();
  #lastId = 0;
  #closing = false;

  constructor(options: NativeOptions) {
    this.token = options.token;
    try {
      this.native = detached(() => new addon.NativeClient(withWeakToken(options)));
    } catch (error) {
      throw toError(error);
    }
    awaitOpeningsAtExit();
    const { combinesWrites, ordersWrites } = this.native.settings;
    const followers = combinesWrites ? maxCombinedWrites : maxWrites;
    // Without followers a gate starts all calls in their order.
    const writeLimits = ordersWrites ? { calls: maxOrderedWrites, bytes } : { calls: maxWrites, followers, bytes };
    const room = new QueueRoom(options.maxQueuedCalls, options.maxQueuedBytes);
    this.reads = new Gate({ calls: maxReads, bytes }, this, new Waiting(room, this.native, 'reads'));
    this.writes = new Gate(writeLimits, this, new Waiting(room, this.native, 'writes'));
  }

  stats(): Stats {
    const stats = this.native.stats();
    const queued = this.reads.queued + this.writes.queued;
    const failed = stats.failed + this.reads.failedUnsent + this.writes.failedUnsent;
    return { ...stats, failed, pending: stats.pending + queued, queued };
  }

  shardOf(key: Bytes): number {
    return this.native.shardOf(key);
  }

  outage(): Promise<Outage | null> | undefined {
    return this.native.settings.failsFast ? this.native.outage() : undefined;
  }

  /** Runs a call. `size` is that of its data besides the key; its error has `named` as its `key`. */
  run<T>(gate: Gate, key: Bytes, size: number, options: CallOptions, start: Start<T>, named?: Bytes): Promise<T> {
    if (this.#closing) return Promise.reject(toError(closed, undefined, named));
    return this.runPart(gate, key, size, options, start, named);
  }

  /** Runs a call that consists of calls of `runPart`. `close` waits for it, also for the parts that have not begun. */
  async runInParts<T>(task: () => Promise<T>): Promise<T> {
    if (this.#closing) throw toError(closed);
    const pending = task();
    this.#inParts.add(pending);
    try {
      return await pending;
    } finally {
      this.#inParts.delete(pending);
    }
  }

  /** As `run`, but also while the client closes. */
  runPart<T>(gate: Gate, key: Bytes, size: number, options: CallOptions, start: Start<T>, named?: Bytes): Promise<T> {
    const refusal = options.signal?.aborted ? undefined : gate.burstRefusal();
    if (refusal === undefined) return this.#pass(gate, key, size, options, start, named);
    gate.failedUnsent += 1;
    return refuse(refusal, named);
  }

  /** The form in which the value of a put waits for its turn. */
  hold(value: Bytes): Bytes {
    // A loop of puts keeps all its copies until it ends, so a put that is going to be refused makes none.
    if (this.writes.burstRefusal() !== undefined) return value;
    return this.writes.fitsHeap() ? copy(value) : Buffer.from(value as string);
  }

  async #pass<T>(gate: Gate, key: Bytes, size: number, options: CallOptions, start: Start<T>, named?: Bytes): Promise<T> {
    const { signal, timeout = this.native.settings.timeout } = options;
    let forget: (() => void) | undefined;
    try {
      if (signal?.aborted) throw cancelled;
      return await new Promise<T>((resolve, reject) => {
        const id = signal === undefined ? 0 : this.#nextId();
        const call = new Call(key, Buffer.byteLength(key) + size, milliseconds(timeout), id, start, resolve, reject);
        if (signal !== undefined)
          forget = onAbort(signal, () => (call.queue ? gate.withdraw(call, cancelled) : this.native.cancel(id)));
        gate.add(call);
      });
    } catch (error) {
      throw toError(error, signal, named);  // created here, so that its stack names the caller
    } finally {
      forget?.();
    }
  }

  /** Refuses further calls, and closes after the pending ones. */
  async close(): Promise<void> {
    this.#closing = true;
    await Promise.allSettled(this.#inParts);
    await Promise.all(this.#gates().map((gate) => gate.idle()));
    // The client may still hold the lock for opening shards. `abandon` ends its turn after the grace period.
    await this.native.close(Infinity);
  }

  /** Fails the calls that `close` waits for. */
  abandon(): void {
    for (const gate of this.#gates()) gate.withdrawAll(closed);
    void this.native.close(0);
  }

  #gates(): Gate[] {
    return [this.reads, this.writes, this.unlimited];
  }

  #nextId(): number {
    this.#lastId = (this.#lastId % 0xffff_ffff) + 1;
    return this.#lastId;
  }
}
