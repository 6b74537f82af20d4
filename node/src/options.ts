/// <reference types="node" preserve="true" />

/** A key or a value: a string is stored as UTF-8. */
export type Bytes = string | Uint8Array;

/** Milliseconds, or a `Temporal.Duration` without months and years. A day counts as 24 hours. */
export type Duration = number | TemporalDuration;

/** `Temporal.Duration`, written so that a program also compiles if its `lib` lacks `Temporal`. */
type TemporalDuration = typeof globalThis extends { Temporal: { Duration: { prototype: infer Type } } } ? Type : never;

/** Identifies one state of a key. Compare it with `===`; there is no order. */
export type Version = string & { readonly version: unique symbol };

/** The value and version of an existing key. */
export interface Entry<Value = Buffer> {
  value: Value;
  version: Version;
}

/** Certificates and keys are in PEM format. */
export interface TlsOptions {
  /** The trusted CA certificates. They replace the default ones, which the README lists. */
  ca?: string | Buffer | readonly (string | Buffer)[] | undefined;
  /** The client's certificate and its private key, for nodes that ask for one. */
  cert?: string | Buffer | undefined;
  key?: string | Buffer | undefined;
  /** The name to verify a node's certificate against, instead of the host in `nodes`. */
  serverName?: string | undefined;
}

/** Why a token is requested: there is none yet, it expires soon, or a node rejected it. */
export type TokenReason = 'first' | 'expiring' | 'refused';

/** A bearer token, optionally with the time until it expires. */
export type Token = string | { token: string; expiresIn?: Duration | undefined };

/** Before the n-th retry the client waits a random time of up to `min(cap, base * 2 ** (n - 1))`. */
export interface Backoff {
  base?: Duration | undefined;
  cap?: Duration | undefined;
}

/** When attempts are retried. Their number has no limit: the call's timeout ends them. Defaults are in milliseconds. */
export interface RetryOptions {
  /** While a shard has no leader; default 20 to 250. */
  notLeader?: Backoff | undefined;
  /** After a request that was not sent; default 20 to 1000. */
  unavailable?: Backoff | undefined;
  /** After an unknown outcome, for calls that may be repeated; default 25 to 1000. */
  ambiguous?: Backoff | undefined;
  /** When the server is out of some resource; default 100 to 2000. */
  throttled?: Backoff | undefined;
  /** For each attempt that may be repeated; default 1000. */
  attemptTimeout?: Duration | undefined;
  /** A `stale` or `bounded` read without an answer after this time is sent to a second node too; default 0 = never. */
  hedgeAfter?: Duration | undefined;
  /** Limits the rate of retries; default 1024 at once and 512 per second. `perSecond: 0` = no limit. */
  budget?: { burst?: number | undefined; perSecond?: number | undefined } | undefined;
  /** After `failures` in a row (default 5; 0 = never) a node is avoided for the time `open` (default 250 to 5000). */
  breaker?: { failures?: number | undefined; open?: Backoff | undefined } | undefined;
}

export interface ClientOptions {
  /** `host:port`, `[::1]:7447` or `unix:/path`. */
  nodes: string | readonly string[];
  /**
   * A hint at the server's number of shards. The client checks it, and if it is too large or too small, corrects it and
   * warns. Without a hint the client finds the number.
   */
  totalShards?: number | undefined;
  /** Routes by `totalShards`, or by `shards` in the URL, and never corrects it; needs one of them. */
  pinShards?: boolean | undefined;
  /** The time limit of each call, retries included; default 5 s. */
  timeout?: Duration | undefined;
  /** Enables TLS; `true` uses the default CA certificates, which the README lists. */
  tls?: boolean | TlsOptions | undefined;
  /** Sent with every request. A function is called whenever another token is needed. */
  token?: string | ((reason: TokenReason) => Token | Promise<Token>) | undefined;
  /** Sends the token over connections without TLS too, where anyone on the network can read it. */
  allowPlaintextToken?: boolean | undefined;
  /** The maximum bytes of key plus value; default 131,062. NoriKV 0.1.0 can't read larger entries after a restart. */
  maxEntrySize?: number | undefined;
  /** Put before every key. It counts towards the size limits, and does not apply to vectors. */
  keyPrefix?: Bytes | undefined;
  retry?: RetryOptions | undefined;
  /** The default of `repeatable` for puts and removes without a condition or an idempotency key of your own. */
  repeatable?: boolean | undefined;
  /**
   * Sends the waiting writes of one key as one: of puts the last, updates applied in order. A write that a later one of
   * its group has replaced gets a version that matches no key. Default true.
   */
  combineWrites?: boolean | undefined;
  /**
   * While every node is down, calls that were not sent end at once with `UNAVAILABLE`, instead of waiting for their
   * timeout. Watches and bulk writes still wait.
   */
  failFast?: boolean | undefined;
  /**
   * How many calls may wait in the client's queue, beside those in flight. A further call that would have to wait ends
   * with `OVERLOADED`, and is not sent. A `getMany` is up to 1,024 calls; bulk writes are not queued. The default is one
   * call for every 4.5 KiB of Node's old space, shared by the clients of a thread.
   */
  maxQueuedCalls?: number | undefined;
  /**
   * The same limit in bytes of the waiting calls' keys, values and vectors. The default is a quarter of the memory of the
   * machine or container, shared by the clients of a thread.
   */
  maxQueuedBytes?: number | undefined;
}

/** Options that are given beside a URL, and override its parameters. */
export type UrlClientOptions = Omit<ClientOptions, 'nodes'>;

export interface ConnectOptions {
  /** The time limit of the whole search; default 60 s. */
  timeout?: Duration | undefined;
  signal?: AbortSignal | undefined;
}

export interface ReadyOptions {
  timeout?: Duration | undefined;
  /** Ends the wait with an AbortError. */
  signal?: AbortSignal | undefined;
  allNodes?: boolean | undefined;
}

export interface WatchOptions {
  /** Ends the loop with an AbortError. */
  signal?: AbortSignal | undefined;
}

export interface WatchKeyOptions extends WatchOptions {
  /** The longest time between two polls; default 1 s. */
  interval?: Duration | undefined;
  /** Gives strings instead of Buffers. For `json`, see `JsonOptions`. */
  encoding?: 'utf8' | undefined;
}

export interface CloseOptions {
  /** The time that pending calls get; default 5 s. If it is given, it also limits the wait for shards that are being opened. */
  grace?: Duration | undefined;
}

export interface CallOptions {
  /** Overrides the client's `timeout`. Waiting in a queue that makes progress does not count. */
  timeout?: Duration | undefined;
  /** Ends the call with an AbortError. A write that had been sent may still be applied. */
  signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /** How fresh the value has to be; default `lease`. */
  consistency?: 'lease' | 'linearizable' | 'stale' | 'bounded' | undefined;
}

/** `utf8`: values are strings. `json`: they pass through `JSON.stringify` and `JSON.parse`. Without: the client's, or else Buffers. */
export type Encoding = 'utf8' | 'json';

export interface GetOptions extends ReadOptions {
  /** Returns strings instead of Buffers. For `json`, see `JsonOptions`. */
  encoding?: 'utf8' | undefined;
}

/** What a client's calls use when they name no encoding. `buffer`: values are Buffers. */
export type DefaultEncoding = Encoding | 'buffer';

/** A value as a client with this default encoding returns it. */
export type ValueOf<Default extends DefaultEncoding, Json = unknown> =
  Default extends 'json' ? Json : Default extends 'utf8' ? string : Buffer;
/** A value as such a client takes it. */
export type InputOf<Default extends DefaultEncoding, Json = unknown> = [Default] extends ['json'] ? Json : Bytes;
/** The bound of `T` in `get<T>(key)`: only a client for JSON lets a call name the type of its value. */
export type JsonOf<Default extends DefaultEncoding> = 'json' extends Default ? unknown : never;

/** Options that name no encoding. The call uses the client's, so by default it returns Buffers. */
export type BufferOptions<Options> = Options & { encoding?: undefined };
/** Options of a call that returns strings. */
export type TextOptions<Options> = Options & { encoding: 'utf8' };
/** Options of a call whose values are JSON. */
export type JsonOptions<Options> = Omit<Options, 'encoding'> & { encoding: 'json' };
/** Options of a call that returns Buffers, whatever the default of its client. */
export type RawOptions<Options> = Omit<Options, 'encoding'> & { encoding: 'buffer' };
export type AnyEncoding<Options> = Options | JsonOptions<Options>;

export interface WriteOptions extends CallOptions {
  /** Lets the client retry the write after a lost connection. `true` generates a key; never reuse your own. */
  idempotencyKey?: string | boolean | undefined;
}

export interface RemoveOptions extends WriteOptions {
  /**
   * Repeats the write after an unknown outcome, until its timeout. It may then be applied twice, and overwrite what
   * another program has written in between. The write is also repeated if its read-back is late and finds another
   * program's value. Not with a condition or an idempotency key of your own.
   */
  repeatable?: boolean | undefined;
}

export interface TtlOptions {
  /** The time to live. It needs `unenforced`, or the call fails with `NOT_SUPPORTED`. */
  ttl?: Duration | undefined;
  /**
   * Accepts that the server does not enforce `ttl`. NoriKV 0.1.0 forgets it at a restart and at every flush, about
   * every 30 s on an active shard. The key then stays forever, even if it had expired. Expiry can also uncover an older
   * value. To rely on an expiry, store it in the value.
   */
  unenforced?: boolean | undefined;
}

export interface PutOptions extends RemoveOptions, TtlOptions {
  /** Writes only if the key is missing. */
  ifAbsent?: boolean | undefined;
  /** Writes only if the key has this version. An explicit `undefined` is refused, unless `ifAbsent` is true. */
  ifVersion?: Version | undefined;
  encoding?: Encoding | undefined;
}

export interface UpdateOptions extends CallOptions, TtlOptions {
  /** Lets the client retry a write after a lost connection. */
  idempotencyKey?: boolean | undefined;
  /** Uses strings instead of Buffers. For `json`, see `JsonOptions`. */
  encoding?: 'utf8' | undefined;
}

/** An array, a Set, a generator, but not a string. */
export type KeyList = Iterable<Bytes> & object;

/** An array, a Map, a generator, a stream of objects, but not a string or a stream of bytes. */
export type Source<Item> = (Iterable<Item> | AsyncIterable<Item>) & object;

/** Numbers of entries so far. */
export interface BulkProgress {
  succeeded: number;
  failed: number;
}

export interface RemoveManyOptions {
  /** The time limit of each entry; overrides the client's `timeout`. */
  timeout?: Duration | undefined;
  /** Stops the call with a BulkError that has the code `CANCELLED`. */
  signal?: AbortSignal | undefined;
  /**
   * As for a single write. If neither this nor the client's option is set, an entry is still repeated after an unknown
   * outcome, but not if a late read-back finds another program's value.
   */
  repeatable?: boolean | undefined;
  /** The call stops when so many entries have failed or were skipped; default 10,000. */
  maxFailures?: number | undefined;
  /** Called when the numbers have changed. If it throws, no further entries are taken from the source. */
  progress?: ((progress: BulkProgress) => void) | undefined;
}

export interface PutManyOptions extends RemoveManyOptions, TtlOptions, Pick<PutOptions, 'encoding'> {}

export interface IndexOptions extends WriteOptions {
  /** Of each vector, 1 to 4096. */
  dimensions: number;
  /** Default `euclidean`. */
  distance?: 'euclidean' | 'cosine' | 'inner_product' | undefined;
  /** `hnsw` (the default) is approximate, `brute_force` exact. */
  type?: 'hnsw' | 'brute_force' | undefined;
}

export interface SearchOptions extends ReadOptions {
  /** Whether each match has its `vector`. */
  includeVectors?: boolean | undefined;
}
