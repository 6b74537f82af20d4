import type { EventEmitter } from 'node:events';

import { Client as Implementation } from './client';
import type { BufferOptions, ClientOptions, ConnectOptions, DefaultEncoding, UrlClientOptions } from './options';
import type { TracedCall } from './tracing';

// The class is exported as an interface and a constant. As a generic class it would lose its default in `instanceof`
// and `InstanceType`, and `new Client<'json'>(url)` would compile without the option.

/**
 * A client of one cluster. It connects automatically, and keeps the process alive only while calls are pending or the
 * server opens a shard for it. A limited number of calls are in flight. The rest are queued, up to `maxQueuedCalls` and
 * `maxQueuedBytes`, whose defaults fit the memory. `Default` is the client's option `encoding`.
 */
export interface Client<in out Default extends DefaultEncoding = 'buffer'> extends Implementation<Default> {}

/** Options of a client with a default encoding. */
export type EncodedOptions<Options, Default extends DefaultEncoding> = Options & {
  /** For the calls that name no encoding; default `buffer`. */
  encoding: Default;
};

// An argument of type `any` matches the generic signatures, and says nothing about `Default`. So they need a default.
export interface ClientConstructor extends Omit<typeof EventEmitter, 'prototype'> {
  /**
   * A subclass must fit this type. For one with another default encoding, extend a constant such as
   * `const JsonClient: new (url: string, options: { encoding: 'json' }) => Client<'json'> = Client`.
   */
  prototype: Client;

  /** `url`: such as `norikv://a:7447,b?timeout=2s`. */
  new <Default extends DefaultEncoding = 'buffer'>(url: string | URL, options: EncodedOptions<UrlClientOptions, Default>): Client<Default>;
  new <Default extends DefaultEncoding = 'buffer'>(options: EncodedOptions<ClientOptions, Default>): Client<Default>;
  /** `url`: such as `norikv://a:7447,b?timeout=2s`. */
  new (url: string | URL, options?: BufferOptions<UrlClientOptions>): Client;
  new (options: BufferOptions<ClientOptions>): Client;

  /**
   * Finds the server's number of shards, and creates a client with it in place of `totalShards`. You rarely need it,
   * because every client finds the number. It takes a few seconds, and can make NoriKV 0.1.0 open shards that you do
   * not use, each with 256 MiB of disk space: up to all of them if there are at most 32, and otherwise a few. It waits
   * for the shards that it has begun to open, even beyond its timeout.
   */
  connect<Default extends DefaultEncoding = 'buffer'>(options: EncodedOptions<ClientOptions, Default>, how?: ConnectOptions): Promise<Client<Default>>;
  /** With a URL, the second argument has the client's options, and the third those of the search. */
  connect<Default extends DefaultEncoding = 'buffer'>(url: string | URL, options: EncodedOptions<UrlClientOptions, Default>, how?: ConnectOptions): Promise<Client<Default>>;
  connect(url: string | URL, options?: BufferOptions<UrlClientOptions>, how?: ConnectOptions): Promise<Client>;
  connect(options: BufferOptions<ClientOptions>, how?: ConnectOptions): Promise<Client>;
}

export const Client = Implementation as ClientConstructor;

/** The message of the tracing channel `norikv:call`; the same object in all events of a call. */
export interface CallTrace extends TracedCall {
  /** The client that was called. It can have another default encoding than this type says. */
  client: Client;
}
