import { checkOptions, copyKey } from './checks';
import type { Codec, WithEncoding } from './codec';
import { milliseconds } from './durations';
import type { Loop } from './ending';
import { type NativeError, type NorikvError, toError } from './errors';
import type { Events } from './events';
import type { Bytes, Entry, WatchKeyOptions } from './options';

/**
 * An event of `watchKey`. In `before` and `after`, null is a missing key. `change` is one of these:
 * - `current`: the key's initial state, from the first successful read.
 * - `created`, `updated`, `removed`: the key has changed.
 * - `interrupted`: the key can't be read, and `error` says why. There is one such event for each outage.
 * - `resumed`: the key can be read again.
 * - `invalid`: the encoding is `json`, but the value is not JSON.
 */
export type KeyEvent<Value = Buffer> = { key: Bytes } & (
  | { change: 'current'; before: Entry<Value> | null; after: Entry<Value> | null; error?: undefined }
  | { change: 'created'; before: null; after: Entry<Value>; error?: undefined }
  | { change: 'updated'; before: Entry<Value>; after: Entry<Value>; error?: undefined }
  | { change: 'removed'; before: Entry<Value>; after: null; error?: undefined }
  | ({ change: 'invalid'; error: SyntaxError & { key: Bytes } } & LastState<Value>)
  | ({ change: 'interrupted'; error: NorikvError } & LastState<Value>)
  | ({ change: 'resumed'; error?: undefined } & LastState<Value>)
);

/** Both repeat the last valid state; they are undefined if there has been none. */
interface LastState<Value> {
  before: Entry<Value> | null | undefined;
  after: Entry<Value> | null | undefined;
}

interface NativeKeyEvent {
  change: Exclude<KeyEvent['change'], 'invalid'> | 'rejected';
  after: Entry | null;
  error: NativeError | null;
}

/** undefined before the first valid state. */
type State = Entry | null | undefined;

/** `Client.watchKey`. It starts at the first `next()`. */
export async function* watchKey(events: Events, clientCodec: Codec, givenKey: Bytes,
                                options: WithEncoding<WatchKeyOptions>, ended: AbortSignal): Loop<KeyEvent<unknown>> {
  checkOptions('watchKey', options);
  const key = copyKey(givenKey);
  const { signal } = options;
  const interval = milliseconds(options.interval);
  const codec = clientCodec.forCall(options);
  const decoded = (entry: State) => entry && { ...entry, value: codec.decode(key, entry.value) };
  const event = (change: KeyEvent['change'], before: State, after: State, error?: unknown) =>
    ({ change, key, before: decoded(before), after: decoded(after), ...(error ? { error } : {}) }) as KeyEvent<unknown>;
  let last: State;
  const source = events.follow<NativeKeyEvent>(signal, ended, (native, id, listener) => native.watchKey(id, key, listener, interval));
  for await (const { change, after, error } of source) {
    if (change === 'rejected') throw toError(error, undefined, key);
    if (change === 'interrupted' || change === 'resumed') {
      yield event(change, last, last, error && toError(error, undefined, key));
      continue;
    }
    let next: KeyEvent<unknown>;
    try {
      next = event(changeOf(last, after), last === undefined ? after : last, after);
      last = after;
    } catch (notJson) {
      next = event('invalid', last, last, notJson);
    }
    yield next;
  }
}

/** The add-on's own `change` can refer to an invalid value, which the caller has not seen. */
function changeOf(last: State, after: Entry | null): KeyEvent['change'] {
  if (last) return after ? 'updated' : 'removed';
  return last === null && after ? 'created' : 'current';
}
