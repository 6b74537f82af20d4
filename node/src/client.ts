import { EventEmitter } from 'node:events';
import { isUint8Array } from 'node:util/types';

import { copy } from './buffers';
import { Bulk } from './bulk';
import { Calls } from './calls';
import {
  checkCondition, checkIterable, checkNoCallback, checkOptions, checkTtl, copyKey, copySingleKey, isBytes,
} from './checks';
import type { AvailabilityEvent, ClientEvents, ClusterState, Member, MemberEvent, Stats, TopologyEvent } from './cluster';
import { Codec, type WithEncoding } from './codec';
import { findTotalShards } from './connect';
import { milliseconds } from './durations';
import { endingAtOnce, type Loop } from './ending';
import type { BulkResult } from './errors';
import { Events, hasUserListener } from './events';
import { type KeyNames, type KeySetEvent, listsOf, watchMany } from './key_set';
import { type KeyEvent, watchKey } from './key_watch';
import { withVersion } from './native';
import type {
  BufferOptions, Bytes, ClientOptions, CloseOptions, DefaultEncoding, Entry, GetOptions, InputOf, JsonOf,
  JsonOptions, KeyList, MemberListOptions, PutManyOptions, PutOptions, RawOptions, ReadyOptions, RemoveManyOptions,
  RemoveOptions, Source, TextOptions, UpdateOptions, UrlClientOptions, ValueOf, Version, WatchKeyOptions, WatchOptions,
} from './options';
import { get, getMany } from './reads';
import { Converted, connectArguments, constructorOptions } from './settings';
import { abortable } from './signals';
import { clearTimeout, longestTimer, setTimeout } from './timers';
import { traced } from './tracing';
import { update } from './update';
import { Vectors } from './vectors';

type Listener<Name extends keyof ClientEvents> = (...event: ClientEvents[Name]) => void;

// biome-ignore lint/correctness/noUnusedVariables: it must have the type parameter of the class
export interface Client<Default extends DefaultEncoding> {
  on<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  once<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  off<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  addListener<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  removeListener<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  prependListener<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
  prependOnceListener<Name extends keyof ClientEvents>(name: Name, listener: Listener<Name>): this;
}

/** The class behind the `Client` of public_client.ts, which has the types of its constructor and of `connect`. */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the interface only narrows methods of EventEmitter
export class Client<in out Default extends DefaultEncoding> extends EventEmitter {
  readonly vectors: Vectors;
  readonly #calls: Calls;
  readonly #codec: Codec;
  readonly #events: Events;
  #closed: Promise<void> | undefined;

  /** @internal */
  constructor(target: string | URL | WithEncoding<ClientOptions> | Converted, options?: WithEncoding<UrlClientOptions>) {
    super();
    const settings = constructorOptions(target, options);
    this.#calls = new Calls(settings);
    this.#codec = new Codec(settings.encoding ?? 'buffer');
    this.#events = new Events(this.#calls.native, this);
    this.vectors = new Vectors(this, this.#calls);
  }

  /** The number of shards that the client works with now; it changes when the server proves another. */
  get totalShards(): number {
    return this.#calls.native.totalShards();
  }

  static async connect(target: unknown, ...more: unknown[]): Promise<unknown> {
    const [settings, how] = connectArguments(target, more);
    // The program may change the prefix during the search.
    settings.keyPrefix &&= copy(settings.keyPrefix);
    // `pinShards` applies to the number that is found.
    const totalShards = await findTotalShards({ ...settings, pinShards: undefined }, how);
    return new Client(new Converted({ ...settings, totalShards }));
  }

  /**
   * The key's value; null if it is missing. A read does not wait for earlier writes to the same key. To read your own
   * write, await that write first.
   */
  get<T extends JsonOf<Default> = JsonOf<Default>>(
    key: Bytes, options?: BufferOptions<GetOptions>): Promise<ValueOf<Default, T> | null>;
  get(key: Bytes, options: RawOptions<GetOptions>): Promise<Buffer | null>;
  get(key: Bytes, options: TextOptions<GetOptions>): Promise<string | null>;
  get<T = unknown>(key: Bytes, options: JsonOptions<GetOptions>): Promise<T | null>;
  get(key: Bytes, options?: GetOptions): Promise<ValueOf<Default> | string | null>;
  async get(givenKey: Bytes, options: WithEncoding<GetOptions> = {}): Promise<unknown> {
    const key = copySingleKey(givenKey, 'getMany');
    checkOptions('get', options);
    return await traced(this, 'get', key, () => get(this.#calls, this.#codec, key, options, 0));
  }

  /** The key's value with its version; null if it is missing. */
  getEntry<T extends JsonOf<Default> = JsonOf<Default>>(
    key: Bytes, options?: BufferOptions<GetOptions>): Promise<Entry<ValueOf<Default, T>> | null>;
  getEntry(key: Bytes, options: RawOptions<GetOptions>): Promise<Entry | null>;
  getEntry(key: Bytes, options: TextOptions<GetOptions>): Promise<Entry<string> | null>;
  getEntry<T = unknown>(key: Bytes, options: JsonOptions<GetOptions>): Promise<Entry<T> | null>;
  getEntry(key: Bytes, options?: GetOptions): Promise<Entry<ValueOf<Default> | string> | null>;
  async getEntry(givenKey: Bytes, options: WithEncoding<GetOptions> = {}): Promise<unknown> {
    checkOptions('getEntry', options);
    const key = copyKey(givenKey);
    return await traced(this, 'getEntry', key, () => get(this.#calls, this.#codec, key, options, withVersion));
  }

  /** The values of the keys, in their order. Each is a `get` with its own timeout; the first failure rejects the call. */
  getMany<T extends JsonOf<Default> = JsonOf<Default>>(
    keys: KeyList, options?: BufferOptions<GetOptions>): Promise<(ValueOf<Default, T> | null)[]>;
  getMany(keys: KeyList, options: RawOptions<GetOptions>): Promise<(Buffer | null)[]>;
  getMany(keys: KeyList, options: TextOptions<GetOptions>): Promise<(string | null)[]>;
  getMany<T = unknown>(keys: KeyList, options: JsonOptions<GetOptions>): Promise<(T | null)[]>;
  getMany(keys: KeyList, options?: GetOptions): Promise<(ValueOf<Default> | string | null)[]>;
  async getMany(keys: KeyList, options: WithEncoding<GetOptions> = {}): Promise<unknown[]> {
    checkIterable('keys', keys);
    checkOptions('getMany', options);
    const list = Array.from(keys, copyKey);
    return await traced(this, 'getMany', undefined, () => getMany(this.#calls, this.#codec, list, options));
  }

  /** Stores a value. Writes of one key take effect in the order of the calls. */
  put(key: Bytes, value: unknown, options: JsonOptions<PutOptions>): Promise<Version>;
  put(key: Bytes, value: InputOf<Default>, options?: BufferOptions<PutOptions>): Promise<Version>;
  put(key: Bytes, value: Bytes, options: RawOptions<PutOptions>): Promise<Version>;
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<Version>;
  async put(givenKey: Bytes, value: unknown, options: WithEncoding<PutOptions> = {}): Promise<Version> {
    const key = copySingleKey(givenKey, 'putMany');
    checkOptions('put', options);
    checkTtl(options);
    checkCondition(options);
    const { ifAbsent, ifVersion, idempotencyKey, repeatable } = options;
    const ttl = milliseconds(options.ttl);
    const calls = this.#calls;
    const bytes = calls.hold(this.#codec.forCall(options).encode('value', value));
    // With `await`, a queued put would also keep `value`, which can be much larger than the bytes that the queue counts.
    return traced(this, 'put', key, () => calls.run(calls.writes, key, Buffer.byteLength(bytes), options, (timeout, id) =>
      calls.native.put(key, bytes, timeout, id, ttl, ifAbsent ? null : ifVersion, idempotencyKey, repeatable), key));
  }

  /** Removes a key, if it exists. */
  async remove(key: Bytes, options: RemoveOptions = {}): Promise<void> {
    const ownKey = copySingleKey(key, 'removeMany');
    checkOptions('remove', options);
    const { idempotencyKey, repeatable } = options;
    const calls = this.#calls;
    await traced(this, 'remove', ownKey, () => calls.run(calls.writes, ownKey, 0, options, (timeout, id) =>
      calls.native.remove(ownKey, timeout, id, idempotencyKey, repeatable), ownKey));
  }

  /**
   * Stores any number of entries. It encodes and copies an array, a Map or a Set during the call, and reads a generator
   * or a stream as it proceeds. Entries of one key keep their order. Unless all succeed, it rejects with a `BulkError`,
   * whose `result` lists those that failed or were not tried.
   */
  putMany(entries: Source<readonly [Bytes, unknown]>, options: JsonOptions<PutManyOptions>): Promise<BulkResult>;
  putMany(entries: Source<readonly [Bytes, InputOf<Default>]>, options?: BufferOptions<PutManyOptions>): Promise<BulkResult>;
  putMany(entries: Source<readonly [Bytes, Bytes]>, options: RawOptions<PutManyOptions>): Promise<BulkResult>;
  putMany(entries: Source<readonly [Bytes, Bytes]>, options?: PutManyOptions): Promise<BulkResult>;
  async putMany(entries: Source<unknown>, options: WithEncoding<PutManyOptions> = {}): Promise<BulkResult> {
    checkOptions('putMany', options);
    checkTtl(options);
    const bulk = new Bulk('putMany', entries, this.#codec.forCall(options), { ...options });
    return await traced(this, 'putMany', undefined, () => bulk.run(this.#calls));
  }

  /** Removes any number of keys, in the way of `putMany`. */
  async removeMany(keys: Source<Bytes>, options: RemoveManyOptions = {}): Promise<BulkResult> {
    checkOptions('removeMany', options);
    const bulk = new Bulk('removeMany', keys, this.#codec, { ...options });
    return await traced(this, 'removeMany', undefined, () => bulk.run(this.#calls));
  }

  /**
   * Reads the key, calls `change` for the new value, and writes it if the key has not changed meanwhile; otherwise
   * starts again, while its timeout leaves time for that. If `change` returns undefined, nothing is written. Resolves to
   * the resulting entry, or null if the key is missing. It fails instead of writing if the encoding can't decode the old
   * value without loss.
   *
   * With NoriKV 0.1.0 an update can be applied twice after a pause of the server. And two updates that store identical
   * bytes within about 5 ms, as plain counters can, both succeed, and one is lost. Let each value name its writer.
   */
  update(key: Bytes, change: (value: string | null) => Bytes | undefined,
         options: TextOptions<UpdateOptions>): Promise<Entry<string> | null>;
  update<T = unknown>(key: Bytes, change: (value: T | null) => T | undefined,
                      options: JsonOptions<UpdateOptions>): Promise<Entry<T> | null>;
  update<T extends JsonOf<Default> = JsonOf<Default>>(
    key: Bytes, change: (value: ValueOf<Default, T> | null) => InputOf<Default, T> | undefined,
    options?: BufferOptions<UpdateOptions>): Promise<Entry<ValueOf<Default, T>> | null>;
  update(key: Bytes, change: (value: Buffer | null) => Bytes | undefined,
         options: RawOptions<UpdateOptions>): Promise<Entry | null>;
  update(key: Bytes, change: (value: ValueOf<Default> | string | null) => Bytes | undefined,
         options?: UpdateOptions): Promise<Entry<ValueOf<Default> | string> | null>;
  async update(givenKey: Bytes, change: (value: never) => unknown,
               options: WithEncoding<UpdateOptions> = {}): Promise<Entry<unknown> | null> {
    checkOptions('update', options);
    checkTtl(options);
    const key = copyKey(givenKey);
    return await traced(this, 'update', key, () => update(this.#calls, this.#codec.forCall(options), key, change, options));
  }

  /** Resolves once a node has answered or, with `allNodes`, every node. */
  async ready(options: ReadyOptions = {}): Promise<this> {
    checkOptions('ready', options);
    const { timeout, allNodes = false, signal } = options;
    await abortable<void>(signal, (resolve, reject) => this.#calls.native.ready(milliseconds(timeout), allNodes, resolve, reject));
    return this;
  }

  /** The shard that holds a key, with `keyPrefix` and the current `totalShards`: an index of `cluster().leaders`. */
  shardOf(key: Bytes): number {
    return this.#calls.shardOf(copyKey(key));
  }

  /** What the client knows about nodes, members and leaders. */
  cluster(): ClusterState {
    return this.#calls.native.cluster();
  }

  stats(): Stats {
    return this.#calls.stats();
  }

  /** Yields the `topology` events from the first `next()` until the client closes. Keeps the process alive. */
  watch(options?: WatchOptions): AsyncGenerator<TopologyEvent, void, undefined>;
  watch(options: WatchOptions = {}, ...more: unknown[]): Loop<TopologyEvent> {
    checkNoCallback('watch', isBytes(options) ? 'watchKey(key)' : 'watch()', [options, ...more]);
    return this.#events.iterate('watch', options);
  }

  /**
   * Yields the key's current state, then each change of its bytes or existence, and the start and end of each outage,
   * until the client closes. It polls, so it can miss a value that is replaced within one interval. Keeps the process alive.
   * With the encoding `json`, a value that is not JSON gives the event `invalid`, and the loop goes on.
   * To end it earlier, use `break`, `signal` or the iterator's `return()`, or declare the iterator with `await using`.
   */
  watchKey<T extends JsonOf<Default> = JsonOf<Default>>(
    key: Bytes, options?: BufferOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<ValueOf<Default, T>>, void, undefined>;
  watchKey(key: Bytes, options: RawOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent, void, undefined>;
  watchKey(key: Bytes, options: TextOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<string>, void, undefined>;
  watchKey<T = unknown>(key: Bytes, options: JsonOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<T>, void, undefined>;
  watchKey(key: Bytes, options?: WatchKeyOptions): AsyncGenerator<KeyEvent<ValueOf<Default> | string>, void, undefined>;
  watchKey(key: Bytes, options: WithEncoding<WatchKeyOptions> = {}, ...more: unknown[]): Loop<KeyEvent<unknown>> {
    checkNoCallback('watchKey', 'watchKey(key)', [options, ...more]);
    // The iterator reports an invalid key, but it starts only at the first `next()`.
    const ownKey = isUint8Array(key) ? copy(key) : key;
    return endingAtOnce((ended) => watchKey(this.#events, this.#codec, ownKey, options, ended));
  }

  /**
   * Yields the state of all these keys once they have been read, and then after each change, until the client closes. A
   * slow loop gets the latest state. An outage gives one event with an `error`, and one without when it is over.
   * With an async iterable, the set follows its latest list, and the loop fails if that iterable throws. Otherwise as
   * `watchKey`.
   */
  watchMany<T extends JsonOf<Default> = JsonOf<Default>>(
    keys: KeyNames | AsyncIterable<KeyNames>,
    options?: BufferOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent<ValueOf<Default, T>>, void, undefined>;
  watchMany(keys: KeyNames | AsyncIterable<KeyNames>,
            options: RawOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent, void, undefined>;
  watchMany(keys: KeyNames | AsyncIterable<KeyNames>,
            options: TextOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent<string>, void, undefined>;
  watchMany<T = unknown>(keys: KeyNames | AsyncIterable<KeyNames>,
                         options: JsonOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent<T>, void, undefined>;
  watchMany(keys: KeyNames | AsyncIterable<KeyNames>,
            options?: WatchKeyOptions): AsyncGenerator<KeySetEvent<ValueOf<Default> | string>, void, undefined>;
  watchMany(keys: KeyNames | AsyncIterable<KeyNames>, options: WithEncoding<WatchKeyOptions> = {},
            ...more: unknown[]): Loop<KeySetEvent<unknown>> {
    checkNoCallback('watchMany', 'watchMany(keys)', [keys, options, ...more]);
    const lists = listsOf(keys);
    return endingAtOnce((ended) => watchMany(this.#events, this.#codec, lists, options, ended));
  }

  /**
   * Yields all members that have not left, sorted by id, as soon as they are known and then after each change. A slow loop
   * gets the latest list. It yields nothing after `close()`, and keeps the process alive until the client has closed.
   */
  memberList(options?: MemberListOptions): AsyncGenerator<Member[], void, undefined>;
  memberList(options: MemberListOptions = {}, ...more: unknown[]): Loop<Member[]> {
    checkNoCallback('memberList', 'memberList()', [options, ...more]);
    return endingAtOnce((ended) => this.#events.memberList(options, ended));
  }

  /** Yields whether any node answers, as soon as that is known and then after each change. Otherwise as `memberList`. */
  availability(options?: WatchOptions): AsyncGenerator<AvailabilityEvent, void, undefined>;
  availability(options: WatchOptions = {}, ...more: unknown[]): Loop<AvailabilityEvent> {
    checkNoCallback('availability', 'availability()', [options, ...more]);
    return endingAtOnce((ended) => this.#events.availability(options, ended));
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
   * Rejects new calls, waits up to `grace` (default 5 s) for pending ones, and fails the rest with
   * `CLOSED`. Whatever its `grace`, it waits for the shards that the server is opening for the client, which can take
   * up to 15 minutes. May be called repeatedly; the grace period that expires first applies.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    checkOptions('close', options);
    this.#events.beginClose();
    this.#closed ??= this.#calls.close().then(() => this.#events.close());
    const grace = Math.min(milliseconds(options.grace) ?? 5000, longestTimer);
    const timer = setTimeout(() => this.#calls.abandon(), grace);
    try {
      await this.#closed;
    } finally {
      clearTimeout(timer);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal The client restores its own listeners, so a loop that removes all listed events would otherwise not end. */
  override eventNames(): (string | symbol)[] {
    return super.eventNames().filter((name) => hasUserListener(this, name));
  }

  override removeAllListeners(...name: [name?: string | symbol]): this {
    super.removeAllListeners(...name);  // an explicit undefined would be treated as an event name
    // A proxy of the client cannot read private fields, so the other names must not need them.
    if (name.length === 0 || name[0] === 'newListener' || name[0] === 'removeListener') this.#events.followListeners();
    return this;
  }
}
