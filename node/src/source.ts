import type { Readable } from 'node:stream';
import type { ReadableStream } from 'node:stream/web';

import { checkIterable, kindOf, typeError } from './checks';
import type { Source } from './options';

/** The opened source of a bulk call. */
export interface OpenSource {
  /** Whether `next` returns promises. */
  waits: boolean;
  next(): IteratorResult<unknown> | Promise<IteratorResult<unknown>>;
  /** Ends a source that is not exhausted. A stream ends even while `next` is pending; a generator only after that. */
  release(): unknown;
}

/** Throws a TypeError that mentions `name` for what is no source of whole items. */
export function open(name: string, source: Source<unknown>): OpenSource {
  if (!(Symbol.asyncIterator in Object(source))) {
    checkIterable(name, source);
    // The caller may refill its array for the next call.
    const iterator = (Array.isArray(source) ? source.slice() : (source as Iterable<unknown>))[Symbol.iterator]();
    return { waits: false, next: () => iterator.next(), release: () => iterator.return?.() };
  }
  if (isByteStream(source))
    throw typeError(`${name} must not be a stream of bytes, which has arbitrary chunks; split it, as readline does`);
  if (isWebStream(source)) {
    const reader = source.getReader();
    const next = async () => {
      const result = await reader.read();
      if (result.done) reader.releaseLock();
      return result as IteratorResult<unknown>;
    };
    return { waits: true, next, release: () => reader.cancel().finally(() => reader.releaseLock()) };
  }
  const iterator = (source as AsyncIterable<unknown>)[Symbol.asyncIterator]();
  const release = () => {
    if ('readableObjectMode' in source) (source as Readable).destroy();
    return iterator.return?.();
  };
  return { waits: true, next: () => iterator.next(), release };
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
