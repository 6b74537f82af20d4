import { copy } from './buffers';
import { copyKey, typeError, wrongType } from './checks';
import type { Codec } from './codec';
import { messageOf, NorikvError, unsent } from './errors';
import type { Bytes } from './options';

/** An entry of a bulk call that no later change by the program affects. */
export type BulkEntry = { key: Bytes; value: Bytes; error?: undefined } | { key: unknown; error: NorikvError };

/** Checks, encodes and copies an item of a source. Never throws. */
export type Convert = (item: unknown) => BulkEntry;

/** Encodes and copies a value. Throws if it is invalid. */
type Store = (value: unknown) => Bytes;

// Remembering the copy of a shorter value would cost more than copying it again.
const minSharedBytes = 1024;

/** The conversion for `removeMany`. */
export function keyToEntry(key: unknown): BulkEntry {
  try {
    return { key: copyKey(key), value: '' };
  } catch (cause) {
    return invalidEntry(key, cause);
  }
}

/** The conversion for `putMany`. A generator may refill an object, so only entries of a collection share their copy. */
export function pairConversion(codec: Codec, isCollection: boolean): Convert {
  const store: Store = (value) => storedValue(codec, value);
  const chosen = isCollection ? oncePerObject(store) : store;
  return (pair) => pairToEntry(pair, chosen);
}

function pairToEntry(pair: unknown, store: Store): BulkEntry {
  const key: unknown = Array.isArray(pair) ? pair[0] : pair;
  try {
    if (!Array.isArray(pair)) throw wrongType('an entry', 'an array of key and value', pair);
    if (pair.length > 2) throw typeError('an entry must have only a key and a value; options apply to the whole call');
    return { key: copyKey(key), value: store(pair[1]) };
  } catch (cause) {
    return invalidEntry(key, cause);
  }
}

function storedValue(codec: Codec, value: unknown): Bytes {
  const bytes = codec.encode('value', value);
  // The JSON of a whole collection may not fit in the heap, and a Buffer is outside of it.
  return codec.encoding === 'json' ? Buffer.from(bytes) : copy(bytes);
}

function oncePerObject(store: Store): Store {
  const copies = new Map<unknown, Bytes>();
  return (value) => {
    if (typeof value !== 'object') return store(value);
    const bytes = copies.get(value) ?? store(value);
    if (bytes.length >= minSharedBytes) copies.set(value, bytes);
    return bytes;
  };
}

function invalidEntry(key: unknown, cause: unknown): BulkEntry {
  return { key, error: new NorikvError(unsent('INVALID_ARGUMENT', messageOf(cause)), { cause }) };
}

/**
 * Converts all items at once, and returns the entries. It leaves the items after `maxFailures` invalid ones until they
 * are asked for, because the call stops there and each error is large.
 */
export function convertNow(items: Iterable<unknown>, convert: Convert, maxFailures: number): Generator<BulkEntry> {
  const entries: BulkEntry[] = [];
  const rest: unknown[] = [];
  let failures = 0;
  for (const item of items) {
    if (failures === maxFailures) {
      rest.push(item);
      continue;
    }
    const entry = convert(item);
    entries.push(entry);
    if (entry.error !== undefined) failures += 1;
  }
  return followedBy(entries, rest, convert);
}

function* followedBy(entries: BulkEntry[], rest: unknown[], convert: Convert): Generator<BulkEntry> {
  yield* entries;
  for (const item of rest) yield convert(item);
}
