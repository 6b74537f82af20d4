import { checkKey, checkOptions } from './checks';
import { decode } from './codec';
import { type NativeError, type NorikvError, toError } from './errors';
import type { Events } from './events';
import type { AnyEncoding, Bytes, Entry, WatchKeyOptions } from './options';

/** The state of a watched key, a change of it, or the start or end of an outage. null is a missing key. */
export type KeyEvent<Value = Buffer> = { key: Bytes } & (
  | { change: 'current'; before: Entry<Value> | null; after: Entry<Value> | null; error?: undefined }
  | { change: 'created'; before: null; after: Entry<Value>; error?: undefined }
  | { change: 'updated'; before: Entry<Value>; after: Entry<Value>; error?: undefined }
  | { change: 'removed'; before: Entry<Value>; after: null; error?: undefined }
  | ({ change: 'interrupted'; error: NorikvError } & LastState<Value>)
  | ({ change: 'resumed'; error?: undefined } & LastState<Value>)
);

/** Both repeat the last state; they are undefined if the key has not been read yet. */
interface LastState<Value> {
  before: Entry<Value> | null | undefined;
  after: Entry<Value> | null | undefined;
}

interface NativeKeyEvent {
  change: KeyEvent['change'] | 'rejected';
  before: Entry | null;
  after: Entry | null;
  error: NativeError | null;
}

/** `Client.watchKey`. */
export async function* watchKey(events: Events, key: Bytes,
                                options: AnyEncoding<WatchKeyOptions>): AsyncGenerator<KeyEvent<unknown>, void, undefined> {
  checkOptions('watchKey', options);
  checkKey(key);
  const { interval, encoding, signal } = options;
  let wasRead = false;
  const decoded = (entry: Entry | null) => (wasRead ? entry && { ...entry, value: decode(key, entry.value, encoding) } : undefined);
  const source = events.follow<NativeKeyEvent>(signal, (native, id, listener) => native.watchKey(id, key, listener, interval));
  for await (const { change, before, after, error } of source) {
    if (change === 'rejected') throw toError(error, undefined, key);
    wasRead ||= change === 'current';
    const event = { change, key, before: decoded(before), after: decoded(after) };
    yield (error === null ? event : { ...event, error: toError(error, undefined, key) }) as KeyEvent<unknown>;
  }
}
