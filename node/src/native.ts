import { existsSync } from 'node:fs';
import { join } from 'node:path';

import type { ClusterState, Stats } from './cluster';
import type { Bytes, Entry, GetOptions, TokenReason, Version } from './options';

/** Bit flags for the result of a get. */
export const asText = 1;
export const withVersion = 2;

export interface NativeOptions {
  nodes: string[];
  totalShards: number | undefined;
  timeout: number | undefined;
  maxEntrySize: number | undefined;
  tls: { ca: string; cert: string | undefined; key: string | undefined; serverName: string | undefined } | undefined;
  /** Must call `answer` once: with a token and its lifetime in milliseconds, or with undefined and a reason. */
  token: ((reason: TokenReason, answer: (token?: string, more?: number | string) => void) => void) | undefined;
  allowPlaintextToken: boolean | undefined;
}

/**
 * The client of the add-on (addon/client.cpp). It throws and rejects with `NativeError`. `call` is an id for `cancel`;
 * 0 = not cancellable.
 */
export interface NativeClient {
  get(key: Bytes, timeout: number | undefined, call: number, form: number,
      consistency: GetOptions['consistency']): Promise<unknown>;
  /** `condition`: a version, null if the key has to be missing, or undefined. */
  put(key: Bytes, value: Bytes, timeout: number | undefined, call: number, ttl: number | undefined,
      condition: Version | null | undefined, idempotencyKey: string | true | undefined): Promise<Version>;
  remove(key: Bytes, timeout: number | undefined, call: number,
         idempotencyKey: string | true | undefined): Promise<unknown>;
  /** `change` returns the new value, or undefined to keep the entry. */
  update(key: Bytes, change: (entry: Entry | null) => Bytes | undefined, timeout: number | undefined, call: number,
         ttl: number | undefined, idempotencyKey: true | undefined): Promise<Version | null>;
  ready(timeout: number | undefined, allNodes: boolean): Promise<unknown>;
  cancel(call: number): void;
  cluster(): ClusterState;
  stats(): Stats;
  /** Replaces the event's listener, if it has one. */
  subscribe(name: string, listener: (event: unknown) => void): void;
  unsubscribe(name: string): void;
  /** Whether to keep the event loop alive without pending calls. */
  hold(hold: boolean): void;
  close(): Promise<unknown>;
}

interface Addon {
  NativeClient: new (options: NativeOptions) => NativeClient;
}

function load(): Addon {
  const platform = `${process.platform}-${process.arch}`;
  const file = join(__dirname, `${platform}.node`);
  if (!existsSync(file)) throw new Error(`this package of norikv has no add-on for ${platform}`);
  return require(file) as Addon;
}

export const { NativeClient: NativeClientClass } = load();
