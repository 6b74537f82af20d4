import { isUint8Array } from 'node:util/types';

import { invalid } from './errors';

/** Stands in for the value of an item that is no pair. */
const noPair = Symbol('no pair');

/**
 * The items that a collection had at a bulk call. The copy is shallow, because copies of the values could double the
 * memory of a large load.
 */
export class Snapshot {
  readonly items: Iterator<unknown>;
  /** The `byteLength` of each item; undefined if no item has bytes. */
  #lengths: Uint32Array | undefined;

  constructor(collection: Iterable<unknown>) {
    if (Array.isArray(collection)) {
      const items = collection.slice();
      this.#recordLengths(items.length, (index) => byteLength(items[index]));
      this.items = items[Symbol.iterator]();
      return;
    }
    // A Map makes a new pair for each entry. Keeping those would take four times as much heap as two arrays.
    const [keys, values]: unknown[][] = [[], []];
    for (const item of collection) {
      const isPair = Array.isArray(item) && item.length === 2;
      keys.push(isPair ? item[0] : item);
      values.push(isPair ? item[1] : noPair);
    }
    this.#recordLengths(keys.length, (index) => byteLength(joined(keys[index], values[index])));
    this.items = allJoined(keys, values);
  }

  /** Throws if the item has lost its memory since the call. It would otherwise look like an empty key or value. */
  check(index: number, item: unknown): void {
    if (this.#lengths === undefined || this.#lengths[index] === byteLength(item)) return;
    throw invalid('the length of the key or value has changed since the call, as when its buffer is detached or resized, ' +
                  'so it was not sent; pass a copy, such as Buffer.from(bytes)');
  }

  #recordLengths(count: number, lengthAt: (index: number) => number): void {
    for (let index = 0; index < count; index += 1) {
      const length = lengthAt(index);
      if (length === 0) continue;
      this.#lengths ??= new Uint32Array(count);
      this.#lengths[index] = length;
    }
  }
}

function joined(key: unknown, value: unknown): unknown {
  return value === noPair ? key : [key, value];
}

function* allJoined(keys: unknown[], values: unknown[]): Generator<unknown> {
  for (const [index, key] of keys.entries()) yield joined(key, values[index]);
}

/** The total length of the Uint8Arrays in a key or a pair. */
function byteLength(item: unknown): number {
  return Array.isArray(item) ? lengthIfBytes(item[0]) + lengthIfBytes(item[1]) : lengthIfBytes(item);
}

function lengthIfBytes(part: unknown): number {
  return typeof part === 'object' && isUint8Array(part) ? part.length : 0;
}
