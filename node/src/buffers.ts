// The client reads a program's Uint8Array only when its call starts. By then the array may have lost its memory, and
// would look like an empty key or value.
import { isMap, isSet, isUint8Array } from 'node:util/types';

import { invalid } from './errors';
import type { Bytes } from './options';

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
  readonly #keys = new Lengths('key');
  readonly #values = new Lengths('value');

  /** Records an array, a Map or a Set. Reading any other source in advance would consume it. */
  constructor(source: unknown) {
    let index = 0;
    for (const entry of storedEntries(source)) {
      if (Array.isArray(entry)) {
        this.#keys.record(index, entry[0]);
        this.#values.record(index, entry[1]);
      } else {
        this.#keys.record(index, entry);
      }
      index += 1;
    }
  }

  /** As `checkLength`, for the entry at a position of the source. */
  check(index: number, key: unknown, value: unknown): void {
    this.#keys.check(index, key, key);
    this.#values.check(index, value, key);
  }
}

/** Avoids the iterator of a subclass, which may have side effects. */
function storedEntries(source: unknown): Iterable<unknown> {
  if (Array.isArray(source)) return Array.prototype.values.call(source);
  if (isMap(source)) return Map.prototype.entries.call(source);
  return isSet(source) ? Set.prototype.values.call(source) : [];
}

/** Uint8Arrays and their lengths by position. Strings take no room. */
class Lengths {
  readonly #arrays: (Uint8Array | undefined)[] = [];
  readonly #lengths: number[] = [];

  constructor(private readonly name: 'key' | 'value') {}

  record(index: number, given: unknown): void {
    if (typeof given === 'string' || !isUint8Array(given)) return;
    this.#arrays[index] = given;
    this.#lengths[index] = given.length;
  }

  check(index: number, given: unknown, key: unknown): void {
    const recorded = this.#arrays[index];
    if (recorded === undefined) return;
    this.#arrays[index] = undefined;
    // The program may have replaced the entry since the call.
    if (recorded === given) checkLength(this.name, recorded, this.#lengths[index], key as Bytes);
  }
}
