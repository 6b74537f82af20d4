// What the types allow; written by record_types.cjs. Compiled, but never run.
import type { EventEmitter } from 'node:events';
import * as norikv from 'norikv';
import * as testing from 'norikv/testing';

type AbortError = norikv.AbortError;
(error: NativeError, options?: { cause?: unknown; }): NorikvError => new norikv.AbortError(error, options);
(self: AbortError): string => self.name;
(self: AbortError): unknown => self.cause;
(self: AbortError): ErrorCode => self.code;
(self: AbortError): ErrorReason | null => self.reason;
(self: AbortError): boolean => self.maybeApplied;
(self: AbortError): NativeError['advice'] => self.advice;
(self: AbortError): string | null => self.node;
(self: AbortError): number | null => self.shard;
(self: AbortError): Attempt[] => self.attempts;
(self: AbortError): Bytes | undefined => self.key;

type AnyEncoding<Options> = Options | JsonOptions<Options>;
<Options,>(value: AnyEncoding<Options>): norikv.AnyEncoding<Options> => value;

interface Attempt { node: string; code: ErrorCode; detail: string; duration: number; }
(value: Attempt): norikv.Attempt => value;
(key: keyof Attempt): keyof norikv.Attempt => key;

interface AvailabilityEvent { state: 'available' | 'unavailable' | 'unknown' | norikv.AvailabilityEvent['state']; reason: string; }
(value: AvailabilityEvent): norikv.AvailabilityEvent => value;
(key: keyof AvailabilityEvent): keyof norikv.AvailabilityEvent => key;

interface Backoff { base?: Duration | undefined; cap?: Duration | undefined; }
(value: Backoff): norikv.Backoff => value;
(key: keyof Backoff): keyof norikv.Backoff => key;

type BufferOptions<Options> = Options & { encoding?: undefined; };
<Options,>(value: BufferOptions<Options>): norikv.BufferOptions<Options> => value;

type BulkError = norikv.BulkError;
(method: string, result: BulkResult, stopped: NorikvError | null): BulkError => new norikv.BulkError(method, result, stopped);
(self: BulkError): BulkResult => self.result;
(self: BulkError): string => self.name;
(self: BulkError): unknown => self.cause;
(self: BulkError): boolean => self.stopped;
(self: BulkError): ErrorCode => self.code;
(self: BulkError): ErrorReason | null => self.reason;
(self: BulkError): boolean => self.maybeApplied;
(self: BulkError): NativeError['advice'] => self.advice;
(self: BulkError): string | null => self.node;
(self: BulkError): number | null => self.shard;
(self: BulkError): Attempt[] => self.attempts;
(self: BulkError): Bytes | undefined => self.key;

interface BulkProgress { succeeded: number; failed: number; }
(value: BulkProgress): norikv.BulkProgress => value;
(key: keyof BulkProgress): keyof norikv.BulkProgress => key;

interface BulkResult { succeeded: number; failed: { index: number; key: Bytes; error: NorikvError; }[]; notTried: { index: number; key: Bytes; }[]; taken: number; }
(value: BulkResult): norikv.BulkResult => value;
(key: keyof BulkResult): keyof norikv.BulkResult => key;

type Bytes = string | Uint8Array;
(value: Bytes): norikv.Bytes => value;

interface CallOptions { timeout?: Duration | undefined; signal?: AbortSignal | undefined; }
(value: CallOptions): norikv.CallOptions => value;
(key: keyof CallOptions): keyof norikv.CallOptions => key;

interface CallTrace extends TracedCall { client: Client; }
(value: CallTrace): norikv.CallTrace => value;
(key: keyof CallTrace): keyof norikv.CallTrace => key;

type Client<Default extends DefaultEncoding = 'buffer'> = norikv.Client<Default>;
<Default extends DefaultEncoding,>(url: string | URL, options: EncodedOptions<UrlClientOptions, Default>): Client<Default> => new norikv.Client<Default>(url, options);
<Default extends DefaultEncoding,>(options: EncodedOptions<ClientOptions, Default>): Client<Default> => new norikv.Client<Default>(options);
(url: string | URL, options?: BufferOptions<UrlClientOptions>): Client => new norikv.Client(url, options);
(options: BufferOptions<ClientOptions>): Client => new norikv.Client(options);
(): Client => norikv.Client.prototype;
<Default extends DefaultEncoding,>(options: EncodedOptions<ClientOptions, Default>, how?: ConnectOptions): Promise<Client<Default>> => norikv.Client.connect<Default>(options, how);
<Default extends DefaultEncoding,>(url: string | URL, options: EncodedOptions<UrlClientOptions, Default>, how?: ConnectOptions): Promise<Client<Default>> => norikv.Client.connect<Default>(url, options, how);
(url: string | URL, options?: BufferOptions<UrlClientOptions>, how?: ConnectOptions): Promise<Client> => norikv.Client.connect(url, options, how);
(options: BufferOptions<ClientOptions>, how?: ConnectOptions): Promise<Client> => norikv.Client.connect(options, how);
<Default extends DefaultEncoding, Name extends keyof ClientEvents,>(self: Client<Default>, name: Name, listener: Listener<Name>): Client<Default> => self.on<Name>(name, listener);
<Default extends DefaultEncoding, Name extends keyof ClientEvents,>(self: Client<Default>, name: Name, listener: Listener<Name>): Client<Default> => self.once<Name>(name, listener);
<Default extends DefaultEncoding, Name extends keyof ClientEvents,>(self: Client<Default>, name: Name, listener: Listener<Name>): Client<Default> => self.off<Name>(name, listener);
<Default extends DefaultEncoding, Name extends keyof ClientEvents,>(self: Client<Default>, name: Name, listener: Listener<Name>): Client<Default> => self.addListener<Name>(name, listener);
<Default extends DefaultEncoding, Name extends keyof ClientEvents,>(self: Client<Default>, name: Name, listener: Listener<Name>): Client<Default> => self.removeListener<Name>(name, listener);
<Default extends DefaultEncoding, Name extends keyof ClientEvents,>(self: Client<Default>, name: Name, listener: Listener<Name>): Client<Default> => self.prependListener<Name>(name, listener);
<Default extends DefaultEncoding, Name extends keyof ClientEvents,>(self: Client<Default>, name: Name, listener: Listener<Name>): Client<Default> => self.prependOnceListener<Name>(name, listener);
<Default extends DefaultEncoding,>(self: Client<Default>): Vectors => self.vectors;
<Default extends DefaultEncoding,>(self: Client<Default>): number => self.totalShards;
<Default extends DefaultEncoding, T extends JsonOf<Default>,>(self: Client<Default>, key: Bytes, options?: BufferOptions<GetOptions>): Promise<ValueOf<Default, T> | null> => self.get<T>(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options: RawOptions<GetOptions>): Promise<Buffer | null> => self.get(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options: TextOptions<GetOptions>): Promise<string | null> => self.get(key, options);
<Default extends DefaultEncoding, T,>(self: Client<Default>, key: Bytes, options: JsonOptions<GetOptions>): Promise<T | null> => self.get<T>(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options?: GetOptions): Promise<ValueOf<Default> | string | null> => self.get(key, options);
<Default extends DefaultEncoding, T extends JsonOf<Default>,>(self: Client<Default>, key: Bytes, options?: BufferOptions<GetOptions>): Promise<Entry<ValueOf<Default, T>> | null> => self.getEntry<T>(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options: RawOptions<GetOptions>): Promise<Entry | null> => self.getEntry(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options: TextOptions<GetOptions>): Promise<Entry<string> | null> => self.getEntry(key, options);
<Default extends DefaultEncoding, T,>(self: Client<Default>, key: Bytes, options: JsonOptions<GetOptions>): Promise<Entry<T> | null> => self.getEntry<T>(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options?: GetOptions): Promise<Entry<ValueOf<Default> | string> | null> => self.getEntry(key, options);
<Default extends DefaultEncoding, T extends JsonOf<Default>,>(self: Client<Default>, keys: KeyList, options?: BufferOptions<GetOptions>): Promise<(ValueOf<Default, T> | null)[]> => self.getMany<T>(keys, options);
<Default extends DefaultEncoding,>(self: Client<Default>, keys: KeyList, options: RawOptions<GetOptions>): Promise<(Buffer | null)[]> => self.getMany(keys, options);
<Default extends DefaultEncoding,>(self: Client<Default>, keys: KeyList, options: TextOptions<GetOptions>): Promise<(string | null)[]> => self.getMany(keys, options);
<Default extends DefaultEncoding, T,>(self: Client<Default>, keys: KeyList, options: JsonOptions<GetOptions>): Promise<(T | null)[]> => self.getMany<T>(keys, options);
<Default extends DefaultEncoding,>(self: Client<Default>, keys: KeyList, options?: GetOptions): Promise<(ValueOf<Default> | string | null)[]> => self.getMany(keys, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, value: unknown, options: JsonOptions<PutOptions>): Promise<Version> => self.put(key, value, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, value: InputOf<Default>, options?: BufferOptions<PutOptions>): Promise<Version> => self.put(key, value, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, value: Bytes, options: RawOptions<PutOptions>): Promise<Version> => self.put(key, value, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, value: Bytes, options?: PutOptions): Promise<Version> => self.put(key, value, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options?: RemoveOptions): Promise<void> => self.remove(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, entries: Source<readonly [ Bytes, unknown ]>, options: JsonOptions<PutManyOptions>): Promise<BulkResult> => self.putMany(entries, options);
<Default extends DefaultEncoding,>(self: Client<Default>, entries: Source<readonly [ Bytes, InputOf<Default> ]>, options?: BufferOptions<PutManyOptions>): Promise<BulkResult> => self.putMany(entries, options);
<Default extends DefaultEncoding,>(self: Client<Default>, entries: Source<readonly [ Bytes, Bytes ]>, options: RawOptions<PutManyOptions>): Promise<BulkResult> => self.putMany(entries, options);
<Default extends DefaultEncoding,>(self: Client<Default>, entries: Source<readonly [ Bytes, Bytes ]>, options?: PutManyOptions): Promise<BulkResult> => self.putMany(entries, options);
<Default extends DefaultEncoding,>(self: Client<Default>, keys: Source<Bytes>, options?: RemoveManyOptions): Promise<BulkResult> => self.removeMany(keys, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, change: (value: string | null) => Bytes | undefined, options: TextOptions<UpdateOptions>): Promise<Entry<string> | null> => self.update(key, change, options);
<Default extends DefaultEncoding, T,>(self: Client<Default>, key: Bytes, change: (value: T | null) => T | undefined, options: JsonOptions<UpdateOptions>): Promise<Entry<T> | null> => self.update<T>(key, change, options);
<Default extends DefaultEncoding, T extends JsonOf<Default>,>(self: Client<Default>, key: Bytes, change: (value: ValueOf<Default, T> | null) => InputOf<Default, T> | undefined, options?: BufferOptions<UpdateOptions>): Promise<Entry<ValueOf<Default, T>> | null> => self.update<T>(key, change, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, change: (value: Buffer | null) => Bytes | undefined, options: RawOptions<UpdateOptions>): Promise<Entry | null> => self.update(key, change, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, change: (value: ValueOf<Default> | string | null) => Bytes | undefined, options?: UpdateOptions): Promise<Entry<ValueOf<Default> | string> | null> => self.update(key, change, options);
<Default extends DefaultEncoding,>(self: Client<Default>, options?: ReadyOptions): Promise<Client<Default>> => self.ready(options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes): number => self.shardOf(key);
<Default extends DefaultEncoding,>(self: Client<Default>): ClusterState => self.cluster();
<Default extends DefaultEncoding,>(self: Client<Default>): Stats => self.stats();
<Default extends DefaultEncoding,>(self: Client<Default>, options?: WatchOptions): AsyncGenerator<TopologyEvent, void, undefined> => self.watch(options);
<Default extends DefaultEncoding, T extends JsonOf<Default>,>(self: Client<Default>, key: Bytes, options?: BufferOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<ValueOf<Default, T>>, void, undefined> => self.watchKey<T>(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options: RawOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent, void, undefined> => self.watchKey(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options: TextOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<string>, void, undefined> => self.watchKey(key, options);
<Default extends DefaultEncoding, T,>(self: Client<Default>, key: Bytes, options: JsonOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<T>, void, undefined> => self.watchKey<T>(key, options);
<Default extends DefaultEncoding,>(self: Client<Default>, key: Bytes, options?: WatchKeyOptions): AsyncGenerator<KeyEvent<ValueOf<Default> | string>, void, undefined> => self.watchKey(key, options);
<Default extends DefaultEncoding, T extends JsonOf<Default>,>(self: Client<Default>, keys: KeyNames | AsyncIterable<KeyNames>, options?: BufferOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent<ValueOf<Default, T>>, void, undefined> => self.watchMany<T>(keys, options);
<Default extends DefaultEncoding,>(self: Client<Default>, keys: KeyNames | AsyncIterable<KeyNames>, options: RawOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent, void, undefined> => self.watchMany(keys, options);
<Default extends DefaultEncoding,>(self: Client<Default>, keys: KeyNames | AsyncIterable<KeyNames>, options: TextOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent<string>, void, undefined> => self.watchMany(keys, options);
<Default extends DefaultEncoding, T,>(self: Client<Default>, keys: KeyNames | AsyncIterable<KeyNames>, options: JsonOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent<T>, void, undefined> => self.watchMany<T>(keys, options);
<Default extends DefaultEncoding,>(self: Client<Default>, keys: KeyNames | AsyncIterable<KeyNames>, options?: WatchKeyOptions): AsyncGenerator<KeySetEvent<ValueOf<Default> | string>, void, undefined> => self.watchMany(keys, options);
<Default extends DefaultEncoding,>(self: Client<Default>, options?: MemberListOptions): AsyncGenerator<Member[], void, undefined> => self.memberList(options);
<Default extends DefaultEncoding,>(self: Client<Default>, options?: WatchOptions): AsyncGenerator<AvailabilityEvent, void, undefined> => self.availability(options);
<Default extends DefaultEncoding,>(self: Client<Default>, options?: WatchOptions): AsyncGenerator<MemberEvent, void, undefined> => self.members(options);
<Default extends DefaultEncoding,>(self: Client<Default>): Client<Default> => self.ref();
<Default extends DefaultEncoding,>(self: Client<Default>): Client<Default> => self.unref();
<Default extends DefaultEncoding,>(self: Client<Default>, options?: CloseOptions): Promise<void> => self.close(options);
<Default extends DefaultEncoding,>(self: Client<Default>, ...name: [ name?: string | symbol ]): Client<Default> => self.removeAllListeners(...name);
<Default extends DefaultEncoding,>(self: Client<Default>): Promise<void> => self[Symbol.asyncDispose]();
declare namespace overriding { type Default = 'buffer'; class Subclass extends norikv.Client { get<T extends JsonOf<Default> = JsonOf<Default>>(key: Bytes, options?: BufferOptions<GetOptions>): Promise<ValueOf<Default, T> | null>; get(key: Bytes, options: RawOptions<GetOptions>): Promise<Buffer | null>; get(key: Bytes, options: TextOptions<GetOptions>): Promise<string | null>; get<T = unknown>(key: Bytes, options: JsonOptions<GetOptions>): Promise<T | null>; get(key: Bytes, options?: GetOptions): Promise<ValueOf<Default> | string | null>; getEntry<T extends JsonOf<Default> = JsonOf<Default>>(key: Bytes, options?: BufferOptions<GetOptions>): Promise<Entry<ValueOf<Default, T>> | null>; getEntry(key: Bytes, options: RawOptions<GetOptions>): Promise<Entry | null>; getEntry(key: Bytes, options: TextOptions<GetOptions>): Promise<Entry<string> | null>; getEntry<T = unknown>(key: Bytes, options: JsonOptions<GetOptions>): Promise<Entry<T> | null>; getEntry(key: Bytes, options?: GetOptions): Promise<Entry<ValueOf<Default> | string> | null>; getMany<T extends JsonOf<Default> = JsonOf<Default>>(keys: KeyList, options?: BufferOptions<GetOptions>): Promise<(ValueOf<Default, T> | null)[]>; getMany(keys: KeyList, options: RawOptions<GetOptions>): Promise<(Buffer | null)[]>; getMany(keys: KeyList, options: TextOptions<GetOptions>): Promise<(string | null)[]>; getMany<T = unknown>(keys: KeyList, options: JsonOptions<GetOptions>): Promise<(T | null)[]>; getMany(keys: KeyList, options?: GetOptions): Promise<(ValueOf<Default> | string | null)[]>; put(key: Bytes, value: unknown, options: JsonOptions<PutOptions>): Promise<Version>; put(key: Bytes, value: InputOf<Default>, options?: BufferOptions<PutOptions>): Promise<Version>; put(key: Bytes, value: Bytes, options: RawOptions<PutOptions>): Promise<Version>; put(key: Bytes, value: Bytes, options?: PutOptions): Promise<Version>; remove(key: Bytes, options?: RemoveOptions): Promise<void>; putMany(entries: Source<readonly [ Bytes, unknown ]>, options: JsonOptions<PutManyOptions>): Promise<BulkResult>; putMany(entries: Source<readonly [ Bytes, InputOf<Default> ]>, options?: BufferOptions<PutManyOptions>): Promise<BulkResult>; putMany(entries: Source<readonly [ Bytes, Bytes ]>, options: RawOptions<PutManyOptions>): Promise<BulkResult>; putMany(entries: Source<readonly [ Bytes, Bytes ]>, options?: PutManyOptions): Promise<BulkResult>; removeMany(keys: Source<Bytes>, options?: RemoveManyOptions): Promise<BulkResult>; update(key: Bytes, change: (value: string | null) => Bytes | undefined, options: TextOptions<UpdateOptions>): Promise<Entry<string> | null>; update<T = unknown>(key: Bytes, change: (value: T | null) => T | undefined, options: JsonOptions<UpdateOptions>): Promise<Entry<T> | null>; update<T extends JsonOf<Default> = JsonOf<Default>>(key: Bytes, change: (value: ValueOf<Default, T> | null) => InputOf<Default, T> | undefined, options?: BufferOptions<UpdateOptions>): Promise<Entry<ValueOf<Default, T>> | null>; update(key: Bytes, change: (value: Buffer | null) => Bytes | undefined, options: RawOptions<UpdateOptions>): Promise<Entry | null>; update(key: Bytes, change: (value: ValueOf<Default> | string | null) => Bytes | undefined, options?: UpdateOptions): Promise<Entry<ValueOf<Default> | string> | null>; ready(options?: ReadyOptions): Promise<this>; shardOf(key: Bytes): number; cluster(): ClusterState; stats(): Stats; watch(options?: WatchOptions): AsyncGenerator<TopologyEvent, void, undefined>; watchKey<T extends JsonOf<Default> = JsonOf<Default>>(key: Bytes, options?: BufferOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<ValueOf<Default, T>>, void, undefined>; watchKey(key: Bytes, options: RawOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent, void, undefined>; watchKey(key: Bytes, options: TextOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<string>, void, undefined>; watchKey<T = unknown>(key: Bytes, options: JsonOptions<WatchKeyOptions>): AsyncGenerator<KeyEvent<T>, void, undefined>; watchKey(key: Bytes, options?: WatchKeyOptions): AsyncGenerator<KeyEvent<ValueOf<Default> | string>, void, undefined>; watchMany<T extends JsonOf<Default> = JsonOf<Default>>(keys: KeyNames | AsyncIterable<KeyNames>, options?: BufferOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent<ValueOf<Default, T>>, void, undefined>; watchMany(keys: KeyNames | AsyncIterable<KeyNames>, options: RawOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent, void, undefined>; watchMany(keys: KeyNames | AsyncIterable<KeyNames>, options: TextOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent<string>, void, undefined>; watchMany<T = unknown>(keys: KeyNames | AsyncIterable<KeyNames>, options: JsonOptions<WatchKeyOptions>): AsyncGenerator<KeySetEvent<T>, void, undefined>; watchMany(keys: KeyNames | AsyncIterable<KeyNames>, options?: WatchKeyOptions): AsyncGenerator<KeySetEvent<ValueOf<Default> | string>, void, undefined>; memberList(options?: MemberListOptions): AsyncGenerator<Member[], void, undefined>; availability(options?: WatchOptions): AsyncGenerator<AvailabilityEvent, void, undefined>; members(options?: WatchOptions): AsyncGenerator<MemberEvent, void, undefined>; ref(): this; unref(): this; close(options?: CloseOptions): Promise<void>; removeAllListeners(...name: [ name?: string | symbol ]): this; [Symbol.asyncDispose](): Promise<void>; } }

interface ClientConstructor extends Omit<typeof EventEmitter, 'prototype'> { prototype: Client; new <Default extends DefaultEncoding = 'buffer'>(url: string | URL, options: EncodedOptions<UrlClientOptions, Default>): Client<Default>; new <Default extends DefaultEncoding = 'buffer'>(options: EncodedOptions<ClientOptions, Default>): Client<Default>; new (url: string | URL, options?: BufferOptions<UrlClientOptions>): Client; new (options: BufferOptions<ClientOptions>): Client; connect<Default extends DefaultEncoding = 'buffer'>(options: EncodedOptions<ClientOptions, Default>, how?: ConnectOptions): Promise<Client<Default>>; connect<Default extends DefaultEncoding = 'buffer'>(url: string | URL, options: EncodedOptions<UrlClientOptions, Default>, how?: ConnectOptions): Promise<Client<Default>>; connect(url: string | URL, options?: BufferOptions<UrlClientOptions>, how?: ConnectOptions): Promise<Client>; connect(options: BufferOptions<ClientOptions>, how?: ConnectOptions): Promise<Client>; }
(value: ClientConstructor): norikv.ClientConstructor => value;
(key: keyof ClientConstructor): keyof norikv.ClientConstructor => key;

interface ClientEvents { topology: [ event: TopologyEvent ]; member: [ event: MemberEvent ]; connection: [ event: ConnectionEvent ]; warning: [ event: WarningEvent ]; close: [ ]; }
(value: ClientEvents): norikv.ClientEvents => value;
(key: keyof ClientEvents): keyof norikv.ClientEvents => key;

interface ClientOptions { nodes: string | readonly string[]; totalShards?: number | undefined; pinShards?: boolean | undefined; timeout?: Duration | undefined; tls?: boolean | TlsOptions | undefined; token?: string | ((reason: TokenReason) => Token | Promise<Token>) | undefined; allowPlaintextToken?: boolean | undefined; maxEntrySize?: number | undefined; keyPrefix?: Bytes | undefined; retry?: RetryOptions | undefined; repeatable?: boolean | undefined; combineWrites?: boolean | undefined; failFast?: boolean | undefined; maxQueuedCalls?: number | undefined; maxQueuedBytes?: number | undefined; }
(value: ClientOptions): norikv.ClientOptions => value;
(key: keyof ClientOptions): keyof norikv.ClientOptions => key;

interface CloseOptions { grace?: Duration | undefined; }
(value: CloseOptions): norikv.CloseOptions => value;
(key: keyof CloseOptions): keyof norikv.CloseOptions => key;

interface Cluster { plainUrl: string; url: string; options: ClientOptions & { nodes: string[]; }; close(): Promise<void>; [Symbol.asyncDispose](): Promise<void>; }
(value: Cluster): testing.Cluster => value;
(key: keyof Cluster): keyof testing.Cluster => key;

interface ClusterState { nodes: { address: string; id: string | null; health: NodeHealth; }[]; leaders: (string | null)[]; members: Member[]; totalShards: number; totalShardsInDoubt: boolean; }
(value: ClusterState): norikv.ClusterState => value;
(key: keyof ClusterState): keyof norikv.ClusterState => key;

interface ConnectionEvent { node: string; state: 'connecting' | 'connected' | 'lost' | 'backing_off' | 'silent' | norikv.ConnectionEvent['state']; detail: string; }
(value: ConnectionEvent): norikv.ConnectionEvent => value;
(key: keyof ConnectionEvent): keyof norikv.ConnectionEvent => key;

interface ConnectOptions { timeout?: Duration | undefined; signal?: AbortSignal | undefined; }
(value: ConnectOptions): norikv.ConnectOptions => value;
(key: keyof ConnectOptions): keyof norikv.ConnectOptions => key;

type DefaultEncoding = Encoding | 'buffer';
(value: DefaultEncoding): norikv.DefaultEncoding => value;

type Duration = number | TemporalDuration;
(value: Duration): norikv.Duration => value;

type EncodedOptions<Options, Default extends DefaultEncoding> = Options & { encoding: Default; };
<Options, Default extends DefaultEncoding,>(value: EncodedOptions<Options, Default>): norikv.EncodedOptions<Options, Default> => value;

type Encoding = norikv.Encoding;
(value: 'utf8' | 'json'): norikv.Encoding => value;

interface Entry<Value = Buffer> { value: Value; version: Version; }
<Value,>(value: Entry<Value>): norikv.Entry<Value> => value;
<Value,>(key: keyof Entry<Value>): keyof norikv.Entry<Value> => key;

type ErrorCode = norikv.ErrorCode;
(value: 'INVALID_ARGUMENT' | 'CLOSED' | 'CANCELLED' | 'DEADLINE_EXCEEDED' | 'OVERLOADED' | 'UNAVAILABLE' | 'NOT_LEADER' | 'PRECONDITION_FAILED' | 'PROTOCOL' | 'NOT_SUPPORTED' | 'SERVER_ERROR' | 'THROTTLED' | 'PERMISSION_DENIED' | 'UNAUTHENTICATED' | 'NOT_FOUND' | 'ALREADY_EXISTS' | 'OUT_OF_RANGE' | 'ABORTED' | 'DATA_LOSS' | 'UNKNOWN'): norikv.ErrorCode => value;

type ErrorReason = norikv.ErrorReason;
(value: 'connection_refused' | 'no_connection' | 'proxy_answer' | 'no_leader' | 'leader_lost' | 'shard_opening' | 'wrong_shard_count' | 'writes_dropped' | 'write_unconfirmed' | 'busy_key' | 'busy_shard' | 'loop_blocked' | 'shard_count_unknown' | 'slow_loop' | 'concurrent_write' | 'read_denied' | 'rival_leaders' | 'no_answer'): norikv.ErrorReason => value;

interface GetOptions extends ReadOptions { encoding?: 'utf8' | undefined; }
(value: GetOptions): norikv.GetOptions => value;
(key: keyof GetOptions): keyof norikv.GetOptions => key;

interface IndexOptions extends WriteOptions { dimensions: number; distance?: 'euclidean' | 'cosine' | 'inner_product' | undefined; type?: 'hnsw' | 'brute_force' | undefined; }
(value: IndexOptions): norikv.IndexOptions => value;
(key: keyof IndexOptions): keyof norikv.IndexOptions => key;

type InputOf<Default extends DefaultEncoding, Json = unknown> = [ Default ] extends [ 'json' ] ? Json : Bytes;
<Default extends DefaultEncoding, Json,>(value: InputOf<Default, Json>): norikv.InputOf<Default, Json> => value;

type JsonOf<Default extends DefaultEncoding> = 'json' extends Default ? unknown : never;
<Default extends DefaultEncoding,>(value: JsonOf<Default>): norikv.JsonOf<Default> => value;

type JsonOptions<Options> = Omit<Options, 'encoding'> & { encoding: 'json'; };
<Options,>(value: JsonOptions<Options>): norikv.JsonOptions<Options> => value;

type KeyEvent<Value = Buffer> = { key: Bytes; } & ({ change: 'current'; before: Entry<Value> | null; after: Entry<Value> | null; error?: undefined; } | { change: 'created'; before: null; after: Entry<Value>; error?: undefined; } | { change: 'updated'; before: Entry<Value>; after: Entry<Value>; error?: undefined; } | { change: 'removed'; before: Entry<Value>; after: null; error?: undefined; } | ({ change: 'invalid'; error: SyntaxError & { key: Bytes; }; } & LastState<Value>) | ({ change: 'interrupted'; error: NorikvError; } & LastState<Value>) | ({ change: 'resumed'; error?: undefined; } & LastState<Value>));
<Value,>(value: KeyEvent<Value>): norikv.KeyEvent<Value> => value;

type KeyList = Iterable<Bytes> & object;
(value: KeyList): norikv.KeyList => value;

type KeyNames = Iterable<string> & object;
(value: KeyNames): norikv.KeyNames => value;

interface KeySetEvent<Value = Buffer> { entries: ReadonlyMap<string, Entry<Value> | null>; changed: string[]; left: string[]; error: NorikvError | (SyntaxError & { key: string; }) | undefined; }
<Value,>(value: KeySetEvent<Value>): norikv.KeySetEvent<Value> => value;
<Value,>(key: keyof KeySetEvent<Value>): keyof norikv.KeySetEvent<Value> => key;

interface LastState<Value> { before: Entry<Value> | null | undefined; after: Entry<Value> | null | undefined; }

interface Latency { count: number; mean: number; p50: number; p99: number; max: number; }
(value: Latency): norikv.Latency => value;
(key: keyof Latency): keyof norikv.Latency => key;

interface LeaderChange { shard: number; before: string | null; after: string | null; }
(value: LeaderChange): norikv.LeaderChange => value;
(key: keyof LeaderChange): keyof norikv.LeaderChange => key;

type Listener<Name extends keyof ClientEvents> = (...event: ClientEvents[Name]) => void;

interface Member { id: string; address: string; state: 'alive' | 'suspected' | 'failed' | 'left' | norikv.Member['state']; reportedBy: string[]; }
(value: Member): norikv.Member => value;
(key: keyof Member): keyof norikv.Member => key;

interface MemberEvent extends Member { change: 'joined' | 'suspected' | 'failed' | 'recovered' | 'left' | norikv.MemberEvent['change']; replay: boolean; }
(value: MemberEvent): norikv.MemberEvent => value;
(key: keyof MemberEvent): keyof norikv.MemberEvent => key;

interface MemberListOptions extends WatchOptions { debounce?: Duration | undefined; maxWait?: Duration | undefined; }
(value: MemberListOptions): norikv.MemberListOptions => value;
(key: keyof MemberListOptions): keyof norikv.MemberListOptions => key;

interface NativeError { code: string; message: string; reason: ErrorReason | null; node: string | null; shard: number | null; maybeApplied: boolean; advice: 'do_not_retry' | 'retry_now' | 'retry_later'; attempts: { node: string; code: string; detail: string; duration: number; }[]; }

type NodeHealth = norikv.NodeHealth;
(value: 'unknown' | 'up' | 'suspect' | 'down'): norikv.NodeHealth => value;

type NorikvError = norikv.NorikvError;
(error: NativeError, options?: { cause?: unknown; }): NorikvError => new norikv.NorikvError(error, options);
(self: NorikvError): string => self.name;
(self: NorikvError): ErrorCode => self.code;
(self: NorikvError): ErrorReason | null => self.reason;
(self: NorikvError): boolean => self.maybeApplied;
(self: NorikvError): NativeError['advice'] => self.advice;
(self: NorikvError): string | null => self.node;
(self: NorikvError): number | null => self.shard;
(self: NorikvError): Attempt[] => self.attempts;
(self: NorikvError): Bytes | undefined => self.key;

type PreconditionError = norikv.PreconditionError;
(error: NativeError, options?: { cause?: unknown; }): NorikvError => new norikv.PreconditionError(error, options);
(self: PreconditionError): string => self.name;
(self: PreconditionError): ErrorCode => self.code;
(self: PreconditionError): ErrorReason | null => self.reason;
(self: PreconditionError): boolean => self.maybeApplied;
(self: PreconditionError): NativeError['advice'] => self.advice;
(self: PreconditionError): string | null => self.node;
(self: PreconditionError): number | null => self.shard;
(self: PreconditionError): Attempt[] => self.attempts;
(self: PreconditionError): Bytes | undefined => self.key;

interface PutManyOptions extends RemoveManyOptions, TtlOptions, Pick<PutOptions, 'encoding'> { }
(value: PutManyOptions): norikv.PutManyOptions => value;
(key: keyof PutManyOptions): keyof norikv.PutManyOptions => key;

interface PutOptions extends RemoveOptions, TtlOptions { ifAbsent?: boolean | undefined; ifVersion?: Version | undefined; encoding?: Encoding | undefined; }
(value: PutOptions): norikv.PutOptions => value;
(key: keyof PutOptions): keyof norikv.PutOptions => key;

type RawOptions<Options> = Omit<Options, 'encoding'> & { encoding: 'buffer'; };
<Options,>(value: RawOptions<Options>): norikv.RawOptions<Options> => value;

interface ReadOptions extends CallOptions { consistency?: 'lease' | 'linearizable' | 'stale' | 'bounded' | undefined; }
(value: ReadOptions): norikv.ReadOptions => value;
(key: keyof ReadOptions): keyof norikv.ReadOptions => key;

interface ReadyOptions { timeout?: Duration | undefined; signal?: AbortSignal | undefined; allNodes?: boolean | undefined; }
(value: ReadyOptions): norikv.ReadyOptions => value;
(key: keyof ReadyOptions): keyof norikv.ReadyOptions => key;

interface RemoveManyOptions { timeout?: Duration | undefined; signal?: AbortSignal | undefined; repeatable?: boolean | undefined; maxFailures?: number | undefined; progress?: ((progress: BulkProgress) => void) | undefined; }
(value: RemoveManyOptions): norikv.RemoveManyOptions => value;
(key: keyof RemoveManyOptions): keyof norikv.RemoveManyOptions => key;

interface RemoveOptions extends WriteOptions { repeatable?: boolean | undefined; }
(value: RemoveOptions): norikv.RemoveOptions => value;
(key: keyof RemoveOptions): keyof norikv.RemoveOptions => key;

interface RetryOptions { notLeader?: Backoff | undefined; unavailable?: Backoff | undefined; ambiguous?: Backoff | undefined; throttled?: Backoff | undefined; attemptTimeout?: Duration | undefined; hedgeAfter?: Duration | undefined; budget?: { burst?: number | undefined; perSecond?: number | undefined; } | undefined; breaker?: { failures?: number | undefined; open?: Backoff | undefined; } | undefined; }
(value: RetryOptions): norikv.RetryOptions => value;
(key: keyof RetryOptions): keyof norikv.RetryOptions => key;

interface SearchOptions extends ReadOptions { includeVectors?: boolean | undefined; }
(value: SearchOptions): norikv.SearchOptions => value;
(key: keyof SearchOptions): keyof norikv.SearchOptions => key;

(options?: ServeOptions): Promise<Cluster> => testing.serve(options);

interface ServeOptions { nodes?: number | undefined; totalShards?: number | undefined; profile?: 'replicated' | 'realistic' | 'norikv' | undefined; command?: string | undefined; arguments?: string[] | undefined; timeout?: Duration | undefined; }
(value: ServeOptions): testing.ServeOptions => value;
(key: keyof ServeOptions): keyof testing.ServeOptions => key;

type Server = testing.Server;
(self: Server): string => self.plainUrl;
(self: Server): string => self.url;
(self: Server): ClientOptions & { nodes: string[]; } => self.options;
(self: Server): string => self.httpAddress;
(self: Server): string => self.folder;
(self: Server): number | undefined => self.pid;
(self: Server): Promise<void> => self.kill();
(self: Server): Promise<void> => self.restart();
(self: Server): Promise<void> => self.close();
(self: Server): Promise<void> => self[Symbol.asyncDispose]();

interface ServerOptions { command?: string | undefined; totalShards?: number | undefined; timeout?: Duration | undefined; nodes?: ServeOptions['nodes']; profile?: ServeOptions['profile']; }
(value: ServerOptions): testing.ServerOptions => value;
(key: keyof ServerOptions): keyof testing.ServerOptions => key;

type Source<Item> = (Iterable<Item> | AsyncIterable<Item>) & object;
<Item,>(value: Source<Item>): norikv.Source<Item> => value;

(options?: ServerOptions): Promise<Server> => testing.startServer(options);

interface Stats { succeeded: number; failed: number; attempts: number; retries: number; replacedWritesRepeated: number; replacedWritesGivenUp: number; overwritesDetected: number; overwritesRepaired: number; pending: number; queued: number; reads: Latency; writes: Latency; queueTime: Latency; nodes: { address: string; health: NodeHealth; inFlight: number; }[]; }
(value: Stats): norikv.Stats => value;
(key: keyof Stats): keyof norikv.Stats => key;

type TemporalDuration = typeof globalThis extends { Temporal: { Duration: { prototype: infer Type; }; }; } ? Type : never;

type TextOptions<Options> = Options & { encoding: 'utf8'; };
<Options,>(value: TextOptions<Options>): norikv.TextOptions<Options> => value;

type TimeoutError = norikv.TimeoutError;
(error: NativeError, options?: { cause?: unknown; }): NorikvError => new norikv.TimeoutError(error, options);
(self: TimeoutError): string => self.name;
(self: TimeoutError): ErrorCode => self.code;
(self: TimeoutError): ErrorReason | null => self.reason;
(self: TimeoutError): boolean => self.maybeApplied;
(self: TimeoutError): NativeError['advice'] => self.advice;
(self: TimeoutError): string | null => self.node;
(self: TimeoutError): number | null => self.shard;
(self: TimeoutError): Attempt[] => self.attempts;
(self: TimeoutError): Bytes | undefined => self.key;

interface TlsOptions { ca?: string | Buffer | readonly (string | Buffer)[] | undefined; cert?: string | Buffer | undefined; key?: string | Buffer | undefined; serverName?: string | undefined; }
(value: TlsOptions): norikv.TlsOptions => value;
(key: keyof TlsOptions): keyof norikv.TlsOptions => key;

type Token = string | { token: string; expiresIn?: Duration | undefined; };
(value: Token): norikv.Token => value;

type TokenReason = norikv.TokenReason;
(value: 'first' | 'expiring' | 'refused'): norikv.TokenReason => value;

interface TopologyEvent { cause: string; nodesAdded: string[]; nodesRemoved: string[]; nodesChanged: string[]; leadersChanged: LeaderChange[]; }
(value: TopologyEvent): norikv.TopologyEvent => value;
(key: keyof TopologyEvent): keyof norikv.TopologyEvent => key;

interface TracedCall { operation: string; key: Bytes | undefined; result?: unknown; error?: unknown; }

interface TtlOptions { ttl?: Duration | undefined; unenforced?: boolean | undefined; }
(value: TtlOptions): norikv.TtlOptions => value;
(key: keyof TtlOptions): keyof norikv.TtlOptions => key;

interface UpdateOptions extends CallOptions, TtlOptions { idempotencyKey?: boolean | undefined; encoding?: 'utf8' | undefined; }
(value: UpdateOptions): norikv.UpdateOptions => value;
(key: keyof UpdateOptions): keyof norikv.UpdateOptions => key;

type UrlClientOptions = Omit<ClientOptions, 'nodes'>;
(value: UrlClientOptions): norikv.UrlClientOptions => value;

type ValueOf<Default extends DefaultEncoding, Json = unknown> = Default extends 'json' ? Json : Default extends 'utf8' ? string : Buffer;
<Default extends DefaultEncoding, Json,>(value: ValueOf<Default, Json>): norikv.ValueOf<Default, Json> => value;

type Vector = readonly number[] | Float32Array | Float64Array;
(value: Vector): norikv.Vector => value;

interface VectorMatch { id: string; distance: number; vector?: Float32Array; }
(value: VectorMatch): norikv.VectorMatch => value;
(key: keyof VectorMatch): keyof norikv.VectorMatch => key;

type Vectors = norikv.Vectors;
(self: Vectors, name: string, options: IndexOptions): Promise<boolean> => self.createIndex(name, options);
(self: Vectors, name: string, options?: WriteOptions): Promise<boolean> => self.dropIndex(name, options);
(self: Vectors, name: string, id: string, vector: Vector, options?: WriteOptions): Promise<Version> => self.insert(name, id, vector, options);
(self: Vectors, name: string, id: string, options?: WriteOptions): Promise<boolean> => self.remove(name, id, options);
(self: Vectors, name: string, query: Vector, k: number, options?: SearchOptions): Promise<VectorMatch[]> => self.search(name, query, k, options);
(self: Vectors, name: string, id: string, options?: ReadOptions): Promise<Float32Array | null> => self.get(name, id, options);

type Version = norikv.Version;

interface WarningEvent { kind: 'write_collision' | 'shard_count_mismatch' | 'writes_dropped' | 'rival_leaders' | 'no_topology_stream' | 'shard_count_unchecked' | 'opening_without_lock' | norikv.WarningEvent['kind']; message: string; node: string | null; shard: number; }
(value: WarningEvent): norikv.WarningEvent => value;
(key: keyof WarningEvent): keyof norikv.WarningEvent => key;

interface WatchKeyOptions extends WatchOptions { interval?: Duration | undefined; encoding?: 'utf8' | undefined; }
(value: WatchKeyOptions): norikv.WatchKeyOptions => value;
(key: keyof WatchKeyOptions): keyof norikv.WatchKeyOptions => key;

interface WatchOptions { signal?: AbortSignal | undefined; }
(value: WatchOptions): norikv.WatchOptions => value;
(key: keyof WatchOptions): keyof norikv.WatchOptions => key;

interface WriteOptions extends CallOptions { idempotencyKey?: string | boolean | undefined; }
(value: WriteOptions): norikv.WriteOptions => value;
(key: keyof WriteOptions): keyof norikv.WriteOptions => key;
