// What the types of this release allow; written by record_types.cjs. Compiled, but never run.
import type { EventEmitter } from 'node:events';
import * as norikv from 'norikv';
import * as testing from 'norikv/testing';

type Client = norikv.Client;
(options: ClientOptions): Client => new norikv.Client(options);
<Name extends keyof ClientEvents,>(self: Client, name: Name, listener: (...event: ClientEvents[Name]) => void): Client => self.on<Name>(name, listener);
<Name extends keyof ClientEvents,>(self: Client, name: Name, listener: (...event: ClientEvents[Name]) => void): Client => self.once<Name>(name, listener);
<Name extends keyof ClientEvents,>(self: Client, name: Name, listener: (...event: ClientEvents[Name]) => void): Client => self.off<Name>(name, listener);
(self: Client, key: Bytes, options: TextOptions<GetOptions>): Promise<string | null> => self.get(key, options);
// @ts-expect-error: corrected in 0.3.0; with these options the value can be a string
(self: Client, key: Bytes, options?: GetOptions): Promise<Buffer | null> => self.get(key, options);
(self: Client, key: Bytes, options: TextOptions<GetOptions>): Promise<Entry<string> | null> => self.getEntry(key, options);
// @ts-expect-error: corrected in 0.3.0; with these options the value can be a string
(self: Client, key: Bytes, options?: GetOptions): Promise<Entry | null> => self.getEntry(key, options);
(self: Client, key: Bytes, value: Bytes, options?: PutOptions): Promise<Version> => self.put(key, value, options);
(self: Client, key: Bytes, options?: RemoveOptions): Promise<void> => self.remove(key, options);
(self: Client, key: Bytes, change: (value: string | null) => Bytes | undefined, options: TextOptions<UpdateOptions>): Promise<Entry<string> | null> => self.update(key, change, options);
// @ts-expect-error: corrected in 0.3.0; with these options the value can be a string
(self: Client, key: Bytes, change: (value: Buffer | null) => Bytes | undefined, options?: UpdateOptions): Promise<Entry | null> => self.update(key, change, options);
(self: Client, options?: { timeout?: number; allNodes?: boolean; }): Promise<Client> => self.ready(options);
(self: Client): ClusterState => self.cluster();
(self: Client): Stats => self.stats();
(self: Client, options?: { signal?: AbortSignal; }): AsyncGenerator<TopologyEvent, void, undefined> => self.watch(options);
(self: Client): Client => self.ref();
(self: Client): Client => self.unref();
(self: Client, options?: { grace?: number; }): Promise<void> => self.close(options);
(self: Client, ...name: [ name?: string | symbol ]): Client => self.removeAllListeners(...name);
(self: Client): Promise<void> => self[Symbol.asyncDispose]();
// @ts-expect-error: 0.3.0 added overloads for JSON, which a subclass must accept too
declare namespace overriding { class Subclass extends norikv.Client { get(key: Bytes, options: TextOptions<GetOptions>): Promise<string | null>; get(key: Bytes, options?: GetOptions): Promise<Buffer | null>; getEntry(key: Bytes, options: TextOptions<GetOptions>): Promise<Entry<string> | null>; getEntry(key: Bytes, options?: GetOptions): Promise<Entry | null>; put(key: Bytes, value: Bytes, options?: PutOptions): Promise<Version>; remove(key: Bytes, options?: RemoveOptions): Promise<void>; update(key: Bytes, change: (value: string | null) => Bytes | undefined, options: TextOptions<UpdateOptions>): Promise<Entry<string> | null>; update(key: Bytes, change: (value: Buffer | null) => Bytes | undefined, options?: UpdateOptions): Promise<Entry | null>; ready(options?: { timeout?: number; allNodes?: boolean; }): Promise<this>; cluster(): ClusterState; stats(): Stats; watch(options?: { signal?: AbortSignal; }): AsyncGenerator<TopologyEvent, void, undefined>; ref(): this; unref(): this; close(options?: { grace?: number; }): Promise<void>; removeAllListeners(...name: [ name?: string | symbol ]): this; [Symbol.asyncDispose](): Promise<void>; } }

type AbortError = norikv.AbortError;
(error: NativeError, options?: { cause?: unknown; }): NorikvError => new norikv.AbortError(error, options);
(self: AbortError): string => self.name;
(self: AbortError): unknown => self.cause;
(self: AbortError): ErrorCode => self.code;
(self: AbortError): boolean => self.maybeApplied;
(self: AbortError): NativeError['advice'] => self.advice;
(self: AbortError): string | null => self.node;
(self: AbortError): number | null => self.shard;
(self: AbortError): Attempt[] => self.attempts;

type NorikvError = norikv.NorikvError;
(error: NativeError, options?: { cause?: unknown; }): NorikvError => new norikv.NorikvError(error, options);
(self: NorikvError): string => self.name;
(self: NorikvError): ErrorCode => self.code;
(self: NorikvError): boolean => self.maybeApplied;
(self: NorikvError): NativeError['advice'] => self.advice;
(self: NorikvError): string | null => self.node;
(self: NorikvError): number | null => self.shard;
(self: NorikvError): Attempt[] => self.attempts;

type PreconditionError = norikv.PreconditionError;
(error: NativeError, options?: { cause?: unknown; }): NorikvError => new norikv.PreconditionError(error, options);
(self: PreconditionError): string => self.name;
(self: PreconditionError): ErrorCode => self.code;
(self: PreconditionError): boolean => self.maybeApplied;
(self: PreconditionError): NativeError['advice'] => self.advice;
(self: PreconditionError): string | null => self.node;
(self: PreconditionError): number | null => self.shard;
(self: PreconditionError): Attempt[] => self.attempts;

type TimeoutError = norikv.TimeoutError;
(error: NativeError, options?: { cause?: unknown; }): NorikvError => new norikv.TimeoutError(error, options);
(self: TimeoutError): string => self.name;
(self: TimeoutError): ErrorCode => self.code;
(self: TimeoutError): boolean => self.maybeApplied;
(self: TimeoutError): NativeError['advice'] => self.advice;
(self: TimeoutError): string | null => self.node;
(self: TimeoutError): number | null => self.shard;
(self: TimeoutError): Attempt[] => self.attempts;

interface Attempt { node: string; code: ErrorCode; detail: string; duration: number; }
(value: Attempt): norikv.Attempt => value;
(key: keyof Attempt): keyof norikv.Attempt => key;

type ErrorCode = norikv.ErrorCode;
(value: 'INVALID_ARGUMENT' | 'CLOSED' | 'CANCELLED' | 'DEADLINE_EXCEEDED' | 'OVERLOADED' | 'UNAVAILABLE' | 'NOT_LEADER' | 'PRECONDITION_FAILED' | 'PROTOCOL' | 'NOT_SUPPORTED' | 'SERVER_ERROR' | 'THROTTLED' | 'PERMISSION_DENIED' | 'UNAUTHENTICATED' | 'NOT_FOUND' | 'ALREADY_EXISTS' | 'OUT_OF_RANGE' | 'ABORTED' | 'DATA_LOSS' | 'UNKNOWN'): norikv.ErrorCode => value;

type Bytes = string | Uint8Array;
(value: Bytes): norikv.Bytes => value;

interface CallOptions { timeout?: number; signal?: AbortSignal; }
(value: CallOptions): norikv.CallOptions => value;
(key: keyof CallOptions): keyof norikv.CallOptions => key;

interface ClientOptions { nodes: string | string[]; totalShards?: number; timeout?: number; tls?: boolean | TlsOptions; token?: string | ((reason: TokenReason) => Token | Promise<Token>); allowPlaintextToken?: boolean; maxEntrySize?: number; }
(value: ClientOptions): norikv.ClientOptions => value;
(key: keyof ClientOptions): keyof norikv.ClientOptions => key;

interface Entry<Value = Buffer> { value: Value; version: Version; }
<Value,>(value: Entry<Value>): norikv.Entry<Value> => value;
<Value,>(key: keyof Entry<Value>): keyof norikv.Entry<Value> => key;

interface GetOptions extends CallOptions { consistency?: 'lease' | 'linearizable' | 'stale' | 'bounded'; encoding?: 'utf8'; }
(value: GetOptions): norikv.GetOptions => value;
(key: keyof GetOptions): keyof norikv.GetOptions => key;

interface PutOptions extends RemoveOptions { ttl?: number; ifAbsent?: boolean; ifVersion?: Version; }
(value: PutOptions): norikv.PutOptions => value;
(key: keyof PutOptions): keyof norikv.PutOptions => key;

interface RemoveOptions extends CallOptions { idempotencyKey?: string | true; }
(value: RemoveOptions): norikv.RemoveOptions => value;
(key: keyof RemoveOptions): keyof norikv.RemoveOptions => key;

type TextOptions<Options> = Options & { encoding: 'utf8'; };
<Options,>(value: TextOptions<Options>): norikv.TextOptions<Options> => value;

interface TlsOptions { ca?: string | Buffer | (string | Buffer)[]; cert?: string | Buffer; key?: string | Buffer; serverName?: string; }
(value: TlsOptions): norikv.TlsOptions => value;
(key: keyof TlsOptions): keyof norikv.TlsOptions => key;

type Token = string | { token: string; expiresIn?: number; };
(value: Token): norikv.Token => value;

type TokenReason = norikv.TokenReason;
(value: 'first' | 'expiring' | 'refused'): norikv.TokenReason => value;

interface UpdateOptions extends CallOptions { ttl?: number; idempotencyKey?: true; encoding?: 'utf8'; }
(value: UpdateOptions): norikv.UpdateOptions => value;
(key: keyof UpdateOptions): keyof norikv.UpdateOptions => key;

type Version = norikv.Version;

interface ClientEvents { topology: [ event: TopologyEvent ]; connection: [ event: ConnectionEvent ]; warning: [ event: WarningEvent ]; close: [ ]; }
// @ts-expect-error: 0.3.0 added the event `member`
(value: ClientEvents): norikv.ClientEvents => value;
(key: keyof ClientEvents): keyof norikv.ClientEvents => key;

interface ClusterState { nodes: { address: string; id: string | null; health: NodeHealth; }[]; leaders: (string | null)[]; }
// @ts-expect-error: later releases added fields that their programs read as required
(value: ClusterState): norikv.ClusterState => value;
(key: keyof ClusterState): keyof norikv.ClusterState => key;

interface ConnectionEvent { node: string; state: 'connecting' | 'connected' | 'lost' | 'backing_off' | 'silent' | norikv.ConnectionEvent['state']; detail: string; }
(value: ConnectionEvent): norikv.ConnectionEvent => value;
(key: keyof ConnectionEvent): keyof norikv.ConnectionEvent => key;

interface Latency { count: number; mean: number; p50: number; p99: number; max: number; }
(value: Latency): norikv.Latency => value;
(key: keyof Latency): keyof norikv.Latency => key;

interface LeaderChange { shard: number; before: string | null; after: string | null; }
(value: LeaderChange): norikv.LeaderChange => value;
(key: keyof LeaderChange): keyof norikv.LeaderChange => key;

type NodeHealth = norikv.NodeHealth;
(value: 'unknown' | 'up' | 'suspect' | 'down'): norikv.NodeHealth => value;

interface Stats { succeeded: number; failed: number; attempts: number; retries: number; pending: number; reads: Latency; writes: Latency; nodes: { address: string; health: NodeHealth; inFlight: number; }[]; }
// @ts-expect-error: later releases added fields that their programs read as required
(value: Stats): norikv.Stats => value;
(key: keyof Stats): keyof norikv.Stats => key;

interface TopologyEvent { cause: string; nodesAdded: string[]; nodesRemoved: string[]; nodesChanged: string[]; leadersChanged: LeaderChange[]; }
(value: TopologyEvent): norikv.TopologyEvent => value;
(key: keyof TopologyEvent): keyof norikv.TopologyEvent => key;

interface WarningEvent { kind: 'write_collision' | 'shard_count_mismatch' | 'writes_unconfirmed' | norikv.WarningEvent['kind']; message: string; node: string | null; shard: number; }
(value: WarningEvent): norikv.WarningEvent => value;
(key: keyof WarningEvent): keyof norikv.WarningEvent => key;

// @ts-expect-error: with exactOptionalPropertyTypes only; since 0.3.0 an option may be undefined
(options?: ServeOptions): Promise<Cluster> => testing.serve(options);

interface ServeOptions { nodes?: number; totalShards?: number; profile?: 'norikv' | 'replicated'; command?: string; arguments?: string[]; }
(value: ServeOptions): testing.ServeOptions => value;
(key: keyof ServeOptions): keyof testing.ServeOptions => key;

interface Cluster { options: ClientOptions & { nodes: string[]; }; close(): Promise<void>; [Symbol.asyncDispose](): Promise<void>; }
(value: Cluster): testing.Cluster => value;
(key: keyof Cluster): keyof testing.Cluster => key;

interface NativeError { code: string; message: string; node: string | null; shard: number | null; maybeApplied: boolean; advice: 'do_not_retry' | 'retry_now' | 'retry_later'; attempts: { node: string; code: string; detail: string; duration: number; }[]; }
