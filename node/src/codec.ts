import { inspect } from 'node:util';
import { isArrayBufferView, isBoxedPrimitive, isMap, isNativeError, isSet } from 'node:util/types';

import { checkBytes, kindOf, wrongType } from './checks';
import type { Bytes, Encoding } from './options';

/** The bytes to store for a value. Throws a TypeError that mentions `name` if there are none. */
export function encode(name: string, value: unknown, encoding: Encoding | undefined): Bytes {
  if (encoding !== 'json') return checkBytes(name, value);
  const expected = 'a value that JSON can represent';
  const text = JSON.stringify(value, (property, part: unknown) => {
    if (!isLostInJson(part)) return part;
    throw wrongType(property === '' ? name : `the property ${inspect(property)} in ${name}`, expected, part);
  });
  if (text === undefined) throw wrongType(name, expected, value);
  return text;
}

/** Whether `JSON.stringify` would replace a value without `toJSON` by `null`, or drop its content. */
function isLostInJson(value: unknown): boolean {
  if (typeof value === 'number') return !Number.isFinite(value);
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
