import { inspect } from 'node:util';
import { isArrayBufferView, isBoxedPrimitive, isDate, isMap, isNativeError, isNumberObject, isSet } from 'node:util/types';

import { checkBytes, isBytes, kindOf, typeError, wrongType } from './checks';
import type { Bytes, Encoding } from './options';

/** The bytes to store for a value. Throws a TypeError that mentions `name` if there are none. */
export function encode(name: string, value: unknown, encoding: Encoding | undefined): Bytes {
  if (encoding !== 'json') return plainBytes(name, value);
  const expected = 'a value that JSON can represent';
  const text = JSON.stringify(value, function (this: Record<string, unknown>, property, part: unknown) {
    // The `toJSON` of an invalid Date has already returned null.
    const isInvalidDate = part === null && isDate(this[property]);
    if (!isInvalidDate && !isLostInJson(part, Array.isArray(this))) return part;
    const place = property === '' ? name : `the property ${inspect(property)} in ${name}`;
    throw isInvalidDate ? typeError(`${place} must be ${expected}, not an invalid Date`) : wrongType(place, expected, part);
  });
  if (text === undefined) throw wrongType(name, expected, value);
  return text;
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
  return isMap(value) || isSet(value) || isNativeError(value) || isArrayBufferView(value) || Object.keys(value).length === 0;
}

/** The value of a key's stored bytes; shares no memory with them. */
export function decode(key: Bytes, stored: Bytes, encoding: Encoding | undefined): unknown {
  const bytes = Buffer.from(stored as string);
  if (encoding === undefined) return bytes;
  return encoding === 'json' ? parse(key, bytes.toString()) : bytes.toString();
}

/** Throws a SyntaxError that names the key. */
export function parse(key: Bytes, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    const error = new SyntaxError(`the value of the key ${inspect(key)} is not JSON: ${(cause as Error).message}`, { cause });
    throw Object.assign(error, { key });
  }
}
