import type { Interface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { ReadableStream } from 'node:stream/web';
import { isMap, isSet, isUint8Array } from 'node:util/types';

import { isDetached } from './buffers';
import { checkIterable, kindOf, typeError } from './checks';
import type { Source } from './options';

/** The opened source of a bulk call. */
export interface OpenSource {
  /** Whether `next` returns promises. */
  waits: boolean;
  /** Whether the items are in memory already, where the program may change them after the call. */
  isCollection: boolean;
  next(): IteratorResult<unknown> | Promise<IteratorResult<unknown>>;
  /** Ends a source that is not exhausted. A stream ends even while `next` is pending; a generator only after that. */
  release(): unknown;
}

const collectionIterators = ['Array', 'Map', 'Set', 'URLSearchParams', 'Headers', 'FormData'].map((name) => `${name} Iterator`);

/** Throws a TypeError that mentions `name` for what is no source of whole items. */
export function open(name: 'keys' | 'entries', source: Source<unknown>): OpenSource {
  if (!(Symbol.asyncIterator in Object(source))) {
    checkIterable(name, source);
    return openIterable(source as Iterable<unknown>);
  }
  if (isByteStream(source)) throw bytesError(name);
  if (isWebStream(source)) return openWebStream(name, source);
  const iterator = (source as AsyncIterable<unknown>)[Symbol.asyncIterator]();
  const release = () => {
    if ('readableObjectMode' in source) (source as Readable).destroy();
    else if (isReadline(source)) source.close();
    return iterator.return?.();
  };
  return { waits: true, isCollection: false, next: () => iterator.next(), release };
}

function openIterable(source: Iterable<unknown>): OpenSource {
  const iterator = source[Symbol.iterator]();
  const isCollection = Array.isArray(source) || isMap(source) || isSet(source) || collectionIterators.includes(kindOf(iterator));
  return { waits: false, isCollection, next: () => iterator.next(), release: () => iterator.return?.() };
}

function openWebStream(name: string, source: ReadableStream<unknown>): OpenSource {
  const reader = source.getReader();
  const release = () => reader.cancel().finally(() => reader.releaseLock());
  const next = async () => {
    const result = await reader.read();
    if (result.done) reader.releaseLock();
    // Many web streams of bytes, such as those of `Readable.toWeb`, can be recognized only by their chunks.
    if (isUint8Array(result.value) && holdsLines(result.value)) {
      release().catch(() => {});
      throw bytesError(name);
    }
    return result as IteratorResult<unknown>;
  };
  return { waits: true, isCollection: false, next, release };
}

/** Whether the bytes are text with a line break. Other bytes may be a binary key. */
function holdsLines(bytes: Uint8Array): boolean {
  if (isDetached(bytes)) return false;  // It fails as an invalid entry.
  if (!bytes.includes(0x0a) || bytes.some((byte) => byte < 0x20 && ![0x09, 0x0a, 0x0d].includes(byte))) return false;
  try {
    // A chunk can end inside a character.
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: true }).trim() !== '';
  } catch {
    return false;
  }
}

function bytesError(name: string): TypeError {
  return typeError(`${name} must not be a stream of bytes, which has arbitrary chunks; split it with readline (a web stream ` +
                   'after Readable.fromWeb), or yield whole binary keys from a generator');
}

/** Also true for the class of `node:readline/promises`, which has no public base in common with the other. */
function isReadline(source: object): source is Interface {
  return ['close', 'prompt', 'question'].every((method) => typeof Reflect.get(source, method) === 'function');
}

function isWebStream(source: object): source is ReadableStream<unknown> {
  return kindOf(source) === 'ReadableStream';
}

function isByteStream(source: object): boolean {
  if (!isWebStream(source)) return (source as Readable).readableObjectMode === false;
  try {
    // Only a stream of bytes has such a reader.
    source.getReader({ mode: 'byob' }).releaseLock();
    return true;
  } catch {
    return false;
  }
}
