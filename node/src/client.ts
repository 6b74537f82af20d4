import { EventEmitter, on } from 'node:events';

import { checkOptions, sizeOf } from './checks';
import type { ClientEvents, ClusterState, Stats, TopologyEvent } from './cluster';
import { aborted, invalid, NorikvError, toError, unsent } from './errors';
import { Gate } from './gate';
import { asText, NativeClientClass, withVersion, type NativeClient } from './native';
import type {
  Bytes, CallOptions, ClientOptions, Entry, GetOptions, PutOptions, RemoveOptions, TextOptions, UpdateOptions, Version,
} from './options';
import { nativeOptions } from './settings';
import { onAbort } from './signals';
import { processWarnings } from './warnings';

const maxBytes = 64 * 1024 * 1024;
const maxReads = 4096;
// A higher limit is not faster, and with thousands in flight the client can't detect in time which writes NoriKV 0.1.0
// has lost.
const maxWrites = 256;

// Node 18 does not have the symbol.
const asyncDispose: typeof Symbol.asyncDispose = Symbol.asyncDispose ?? Symbol.for('nodejs.asyncDispose');

export interface Client {
  on<Name extends keyof ClientEvents>(name: Name, listener: (...event: ClientEvents[Name]) => void): this;
  once<Name extends keyof ClientEvents>(name: Name, listener: (...event: ClientEvents[Name]) => void): this;
  off<Name extends keyof ClientEvents>(name: Name, listener: (...event: ClientEvents[Name]) => void): this;
}

/**
 * A client of one cluster. It connects automatically, and keeps the process alive only while calls are pending. It
 * accepts any number of calls: a limited number are in flight, and the rest are queued.
 */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the interface only narrows methods of EventEmitter
export class Client extends EventEmitter {
  readonly #native: NativeClient;
  readonly #reads = new Gate(maxReads, maxBytes);
  readonly #writes = new Gate(maxWrites, maxBytes);
  readonly #warnProcess = processWarnings();
  #calls = 0;
  #watchers = 0;
  #referenced = false;
  #refuses = false;
  #closed: Promise<void> | undefined;

  constructor(options: ClientOptions) {
    super();
    try {
      this.#native = new NativeClientClass(nativeOptions(options));
    } catch (error) {
      throw toError(error);
    }
    this.#followListeners();
  }

  /** The key's value; null if it is missing. */
  get(key: Bytes, options: TextOptions<GetOptions>): Promise<string | null>;
  get(key: Bytes, options?: GetOptions): Promise<Buffer | null>;
  async get(key: Bytes, options: GetOptions = {}): Promise<unknown> {
    checkOptions('get', options);
    return await this.#get(key, options, 0);
  }

  /** The key's value with its version; null if it is missing. */
  getEntry(key: Bytes, options: TextOptions<GetOptions>): Promise<Entry<string> | null>;
  getEntry(key: Bytes, options?: GetOptions): Promise<Entry | null>;
  async getEntry(key: Bytes, options: GetOptions = {}): Promise<unknown> {
    checkOptions('getEntry', options);
    return await this.#get(key, options, withVersion);
  }

  /** Stores a value. Writes of one key take effect in the order of the calls. */
  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<Version> {
    checkOptions('put', options);
    const { timeout, ttl, ifAbsent, ifVersion, idempotencyKey } = options;
    if (ifAbsent && ifVersion !== undefined) throw invalid('put takes ifAbsent or ifVersion, not both');
    const condition = ifAbsent ? null : ifVersion;
    return await this.#run(this.#writes, sizeOf('key', key) + sizeOf('value', value), options, (call) =>
      this.#native.put(key, value, timeout, call, ttl, condition, idempotencyKey));
  }

  /** Removes a key, if it exists. */
  async remove(key: Bytes, options: RemoveOptions = {}): Promise<void> {
    checkOptions('remove', options);
    const { timeout, idempotencyKey } = options;
    await this.#run(this.#writes, sizeOf('key', key), options, (call) =>
      this.#native.remove(key, timeout, call, idempotencyKey));
  }

  /**
   * Reads the key, calls `change` for the new value, and writes it if the key has not changed meanwhile; otherwise
   * starts again. If `change` returns undefined, nothing is written. Resolves to the resulting entry, or null if the
   * key is missing.
   */
  update(key: Bytes, change: (value: string | null) => Bytes | undefined,
         options: TextOptions<UpdateOptions>): Promise<Entry<string> | null>;
  update(key: Bytes, change: (value: Buffer | null) => Bytes | undefined,
         options?: UpdateOptions): Promise<Entry | null>;
  async update(key: Bytes, change: (value: never) => Bytes | undefined,
               options: UpdateOptions = {}): Promise<Entry<unknown> | null> {
    checkOptions('update', options);
    const { timeout, ttl, idempotencyKey, encoding } = options;
    const decode = (value: Bytes) => {
      const bytes = Buffer.from(value as string);
      return encoding === undefined ? bytes : bytes.toString(encoding);
    };
    let latest: Bytes | null = null;
    let failure: { error: unknown } | undefined;
    const step = (entry: Entry | null): Bytes | undefined => {
      latest = entry === null ? null : entry.value;
      try {
        const value = change((latest === null ? null : decode(latest)) as never);
        if (value !== undefined) {
          sizeOf('what `change` returned', value);
          latest = value;
        }
        return value;
      } catch (error) {
        failure = { error };
        return undefined;
      }
    };
    const version = await this.#run(this.#writes, sizeOf('key', key), options, (call) =>
      this.#native.update(key, step, timeout, call, ttl, idempotencyKey));
    if (failure !== undefined) throw failure.error;
    return version === null || latest === null ? null : { value: decode(latest), version };
  }

  /** Resolves once a node has answered or, with `allNodes`, every node. */
  async ready(options: { timeout?: number; allNodes?: boolean } = {}): Promise<this> {
    checkOptions('ready', options);
    try {
      await this.#native.ready(options.timeout, options.allNodes ?? false);
    } catch (error) {
      throw toError(error);
    }
    return this;
  }

  /** What the client knows about nodes and leaders. */
  cluster(): ClusterState {
    return this.#native.cluster();
  }

  stats(): Stats {
    return this.#native.stats();
  }

  /** Yields the `topology` events until the client closes. Keeps the process alive. */
  async *watch(options: { signal?: AbortSignal } = {}): AsyncGenerator<TopologyEvent, void, undefined> {
    checkOptions('watch', options);
    const { signal } = options;
    if (signal?.aborted) throw aborted(signal);
    const end = new AbortController();
    const stop = () => end.abort();
    this.once('close', stop);
    void this.#closed?.then(stop);
    const forget = signal && onAbort(signal, stop);
    this.#watchers += 1;
    this.#hold();
    try {
      for await (const [event] of on(this, 'topology', { signal: end.signal })) yield event as TopologyEvent;
    } catch (error) {
      if (signal?.aborted) throw aborted(signal);
      if (!end.signal.aborted) throw error;
    } finally {
      this.off('close', stop);
      forget?.();
      this.#watchers -= 1;
      this.#hold();
    }
  }

  /** Keeps the process alive even while no call is pending, so that listeners receive events. */
  ref(): this {
    this.#referenced = true;
    this.#hold();
    return this;
  }

  unref(): this {
    this.#referenced = false;
    this.#hold();
    return this;
  }

  /**
   * Rejects new calls, waits up to `grace` milliseconds (default 5000) for pending ones, and fails the rest with
   * `CLOSED`. May be called repeatedly; the grace period that expires first applies.
   */
  async close(options: { grace?: number } = {}): Promise<void> {
    checkOptions('close', options);
    this.#closed ??= this.#finish();
    const timer = setTimeout(() => {
      this.#refuses = true;
      void this.#native.close();
    }, Math.min(options.grace ?? 5000, 2 ** 31 - 1));  // the maximum of setTimeout
    try {
      await this.#closed;
    } finally {
      clearTimeout(timer);
    }
  }

  [asyncDispose](): Promise<void> {
    return this.close();
  }

  override removeAllListeners(...name: [name?: string | symbol]): this {
    super.removeAllListeners(...name);  // an explicit undefined would be treated as an event name
    if (name.length === 0) this.#followListeners();
    return this;
  }

  async #finish(): Promise<void> {
    await Promise.all([this.#reads.idle(), this.#writes.idle()]);
    await this.#native.close();
    process.nextTick(() => this.emit('close'));  // a listener that throws must not make `close` reject
  }

  #get(key: Bytes, options: GetOptions, form: number): Promise<unknown> {
    const { timeout, consistency, encoding } = options;
    return this.#run(this.#reads, sizeOf('key', key), options, (call) =>
      this.#native.get(key, timeout, call, encoding === undefined ? form : form + asText, consistency));
  }

  async #run<T>(gate: Gate, size: number, options: CallOptions, start: (call: number) => Promise<T>): Promise<T> {
    if (this.#closed !== undefined) throw closed();
    const { signal } = options;
    try {
      if (signal === undefined) return await gate.run(size, () => this.#start(0, start));
      return await this.#runUntilAborted(gate, size, signal, start);
    } catch (error) {
      throw toError(error, signal);
    }
  }

  #start<T>(call: number, start: (call: number) => Promise<T>): Promise<T> {
    return this.#refuses ? Promise.reject(closed()) : start(call);
  }

  async #runUntilAborted<T>(gate: Gate, size: number, signal: AbortSignal,
                            start: (call: number) => Promise<T>): Promise<T> {
    if (signal.aborted) throw aborted(signal);
    this.#calls = (this.#calls % 0xffff_ffff) + 1;
    const call = this.#calls;
    let forget = () => {};
    try {
      return await new Promise<T>((resolve, reject) => {
        let started = false;
        forget = onAbort(signal, () => (started ? this.#native.cancel(call) : reject(aborted(signal))));
        gate.run(size, () => {
          if (signal.aborted) return Promise.reject(aborted(signal));
          started = true;
          return this.#start(call, start);
        }).then(resolve, reject);
      });
    } finally {
      forget();
    }
  }

  #hold(): void {
    this.#native.hold(this.#referenced || this.#watchers > 0);
  }

  /**
   * Subscribes to native events only while they have listeners, because a subscription has overhead and prevents
   * garbage collection of the client. Warnings without a listener become process warnings.
   */
  #followListeners(): void {
    const events = ['topology', 'connection', 'warning'];
    this.#native.subscribe('warning', this.#warnProcess);
    super.on('newListener', (name: string) => {
      if (events.includes(name) && this.listenerCount(name) === 0)
        this.#native.subscribe(name, (event) => this.emit(name, event));
    });
    super.on('removeListener', (name: string) => {
      if (!events.includes(name) || this.listenerCount(name) > 0) return;
      if (name === 'warning') this.#native.subscribe(name, this.#warnProcess);
      else this.#native.unsubscribe(name);
    });
  }
}

function closed(): NorikvError {
  return new NorikvError(unsent('CLOSED', 'the client was closed'));
}
