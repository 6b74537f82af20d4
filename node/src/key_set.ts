import { checkBytes, checkIterable, checkOptions, wrongType } from './checks';
import type { Codec, WithEncoding } from './codec';
import { milliseconds } from './durations';
import type { Loop } from './ending';
import { type NorikvError, toError } from './errors';
import type { Events } from './events';
import type { NativeKeySet } from './native';
import type { Entry, WatchKeyOptions } from './options';
import { setImmediate } from './timers';

/** A list of keys, such as an array or a Set. A string is not one. */
export type KeyNames = Iterable<string> & object;

/** The whole state of the keys of `watchMany`. */
export interface KeySetEvent<Value = Buffer> {
  /**
   * The entry of each key, or null if the store lacks it. Without an `error`, it has every key of the list. With one, it
   * has the last known states, and lacks the keys that have never been read. You can keep it, because it never changes.
   * Later events share its entries, so do not modify those. The keys are in no particular order.
   */
  entries: ReadonlyMap<string, Entry<Value> | null>;
  /** The keys of `entries` that are new or have changed since the last event that the loop got. */
  changed: string[];
  /** The keys that have left the list since then. That says nothing about the store. */
  left: string[];
  /** Why a key can't be read. It is a SyntaxError if the encoding is `json` and a value is not JSON. */
  error: NorikvError | (SyntaxError & { key: string }) | undefined;
}

/** So many values are decoded in one iteration of the event loop. */
const keysPerIteration = 1000;

function checkedKeys(keys: KeyNames): string[] {
  checkIterable('keys', keys);
  return Array.from(keys, (key) => {
    if (typeof key !== 'string') throw wrongType('a key of watchMany', 'a string', key);
    return checkBytes('key', key) as string;
  });
}

/** The decoded entries of a subscription. A key whose value is not JSON keeps its last valid one. */
class Decoded {
  readonly #entries = new Map<string, Entry<unknown> | null>();
  readonly #invalid = new Map<string, unknown>();

  constructor(private readonly codec: Codec) {}

  async take(set: NativeKeySet): Promise<KeySetEvent<unknown>> {
    const taken = set.take();
    for (const key of taken.left) this.#invalid.delete(key);
    const left = taken.left.filter((key) => this.#entries.delete(key));
    const changed: string[] = [];
    for (const [index, key] of taken.changed.entries()) {
      if (index > 0 && index % keysPerIteration === 0) await new Promise<void>((resolve) => setImmediate(resolve));
      if (this.#tryDecode(key, set.entry(key))) changed.push(key);
    }
    const error = (toError(taken.error) ?? this.#invalid.values().next().value) as KeySetEvent['error'];
    return { entries: new Map(this.#entries), changed, left, error };
  }

  #tryDecode(key: string, entry: Entry | null): boolean {
    try {
      this.#entries.set(key, entry && { ...entry, value: this.codec.decode(key, entry.value) });
      this.#invalid.delete(key);
      return true;
    } catch (notJson) {
      this.#invalid.set(key, notJson);
      return false;
    }
  }
}

/** Passes on each list until `stopped` is aborted. A source that waits for its next list is ended only after that one. */
async function passLists(lists: AsyncIterable<KeyNames> | KeyNames[], set: NativeKeySet, stopped: AbortSignal): Promise<void> {
  for await (const keys of lists) {
    if (stopped.aborted) return;
    set.setKeys(checkedKeys(keys));
  }
  set.endKeys();
}

/** The lists for `watchMany`. A single list is copied at once, as the keys of other calls are. */
export function listsOf(keys: KeyNames | AsyncIterable<KeyNames>): AsyncIterable<KeyNames> | KeyNames[] {
  return Symbol.asyncIterator in Object(keys) ? keys as AsyncIterable<KeyNames> : [checkedKeys(keys as KeyNames)];
}

/** `Client.watchMany`. It starts at the first `next()`. */
export async function* watchMany(events: Events, clientCodec: Codec, lists: AsyncIterable<KeyNames> | KeyNames[],
                                 options: WithEncoding<WatchKeyOptions>, ended: AbortSignal): Loop<KeySetEvent<unknown>> {
  checkOptions('watchMany', options);
  const decoded = new Decoded(clientCodec.forCall(options));
  const stopped = new AbortController();
  let failure: { thrown: unknown } | undefined;
  const news = events.followStates<[NativeKeySet, boolean]>(options.signal, ended, (native, id, listener) => {
    const set = native.watchMany(id, (hasEnded) => listener([set, hasEnded]), milliseconds(options.interval));
    passLists(lists, set, stopped.signal).catch((thrown) => {
      failure = { thrown };
      listener([set, true]);
    });
  });
  try {
    for await (const [set, hasEnded] of news) {
      if (failure) throw failure.thrown;
      const event = await decoded.take(set);
      if (hasEnded && event.error) throw event.error;
      if (hasEnded) return;
      yield event;
    }
  } finally {
    stopped.abort();
  }
}
