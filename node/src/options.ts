/// <reference types="node" preserve="true" />

/**
 * A key or a value: a string is stored as UTF-8. A string with a lone surrogate is refused with a `TypeError`, and so
 * is a detached `Uint8Array`, such as one that was transferred to a worker. An add-on's empty buffer can be detached
 * too, so pass `''` in its place.
 */
export type Bytes = string | Uint8Array;

/**
 * Milliseconds, or a `Temporal.Duration` without months and years, whose length varies. A day counts as 24 hours.
 * TypeScript knows `Temporal` if your `lib` has `esnext` or `esnext.temporal`.
 */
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
  /** The trusted CA certificates. They replace the default ones: see docs/reference.md#ca-certificates-in-node. */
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

/**
 * Here and in every call, an unknown option or one of the wrong type fails with `INVALID_ARGUMENT`. For the client's
 * option `encoding`, see `DefaultEncoding`.
 */
export interface ClientOptions {
  /** `host:port`, `[::1]:7447` or `unix:/path`. Use it with `new Client(options)`, in place of a URL. */
  nodes: string | readonly string[];
  /**
   * A hint at the server's number of shards. The client checks it, and if it is too large or too small, corrects it and
   * warns. Without a hint the client finds the number. The URL parameter is `shards`.
   */
  totalShards?: number | undefined;
  /** Routes by `totalShards`, or by `shards` in the URL, and never corrects it; needs one of them. */
  pinShards?: boolean | undefined;
  /** The time limit of each call, retries included; default 5 s. */
  timeout?: Duration | undefined;
  /** Enables TLS; `true` uses the default CA certificates: see docs/reference.md#ca-certificates-in-node. */
  tls?: boolean | TlsOptions | undefined;
  /** A bearer token for every request. A function is called again when its token is about to expire or is refused. */
  token?: string | ((reason: TokenReason) => Token | Promise<Token>) | undefined;
  /** Sends the token over connections without TLS too, where anyone on the network can read it. */
  allowPlaintextToken?: boolean | undefined;
  /** The maximum bytes of key plus value; default 131,062. NoriKV 0.1.0 can't read larger entries after a restart. */
  maxEntrySize?: number | undefined;
  /** Put before every key. It counts towards the size limits, and does not apply to vectors. */
  keyPrefix?: Bytes | undefined;
  retry?: RetryOptions | undefined;
  /**
   * The default of `repeatable` for puts and removes; default false. It has no effect on those with a condition or an
   * idempotency key of your own. `true` also applies to bulk writes.
   */
  repeatable?: boolean | undefined;
  /**
   * Sends the waiting writes of one key as one: of puts the last, updates applied in order. A write that a later one of
   * its group has replaced gets a version that matches no key. Default true.
   *
   * With false, the writes of a key run one after the other, and the wait counts towards their `timeout`. With NoriKV
   * 0.1.0 only about 30 can finish within the default timeout. The rest fail with `OVERLOADED`, and are not sent.
   */
  combineWrites?: boolean | undefined;
  /**
   * While every node is unreachable, calls that were not sent end at once with `UNAVAILABLE`, instead of waiting for
   * their timeout. A node that is only silent, as behind an HTTP/2 proxy, does not count
   * (docs/failover.md#when-a-node-is-down). Watches and bulk writes still wait.
   * Default false; the URL parameter is `fail_fast`.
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
  /** Waits until every node has answered, instead of one. */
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

export interface MemberListOptions extends WatchOptions {
  /** Yields a list only when it has not changed for this time. That also delays the first one. */
  debounce?: Duration | undefined;
  /** With `debounce`: yields a list this long after the first change at the latest, even if it keeps changing. */
  maxWait?: Duration | undefined;
}

export interface CloseOptions {
  /** The time that pending calls get; default 5 s. It does not limit the wait for shards that are being opened. */
  grace?: Duration | undefined;
}

export interface CallOptions {
  /** Overrides the client's `timeout`. Waiting in a queue that makes progress does not count. */
  timeout?: Duration | undefined;
  /** Ends the call with an AbortError. A write that had been sent may still be applied. */
  signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /** How fresh the value has to be; default `lease`. NoriKV 0.1.0 treats all levels alike. */
  consistency?: 'lease' | 'linearizable' | 'stale' | 'bounded' | undefined;
}

/**
 * `utf8`: values are strings. `json`: they pass through `JSON.stringify` and `JSON.parse`. A call that names no
 * encoding uses the client's, or else Buffers.
 *
 * With `json`:
 * - Writing a value that JSON can't represent fails with a `TypeError`. Examples are a `Map`, a `Set`, `NaN`, an
 *   invalid `Date`, and `undefined` in an array.
 * - Reading a value that is not JSON fails with a `SyntaxError`, which has a `key` property.
 * - A `Buffer` inside an object comes back as `{ type: 'Buffer', data: [...] }`. Pass that object to `Buffer.from`, or
 *   store the bytes as a base64 string.
 * - `get<User>(key)` sets the type of the result, but does not validate the value.
 */
export type Encoding = 'utf8' | 'json';

export interface GetOptions extends ReadOptions {
  /** Returns strings instead of Buffers. For `json`, see `JsonOptions`. */
  encoding?: 'utf8' | undefined;
}

/**
 * The client's option `encoding`, which its calls use when they name none. With the default, `buffer`, values are
 * Buffers. It also determines the types: on a `Client<'json'>`, you can call `get<User>(key)`.
 */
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
   * program's value. With a condition or an idempotency key of your own, `true` fails with `INVALID_ARGUMENT`.
   */
  repeatable?: boolean | undefined;
}

export interface TtlOptions {
  /**
   * The time to live. It needs `unenforced`, or the call fails with `NOT_SUPPORTED` before anything is read or sent. An
   * `update` without `ttl` stores a value that never expires.
   */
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
  /**
   * Writes only if the key has this version. An explicit `undefined` is refused, unless `ifAbsent` is true. For an
   * entry that may be missing, pass `{ ifVersion: entry?.version, ifAbsent: !entry }`.
   */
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

/**
 * An array, a Map, a generator, a stream of objects, but not a string or a stream of bytes.
 *
 * A collection (an array, a Map, a Set or an iterator of one) is encoded during the call, so you can change it and its
 * contents at once. With a million objects, that blocks the event loop for seconds. Any other source is read as the
 * call proceeds, a few thousand entries ahead.
 *
 * A call that stops early destroys a stream, and closes a `readline` interface. An async generator ends at its next
 * `yield`, and the entry that it yields there is not written.
 *
 * The client can't recognise every web stream of bytes. If it misses one, `removeMany` removes each chunk as if it were
 * a key. It stops with an error at the first chunk whose bytes are text with a line break.
 */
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
   * outcome, but not if a late read-back finds another program's value. It then appears in `failed`, with
   * `maybeApplied` and the reason `concurrent_write`. Set this or the client's option to overwrite that value instead.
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
