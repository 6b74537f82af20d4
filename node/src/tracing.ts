import * as diagnostics from 'node:diagnostics_channel';

import type { Bytes } from './options';

/** What a message of the tracing channel says about its call. */
export interface TracedCall {
  /** The method, such as `get` or `vectors.search`. */
  operation: string;
  /** The string or a copy of the bytes; for vectors the name of the index; undefined for calls with many keys. */
  key: Bytes | undefined;
  result?: unknown;
  error?: unknown;
}

// Node has tracing channels since 18.19.
const channel = diagnostics.tracingChannel?.('norikv:call') as diagnostics.TracingChannel | undefined;

/** Runs a call, and publishes its events if there are subscribers. */
export function traced<T>(client: object, operation: string, key: Bytes | undefined, call: () => Promise<T>): Promise<T> {
  // `channel.hasSubscribers` needs Node 20.13.
  const subscribed = channel !== undefined && (channel.start.hasSubscribers || channel.end.hasSubscribers ||
    channel.asyncStart.hasSubscribers || channel.asyncEnd.hasSubscribers || channel.error.hasSubscribers);
  if (!subscribed) return call();
  return channel.tracePromise(call, { client, operation, key } satisfies TracedCall & { client: object }) as unknown as Promise<T>;
}
