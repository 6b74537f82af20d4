/// <reference types="node" preserve="true" />

/** A key or a value: a string is stored as UTF-8. */
export type Bytes = string | Uint8Array;

/** Identifies one state of a key. Compare it with `===`; there is no order. */
export type Version = string & { readonly version: unique symbol };

/** The value and version of an existing key. */
export interface Entry<Value = Buffer> {
  value: Value;
  version: Version;
}

/** Certificates and keys are in PEM format. */
export interface TlsOptions {
  /** The trusted certificate authorities; default: those that Node trusts. */
  ca?: string | Buffer | (string | Buffer)[];
  /** The client's certificate and its private key, for nodes that ask for one. */
  cert?: string | Buffer;
  key?: string | Buffer;
  /** The name to verify a node's certificate against, instead of the host in `nodes`. */
  serverName?: string;
}

/** Why a token is requested: there is none yet, it expires soon, or a node rejected it. */
export type TokenReason = 'first' | 'expiring' | 'refused';

/** A bearer token, optionally with the milliseconds until it expires. */
export type Token = string | { token: string; expiresIn?: number };

export interface ClientOptions {
  /** `host:port`, `[::1]:7447` or `unix:/path`. */
  nodes: string | string[];
  /** The server's number of shards, which the client can not query; default 1024. */
  totalShards?: number;
  /** Milliseconds for each call, retries included; default 5000. */
  timeout?: number;
  /** Enables TLS; `true` uses the certificate authorities that Node trusts. */
  tls?: boolean | TlsOptions;
  /** Sent with every request. A function is called whenever another token is needed. */
  token?: string | ((reason: TokenReason) => Token | Promise<Token>);
  /** Sends the token over connections without TLS too, where anyone on the network can read it. */
  allowPlaintextToken?: boolean;
  /** The maximum bytes of key plus value; default 131,062. NoriKV 0.1.0 can't read larger entries after a restart. */
  maxEntrySize?: number;
}

export interface CallOptions {
  /** Overrides the client's `timeout`, in milliseconds. It starts when the call leaves the client's queue. */
  timeout?: number;
  /** Ends the call with an AbortError. A write that had been sent may still be applied. */
  signal?: AbortSignal;
}

export interface GetOptions extends CallOptions {
  /** How fresh the value has to be; default `lease`. */
  consistency?: 'lease' | 'linearizable' | 'stale' | 'bounded';
  /** Returns strings instead of Buffers. */
  encoding?: 'utf8';
}

/** Options of a call that returns strings. */
export type TextOptions<Options> = Options & { encoding: 'utf8' };

export interface RemoveOptions extends CallOptions {
  /** Lets the client retry the write after a lost connection. `true` generates a key; never reuse your own. */
  idempotencyKey?: string | true;
}

export interface PutOptions extends RemoveOptions {
  /**
   * Time to live in milliseconds. NoriKV 0.1.0 forgets it at a restart and at every flush, about every 30 s on an
   * active shard, and expiry can uncover an older value.
   */
  ttl?: number;
  /** Writes only if the key is missing. */
  ifAbsent?: boolean;
  /** Writes only if the key has this version. */
  ifVersion?: Version;
}

export interface UpdateOptions extends CallOptions {
  /**
   * Time to live in milliseconds. NoriKV 0.1.0 forgets it at a restart and at every flush, about every 30 s on an
   * active shard, and expiry can uncover an older value.
   */
  ttl?: number;
  /** Lets the client retry a write after a lost connection. */
  idempotencyKey?: true;
  /** Uses strings instead of Buffers. */
  encoding?: 'utf8';
}
