import { totalmem } from 'node:os';

import { type NativeError, unsent } from './errors';
import { oldGenerationLimit } from './heap';

/** One limit of the queue, and how much of it is taken. */
class Limit {
  taken = 0;
  readonly refusal: NativeError;

  constructor(option: 'maxQueuedCalls' | 'maxQueuedBytes', readonly max: number) {
    const message = `the client's queue is full (${option} is ${max}), so the call was not sent`;
    this.refusal = { ...unsent('OVERLOADED', message), advice: 'retry_later' };
  }
}

/** The memory of the machine, or of the container if that has less. */
function memoryLimit(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}

// The clients of a thread share its heap, so they share the default limits too. A waiting call takes about 2 KiB of the
// heap, and a string up to twice its size in UTF-8. So the calls get 45 % of the heap, and their values at most 25 %.
// Further values wait in Buffers, which are outside the heap.
const heap = oldGenerationLimit();
const maxBytesInHeap = heap / 8;
const defaultCalls = new Limit('maxQueuedCalls', Math.floor(heap / 4608));
const defaultBytes = new Limit('maxQueuedBytes', Math.floor(memoryLimit() / 4));

/** The room for the waiting calls of one client, reads and writes together. */
export class QueueRoom {
  readonly #calls: Limit;
  readonly #bytes: Limit;

  constructor(maxCalls: number | undefined, maxBytes: number | undefined) {
    this.#calls = maxCalls === undefined ? defaultCalls : new Limit('maxQueuedCalls', maxCalls);
    this.#bytes = maxBytes === undefined ? defaultBytes : new Limit('maxQueuedBytes', maxBytes);
  }

  /** Takes the room for a call, or returns why there is none. */
  tryTake(size: number): NativeError | undefined {
    if (this.#calls.taken >= this.#calls.max) return this.#calls.refusal;
    if (this.#bytes.taken + size > this.#bytes.max) return this.#bytes.refusal;
    this.#calls.taken += 1;
    this.#bytes.taken += size;
    return undefined;
  }

  /** The error for a call that comes after so many calls or bytes that even an empty queue has no room for it. */
  refusalAfter(calls: number, bytes: number): NativeError | undefined {
    if (calls >= this.#calls.max) return this.#calls.refusal;
    return bytes > this.#bytes.max ? this.#bytes.refusal : undefined;
  }

  /** Whether a value may stay a string if it comes after so many bytes. A program that sets the limit accounts for its heap. */
  fitsHeapAfter(bytes: number): boolean {
    return this.#bytes !== defaultBytes || this.#bytes.taken + bytes < maxBytesInHeap;
  }

  release(size: number): void {
    this.#calls.taken -= 1;
    this.#bytes.taken -= size;
  }
}
