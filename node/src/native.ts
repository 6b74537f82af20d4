import type { ProcessVariable } from './authorities';
import type { ClusterState, Stats } from './cluster';
import type { NativeError, Outage } from './errors';
import type {
  Bytes, ClientOptions, DefaultEncoding, Duration, Entry, GetOptions, IndexOptions, PutManyOptions, RetryOptions,
  SearchOptions, TlsOptions, TokenReason, Version,
} from './options';

/** Bit flags for the result of a get. */
export const asText = 1;
export const withVersion = 2;

/** Options as the add-on takes them. It would ignore a `Temporal.Duration`. */
export type InMilliseconds<Options> = {
  [Name in keyof Options]: Duration extends Options[Name] ? number | undefined : InMilliseconds<Options[Name]>;
};

export interface NativeOptions extends Omit<ClientOptions, 'nodes' | 'tls' | 'token' | 'timeout' | 'retry'> {
  /** Replaces `nodes`. The other options override its parameters. */
  url: string | undefined;
  encoding: DefaultEncoding | undefined;
  nodes: readonly string[];
  timeout: number | undefined;
  retry: InMilliseconds<RetryOptions> | undefined;
  tls: Record<keyof TlsOptions, string | undefined> | false | undefined;
  /** Called if TLS is used, and no option or parameter names an authority. */
  defaultAuthorities: (variable: ProcessVariable) => string;
  /** Must call `answer` once: with a token and its lifetime in milliseconds, or with undefined and a reason. */
  token: ((reason: TokenReason, answer: (token?: string, more?: number | string) => void) => void) | undefined;
}

/** Answers a request for entries with keys and values in turn; `removeMany` ignores the values. Empty = the end. */
export type Supply = (batch: Bytes[]) => void;

interface NativeBulkOptions extends Pick<PutManyOptions, 'repeatable' | 'maxFailures' | 'progress'> {
  timeout: number;
  ttl: number | undefined;
}

export interface NativeBulkResult {
  succeeded: number;
  failed: { index: number; key: Buffer; error: NativeError }[];
  notTried: { index: number; key: Buffer }[];
  taken: number;
  stopped: NativeError | null;
}

export interface VectorRequest extends Partial<IndexOptions>, SearchOptions {
  method: 'createIndex' | 'dropIndex' | 'insert' | 'remove' | 'search' | 'get';
  name: string;
  id?: string;
  vector?: Float32Array;
  k?: number;
}

/** One subscription of `watchMany`. */
export interface NativeKeySet {
  setKeys(keys: string[]): void;
  /** No further list of keys will come. */
  endKeys(): void;
  /** Moves on to the latest state, and returns how that differs from the one that was taken before. */
  take(): { changed: string[]; left: string[]; error: NativeError | null };
  /** In the state that was taken last. */
  entry(key: string): Entry | null;
}

type IdempotencyKey = string | boolean | undefined;

/**
 * The client of the add-on (addon/client.cpp). It throws and rejects with `NativeError`. `call` is an id for `cancel`;
 * 0 = not cancellable.
 */
export interface NativeClient {
  /** What the options and the URL amount to. */
  readonly settings: { timeout: number; combinesWrites: boolean; failsFast: boolean; ordersWrites: boolean };
  get(key: Bytes, timeout: number, call: number, form: number, consistency: GetOptions['consistency']): Promise<unknown>;
  /** `condition`: a version, null if the key has to be missing, or undefined. */
  put(key: Bytes, value: Bytes, timeout: number, call: number, ttl: number | undefined,
      condition: Version | null | undefined, idempotencyKey: IdempotencyKey,
      repeatable: boolean | undefined): Promise<Version>;
  remove(key: Bytes, timeout: number, call: number, idempotencyKey: IdempotencyKey,
         repeatable: boolean | undefined): Promise<unknown>;
  /** `change` returns the new value, or undefined to keep the entry. */
  update(key: Bytes, change: (entry: Entry | null) => Bytes | undefined, timeout: number, call: number,
         ttl: number | undefined, idempotencyKey: IdempotencyKey): Promise<Version | null>;
  putMany(ask: (supply: Supply) => void, options: NativeBulkOptions, call: number): Promise<NativeBulkResult>;
  removeMany(ask: (supply: Supply) => void, options: NativeBulkOptions, call: number): Promise<NativeBulkResult>;
  vectors(request: VectorRequest, timeout: number, call: number): Promise<unknown>;
  /** Returns a function that ends the wait without a result. */
  ready(timeout: number | undefined, allNodes: boolean, resolve: () => void, reject: (error: NativeError) => void): () => void;
  /** Null if all calls would wait. Asking sends nothing. */
  outage(): Promise<Outage | null>;
  /** The message with the words for a slow loop, if one limits the writes of the key's shard; otherwise null. */
  explainRefusal(key: Bytes, message: string): string | null;
  cancel(call: number): void;
  cluster(): ClusterState;
  totalShards(): number;
  shardOf(key: Bytes): number;
  stats(): Omit<Stats, 'queued'>;
  /** While `on`, the latency of this kind gets its samples from `record`, and not from the library. */
  takeOverLatency(kind: 'reads' | 'writes', on: boolean): void;
  record(latency: 'reads' | 'writes' | 'queueTime', milliseconds: number): void;
  /** Replaces the subscription with this id, if there is one. Does nothing on a closed client. */
  subscribe(id: string, event: string, listener: (event: unknown) => void, replay: boolean): void;
  /** A subscription too. */
  watchKey(id: string, key: Bytes, listener: (event: unknown) => void, interval: number | undefined): void;
  /** `listener` is called when there is a new state to take, and when the subscription has ended. */
  watchMany(id: string, listener: (hasEnded: boolean) => void, interval: number | undefined): NativeKeySet;
  memberList(id: string, listener: (members: unknown) => void, debounce: number | undefined, maxWait: number | undefined): void;
  availability(id: string, listener: (event: unknown) => void): void;
  unsubscribe(id: string): void;
  /** Whether to keep the event loop alive without pending calls. */
  hold(hold: boolean): void;
  /** `grace` is in milliseconds. Of several calls, the grace period that expires first applies. */
  close(grace: number): Promise<unknown>;
}

/** The exports of addon/module.cpp. */
export interface Addon {
  NativeClient: new (options: NativeOptions) => NativeClient;
  /** Blocks while the server opens shards for the clients of this thread, which must never run again. */
  awaitOpenings(onSlow: () => void): void;
  /** Returns a function that ends the search without a result. */
  findTotalShards(options: NativeOptions, timeout: number | undefined, resolve: (count: number) => void,
                  reject: (error: NativeError) => void): () => void;
  /** Calls `task` as a callback that belongs to no asynchronous resource. */
  withoutContext<T>(task: () => T): T;
}
