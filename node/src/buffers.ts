// The client reads a program's Uint8Array only when its call starts. By then the array may have lost its memory, and
// would look like an empty key or value.
import { isMap, isSet, isUint8Array } from 'node:util/types';

import { invalid } from './errors';
import type { Bytes } from './options';

// V8 refuses to add further entries to a Map of this size.
const maxMapSize = 2 ** 24;

let warnedOfDetached = false;

/** A detached array is not refused, because Node also detaches an add-on's empty buffer if its pointer is null. */
export function warnIfDetached(name: string, bytes: Bytes): void {
  if (typeof bytes === 'string' || bytes.length > 0 || warnedOfDetached || hasMemory(bytes)) return;
  warnedOfDetached = true;
  const message = `${name} is a Uint8Array whose buffer is already detached or has shrunk, so it counts as empty; ` +
    'if it had content, copy it with Buffer.from(bytes) while it still has its memory';
  process.emitWarning(message, { type: 'NorikvWarning', code: 'NORIKV_DETACHED_BUFFER' });
}

/** `ArrayBuffer.detached` needs Node 21, but in every version the methods of an array without memory throw. */
function hasMemory(bytes: Uint8Array): boolean {
  try {
    bytes.keys();
    return true;
  } catch {
    return false;
  }
}

/** Throws if a key or value no longer has the `length` that it had at the call. The error has `key` as its key. */
export function checkLength(name: 'key' | 'value', bytes: Bytes, length: number, key = bytes): void {
  if (bytes.length === length) return;
  const error = invalid(`the length of the ${name} has changed from ${length} to ${bytes.length} bytes since the call, ` +
    'because its buffer was detached or resized, so it was not sent; pass a copy, such as Buffer.from(bytes)');
  throw Object.assign(error, { key });
}

export function copy(bytes: Bytes): Bytes {
  return typeof bytes === 'string' ? bytes : Buffer.from(bytes);
}

/** The lengths that the keys and values of a bulk call's source had at the call. */
export class SourceLengths {
  /** The lengths are not kept by position, because the program may add or delete entries during the call. */
  readonly #maps = [new Map<Uint8Array, number>()];

  /** Records an array, a Map or a Set. Reading any other source in advance would consume it. */
  constructor(source: unknown) {
    for (const entry of storedEntries(source)) {
      if (Array.isArray(entry)) {
        this.#record(entry[0]);
        this.#record(entry[1]);
      } else {
        this.#record(entry);
      }
    }
  }

  /** As `checkLength`, if `given` is a Uint8Array that was in the source at the call. */
  check(name: 'key' | 'value', given: unknown, key = given): void {
    if (!isUint8Array(given)) return;
    for (const lengths of this.#maps) {
      const length = lengths.get(given);
      if (length !== undefined) checkLength(name, given, length, key as Bytes);
    }
  }

  #record(given: unknown): void {
    if (typeof given === 'string' || !isUint8Array(given)) return;
    if (this.#maps[0].size === maxMapSize) this.#maps.unshift(new Map());
    this.#maps[0].set(given, given.length);
  }
}

/** Avoids the iterator of a subclass, which may have side effects. */
function storedEntries(source: unknown): Iterable<unknown> {
  if (Array.isArray(source)) return Array.prototype.values.call(source);
  if (isMap(source)) return Map.prototype.entries.call(source);
  return isSet(source) ? Set.prototype.values.call(source) : [];
}
