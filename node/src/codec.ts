import { isUtf8 } from 'node:buffer';

import { checkBytes, wrongType } from './checks';
import type { Bytes, Encoding } from './options';

/** The bytes to store for a value. Throws a TypeError that mentions `name` if there are none. */
export function encode(name: string, value: unknown, encoding: Encoding | undefined): Bytes {
  if (encoding !== 'json') return checkBytes(name, value);
  // A forgotten `await` would store "{}".
  const isPromise = typeof (value as PromiseLike<unknown> | undefined)?.then === 'function';
  const text = isPromise ? undefined : JSON.stringify(value);
  if (text === undefined) throw wrongType(name, 'a value that JSON can represent', value);
  return text;
}

/** The value of stored bytes; shares no memory with them. */
export function decode(stored: Bytes, encoding: Encoding | undefined): unknown {
  const bytes = Buffer.from(stored as string);
  if (encoding === undefined) return bytes;
  return encoding === 'json' ? JSON.parse(bytes.toString()) : bytes.toString();
}

/** Translates between the application's keys and the stored ones, which begin with `keyPrefix`. */
export class Keys {
  readonly #prefix: Bytes;

  constructor(prefix: Bytes = '') {
    this.#prefix = typeof prefix === 'string' ? prefix : Buffer.from(prefix);
  }

  /** Throws a TypeError for what is no key. */
  stored(given: unknown): Bytes {
    const key = checkBytes('key', given);
    const prefix = this.#prefix;
    if (prefix.length === 0) return key;
    if (typeof prefix === 'string' && typeof key === 'string') return prefix + key;
    return Buffer.concat([Buffer.from(prefix as string), Buffer.from(key as string)]);
  }

  /** The application's key, as a string if it is UTF-8. */
  given(stored: Buffer): string | Buffer {
    const key = stored.subarray(Buffer.byteLength(this.#prefix));
    return isUtf8(key) ? key.toString() : key;
  }
}
