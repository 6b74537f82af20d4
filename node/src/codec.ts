import { isUtf8 } from 'node:buffer';
import { inspect } from 'node:util';
import { isArrayBufferView, isBoxedPrimitive, isDate, isMap, isNumberObject, isSet } from 'node:util/types';

import { checkBytes, checkNotDetached, isBytes, kindOf, typeError, wrongType } from './checks';
import { invalid, withKey } from './errors';
import { hasInexactNumber } from './json_numbers';
import type { Bytes, DefaultEncoding } from './options';

const representable = 'a value that JSON can represent';

/** Options of a call or of a client with any of the encodings. */
export type WithEncoding<Options> = Omit<Options, 'encoding'> & { encoding?: DefaultEncoding | undefined };

/** Converts between the values of a program and stored bytes. */
export class Codec {
  /** `isDefault`: whether the encoding is that of the client, and the call has not asked for it. */
  constructor(readonly encoding: DefaultEncoding, private readonly isDefault = true) {}

  /** The codec of a call, if this is that of its client. */
  forCall({ encoding }: WithEncoding<object>): Codec {
    return encoding === undefined ? this : new Codec(encoding, false);
  }

  /** The bytes to store for a value. Throws a TypeError that mentions `name` if there are none. */
  encode(name: string, value: unknown): Bytes {
    if (this.encoding !== 'json') return plainBytes(name, value);
    // The `toJSON` of a Buffer would store a list of numbers, which does not come back as a Buffer.
    if (this.isDefault && isArrayBufferView(value))
      throw wrongType(name, representable, value, "the option { encoding: 'buffer' } stores bytes");
    return jsonText(name, value);
  }

  /** The value of a key's stored bytes; shares no memory with them. */
  decode(key: Bytes, stored: Bytes): unknown {
    const bytes = Buffer.from(stored as string);
    if (this.encoding === 'buffer') return bytes;
    return this.encoding === 'json' ? parse(key, bytes.toString()) : bytes.toString();
  }

  /** Throws if `decode` loses data of these bytes, so that an update would store the loss. */
  checkLossless(key: Bytes, stored: Buffer): void {
    if (this.encoding === 'buffer') return;
    if (!isUtf8(stored)) throw lossError(key, "is not valid UTF-8; update it with { encoding: 'buffer' }");
    if (this.encoding === 'json' && hasInexactNumber(stored.toString())) {
      throw lossError(key, "has a number that JavaScript would change; update it with { encoding: 'utf8' } and a JSON " +
                           'parser that keeps such numbers, or store them as strings');
    }
  }
}

/** A property for a message. `inspect` passes the characters that reorder text or separate lines. */
function quoted(name: string): string {
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
  return inspect(name, { breakLength: Number.POSITIVE_INFINITY }).replace(/[\p{Bidi_Control}\u2028\u2029]/gu, escaped);
}

function lossError(key: Bytes, problem: string): Error {
  return withKey(invalid(`the update would lose data, because the key's value ${problem}`), key);
}

function jsonText(name: string, value: unknown): string {
  const text = JSON.stringify(value, function (this: Record<string, unknown>, property, part: unknown) {
    // The `toJSON` of a detached Buffer has already returned an empty one.
    if (isEmptyBufferJson(part)) checkNotDetached(placeOf(property, name), this[property]);
    // The `toJSON` of an invalid Date has already returned null.
    const isInvalidDate = part === null && isDate(this[property]);
    if (!isInvalidDate && !isLostInJson(part, Array.isArray(this))) return part;
    const place = placeOf(property, name);
    throw isInvalidDate ? typeError(`${place} must be ${representable}, not an invalid Date`) : wrongType(place, representable, part);
  });
  if (text === undefined) throw wrongType(name, representable, value);
  return text;
}

function isEmptyBufferJson(part: unknown): boolean {
  if (typeof part !== 'object' || part === null) return false;
  const json = part as { type?: unknown; data?: unknown[] };
  return json.type === 'Buffer' && json.data?.length === 0;
}

function placeOf(property: string, name: string): string {
  return property === '' ? name : `the property ${quoted(property)} in ${name}`;
}

function plainBytes(name: string, value: unknown): Bytes {
  if (!isBytes(value) && ['Object', 'Array', 'Date', 'number', 'boolean', 'null'].includes(kindOf(value)))
    throw wrongType(name, 'a string or a Uint8Array', value, "the option { encoding: 'json' } stores it as JSON");
  return checkBytes(name, value);
}

/** Whether `JSON.stringify` would replace a value without `toJSON` by `null`, or drop its content. */
function isLostInJson(value: unknown, isElement: boolean): boolean {
  if (typeof value === 'number' || isNumberObject(value)) return !Number.isFinite(Number(value));
  if (value === undefined || typeof value === 'function' || typeof value === 'symbol') return isElement;
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  if (typeof (value as PromiseLike<unknown>).then === 'function') return true;  // a forgotten `await`
  if (kindOf(value) === 'Object' || isBoxedPrimitive(value)) return false;
  return isMap(value) || isSet(value) || Error.isError(value) || isArrayBufferView(value) || Object.keys(value).length === 0;
}

/**
 * Throws a SyntaxError that has the key as a property. Its message has the key's `index` in a list, if there is one. It omits
 * the parser's error, which quotes the value.
 */
export function parse(key: Bytes, text: string, index?: number): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw withKey(new SyntaxError(`the value of the key ${index === undefined ? '' : `at index ${index} `}is not JSON`), key);
  }
}
