import { tracingChannel } from 'node:diagnostics_channel';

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

const channel = tracingChannel<TracedCall & { client: object }>('norikv:call');

/** Runs a call, and publishes its events if there are subscribers. */
export function traced<T>(client: object, operation: string, key: Bytes | undefined, call: () => Promise<T>): Promise<T> {
  if (!channel.hasSubscribers) return call();
  return channel.tracePromise(call, { client, operation, key });
}
