import { EventEmitter } from 'node:events';

import { Bulk } from './bulk';
import { Calls } from './calls';
import { checkIterable, checkKey, checkNoCallback, checkOptions, checkSingleKey, isBytes } from './checks';
import type { ClientEvents, ClusterState, MemberEvent, Stats, TopologyEvent } from './cluster';
import { encode, parse } from './codec';
import { findTotalShards } from './connect';
import { asyncDispose } from './dispose';
import { endingAtOnce, type Loop } from './ending';
import { type BulkResult, invalid, toError } from './errors';
import { Events } from './events';
import { type KeyEvent, watchKey } from './key_watch';
import { asText, withVersion } from './native';
import type {
  AnyEncoding, BufferOptions, Bytes, ClientOptions, CloseOptions, ConnectOptions, Entry, GetOptions, JsonOptions,
  KeyList, PutManyOptions, PutOptions, ReadyOptions, RemoveManyOptions, RemoveOptions, Source, TextOptions,
  UpdateOptions, UrlClientOptions, Version, WatchKeyOptions, WatchOptions,
} from './options';
import { connectOptions, constructorOptions } from './settings';
import { clearTimeout, longestTimer, setTimeout } from './timers';
import { type TracedCall, traced } from './tracing';
import { update } from './update';
import { Vectors } from './vectors';

/** The message of the tracing channel `norikv:call`; the same object in all events of a call. */
export interface CallTrace extends TracedCall {
  client: Client;
}

type Listener<Name extends keyof ClientEvents> = (...event: ClientEvents[Name]) => void;

export interface Client {
  on<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  once<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  off<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  addListener<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  removeListener<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  prependListener<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  prependOnceListener<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
}

/**
 * A client of one cluster. It connects automatically, and keeps the process alive only while calls are pending. It
 * accepts any number of calls: a limited number are in flight, and the rest are queued, up to
 * `maxQueuedCalls` and `maxQueuedBytes` if these are set.
 */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the interface only narrows methods of EventEmitter
export class Client extends EventEmitter {
  readonly vectors: Vectors;
  readonly #calls: Calls;
  readonly #events: Events;
  #closed: Promise<void> | undefined;

  /** `url`: such as `norikv://a:7447,b?timeout=2s`. Such a client finds the number of shards, and combines its writes. */
  constructor(url: string | URL, options?: UrlClientOptions);
  constructor(options: ClientOptions);
  constructor(target: string | URL | ClientOptions, options?: UrlClientOptions) {
    super();
    this.#calls = new Calls(constructorOptions(target, options));
    this.#events = new Events(this.#calls.native, this);
    this.vectors = new Vectors(this, this.#calls);
  }

  /** The number of shards that the client works with now; it changes when the server proves another. */
  get totalShards(): number {
    return this.#calls.native.totalShards();
  }

  /**
   * Finds the server's number of shards, and creates a client with it in place of `totalShards`. This takes seconds,
   * and makes NoriKV 0.1.0 create a few shards, each with 256 MiB of disk space.
   */
  static async connect(options: ClientOptions, how: ConnectOptions = {}): Promise<Client> {
    const native = connectOptions(options);
    checkOptions('connect', how);
    return new Client({ ...options, totalShards: await findTotalShards(native, how) });
  }

  /** The key's value; null if it is missing. */
  get(key: Bytes, options?: BufferOptions<GetOptions>): Promise<Buffer | null>;
  get(key: Bytes, options: TextOptions<GetOptions>): Promise<string | null>;
  get<T = unknown>(key: Bytes, options: JsonOptions<GetOptions>): Promise<T | null>;
  get(key: Bytes, options?: GetOptions): Promise<Buffer | string | null>;
  async get(key: Bytes, options: AnyEncoding<GetOptions> = {}): Promise<unknown> {
    checkSingleKey(key, 'getMany');
    checkOptions('get', options);
    return await traced(this, 'get', key, () => this.#get(key, options, 0));
  }

  /** The key's value with its version; null if it is missing. */
  getEntry(key: Bytes, options?: BufferOptions<GetOptions>): Promise<Entry | null>;
  getEntry(key: Bytes, options: TextOptions<GetOptions>): Promise<Entry<string> | null>;
  getEntry<T = unknown>(key: Bytes, options: JsonOptions<GetOptions>): Promise<Entry<T> | null>;
  getEntry(key: Bytes, options?: GetOptions): Promise<Entry<Buffer | string> | null>;
  async getEntry(key: Bytes, options: AnyEncoding<GetOptions> = {}): Promise<unknown> {
    checkOptions('getEntry', options);
    checkKey(key);
    return await traced(this, 'getEntry', key, () => this.#get(key, options, withVersion));
  }

  /** The values of the keys, in their order. Each is a `get` with its own timeout; the first failure rejects the call. */
  getMany(keys: KeyList, options?: BufferOptions<GetOptions>): Promise<(Buffer | null)[]>;
  getMany(keys: KeyList, options: TextOptions<GetOptions>): Promise<(string | null)[]>;
  getMany<T = unknown>(keys: KeyList, options: JsonOptions<GetOptions>): Promise<(T | null)[]>;
  getMany(keys: KeyList, options?: GetOptions): Promise<(Buffer | string | null)[]>;
  async getMany(keys: KeyList, options: AnyEncoding<GetOptions> = {}): Promise<unknown[]> {
    checkIterable('keys', keys);
    checkOptions('getMany', options);
    const list = Array.from(keys, checkKey);
    return await traced(this, 'getMany', undefined, () => Promise.all(list.map((key) => this.#get(key, options, 0))));
  }

  /** Stores a value. Writes of one key take effect in the order of the calls. */
  put(key: Bytes, value: unknown, options: JsonOptions<PutOptions>): Promise<Version>;
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<Version>;
  async put(key: Bytes, value: unknown, options: PutOptions = {}): Promise<Version> {
    checkSingleKey(key, 'putMany');
    checkOptions('put', options);
    const { ttl, ifAbsent, ifVersion, idempotencyKey, repeatable } = options;
    if (ifAbsent && ifVersion !== undefined) throw invalid('put takes ifAbsent or ifVersion, not both');
    const bytes = encode('value', value, options.encoding);
    const calls = this.#calls;
    return await traced(this, 'put', key, () => calls.run(calls.writes, key, Buffer.byteLength(bytes), options, (timeout, id) =>
      calls.native.put(key, bytes, timeout, id, ttl, ifAbsent ? null : ifVersion, idempotencyKey, repeatable), key));
  }

  /** Removes a key, if it exists. */
  async remove(key: Bytes, options: RemoveOptions = {}): Promise<void> {
    checkSingleKey(key, 'removeMany');
    checkOptions('remove', options);
    const { idempotencyKey, repeatable } = options;
    const calls = this.#calls;
    await traced(this, 'remove', key, () => calls.run(calls.writes, key, 0, options, (timeout, id) =>
      calls.native.remove(key, timeout, id, idempotencyKey, repeatable), key));
  }

  /**
   * Stores any number of entries, taking them from the source as it proceeds. Those of one key keep their order. Unless
   * all succeed, it rejects with a `BulkError`, whose `result` lists those that failed or were not tried.
   */
  putMany(entries: Source<readonly [Bytes, unknown]>, options: JsonOptions<PutManyOptions>): Promise<BulkResult>;
  putMany(entries: Source<readonly [Bytes, Bytes]>, options?: PutManyOptions): Promise<BulkResult>;
  async putMany(entries: Source<unknown>, options: PutManyOptions = {}): Promise<BulkResult> {
    checkOptions('putMany', options);
    const bulk = new Bulk('putMany', entries, { ...options });
    return await traced(this, 'putMany', undefined, () => bulk.run(this.#calls));
  }

  /** Removes any number of keys, in the way of `putMany`. */
  async removeMany(keys: Source<Bytes>, options: RemoveManyOptions = {}): Promise<BulkResult> {
    checkOptions('removeMany', options);
    const bulk = new Bulk('removeMany', keys, { ...options });
    return await traced(this, 'removeMany', undefined, () => bulk.run(this.#calls));
  }

  /**
   * Reads the key, calls `change` for the new value, and writes it if the key has not changed meanwhile; otherwise
   * starts again. If `change` returns undefined, nothing is written. Resolves to the resulting entry, or null if the
   * key is missing.
   *
   * With NoriKV 0.1.0 an update can be applied twice after a pause of the server. And a new client can't tell its own
   * bytes from the same bytes of another program, so short programs that run at the same time lose up to two thirds of
   * a plain counter's increments. Let each value name its writer.
   */
  update(key: Bytes, change: (value: string | null) => Bytes | undefined,
         options: TextOptions<UpdateOptions>): Promise<Entry<string> | null>;
  update<T = unknown>(key: Bytes, change: (value: T | null) => T | undefined,
                      options: JsonOptions<UpdateOptions>): Promise<Entry<T> | null>;
  update(key: Bytes, change: (value: Buffer | null) => Bytes | undefined,
         options?: BufferOptions<UpdateOptions>): Promise<Entry | null>;
  update(key: Bytes, change: (value: Buffer | string | null) => Bytes | undefined,
         options?: UpdateOptions): Promise<Entry<Buffer | string> | null>;
  async update(key: Bytes, change: (value: never) => unknown,
               options: AnyEncoding<UpdateOptions> = {}): Promise<Entry<unknown> | null> {
    checkOptions('update', options);
    checkKey(key);
    return await traced(this, 'update', key, () => update(this.#calls, key, change, options));
  }

  /** Resolves once a node has answered or, with `allNodes`, every node. */
  async ready(options: ReadyOptions = {}): Promise<this> {
    checkOptions('ready', options);
    try {
      await this.#calls.native.ready(options.timeout, options.allNodes ?? false);
    } catch (error) {
      throw toError(error);
    }
    return this;
  }

  /** The shard that holds a key, with `keyPrefix` and the current `totalShards`: an index of `cluster().leaders`. */
  shardOf(key: Bytes): number {
    return this.#calls.shardOf(checkKey(key));
  }

  /** What the client knows about nodes, members and leaders. */
  cluster(): ClusterState {
    return this.#calls.native.cluster();
  }

  stats(): Stats {
    return this.#calls.stats();
  }

  /** Yields the `topology` events until the client closes. Keeps the process alive. */
  watch(options?: WatchOptions): AsyncGenerator<TopologyEvent, void, undefined>;
  watch(options: WatchOptions = {}, ...more: unknown[]): Loop<TopologyEvent> {
    checkNoCallback('watch', isBytes(options) ? 'watchKey(key)' : 'watch()', [options, ...more]);
    return this.#events.iterate('watch', options);
  }

  /**
   * Yields the key's current state, then each change of its bytes or existence, and the start and end of each outage,
   * until the client closes. It polls, so it can miss a value that is replaced within one interval. Keeps the process alive.
   * With the encoding `json`, a value that is not JSON gives the event `invalid`, and the loop goes on.
   */
  watchKey(key: Bytes, options?: BufferOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent, void, undefined>;
  watchKey(key: Bytes, options: TextOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<string>, void, undefined>;
  watchKey<T = unknown>(key: Bytes, options: JsonOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<T>, void, undefined>;
  watchKey(key: Bytes, options?: WatchKeyOptions): AsyncGenerator<KeyEvent<Buffer | string>, void, undefined>;
  watchKey(key: Bytes, options: AnyEncoding<WatchKeyOptions> = {}, ...more: unknown[]): Loop<KeyEvent<unknown>> {
    checkNoCallback('watchKey', 'watchKey(key)', [options, ...more]);
    return endingAtOnce((ended) => watchKey(this.#events, key, options, ended));
  }

  /** Yields the known members, then the `member` events until the client closes. Keeps the process alive. */
  members(options?: WatchOptions): AsyncGenerator<MemberEvent, void, undefined>;
  members(options: WatchOptions = {}, ...more: unknown[]): Loop<MemberEvent> {
    checkNoCallback('members', 'members()', [options, ...more]);
    return this.#events.iterate('members', options);
  }

  /** Keeps the process alive even while no call is pending, so that listeners receive events. */
  ref(): this {
    this.#events.referenced = true;
    return this;
  }

  unref(): this {
    this.#events.referenced = false;
    return this;
  }

  /**
   * Rejects new calls, waits up to `grace` milliseconds (default 5000) for pending ones, and fails the rest with
   * `CLOSED`. May be called repeatedly; the grace period that expires first applies.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    checkOptions('close', options);
    this.#closed ??= this.#calls.close().then(() => this.#events.close());
    const grace = Math.min(options.grace ?? 5000, longestTimer);
    const timer = setTimeout(() => this.#calls.abandon(), grace);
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
    if (name.length === 0) this.#events.followListeners();
    return this;
  }

  #get(key: Bytes, options: AnyEncoding<GetOptions>, form: number): Promise<unknown> {
    const { consistency, encoding } = options;
    const calls = this.#calls;
    const found = calls.run(calls.reads, key, 0, options, (timeout, id) =>
      calls.native.get(key, timeout, id, encoding === undefined ? form : form + asText, consistency), key);
    return encoding === 'json' ? parsed(key, found as Promise<string | Entry<string> | null>) : found;
  }
}

async function parsed(key: Bytes, pending: Promise<string | Entry<string> | null>): Promise<unknown> {
  const found = await pending;
  if (found === null) return null;
  return typeof found === 'string' ? parse(key, found) : { ...found, value: parse(key, found.value) };
}
