import { isUtf8 } from 'node:buffer';

import { copy } from './buffers';
import type { Calls } from './calls';
import { copyKey, isBytes, typeError, wrongType } from './checks';
import type { Codec } from './codec';
import { bound } from './context';
import { milliseconds } from './durations';
import { BulkError, type BulkResult, messageOf, NorikvError, toError, unsent } from './errors';
import type { NativeBulkResult, Supply } from './native';
import type { BulkProgress, Bytes, PutManyOptions, Source } from './options';
import { type OpenSource, open } from './source';
import { setImmediate } from './timers';

// One answer to the add-on: enough to make its cost per entry small, and little against what the add-on reads ahead.
const batchEntries = 256;
const batchBytes = 1024 * 1024;

// As `BulkOptions::max_failures` in the library.
const defaultMaxFailures = 10_000;

// Passed in place of an invalid entry. It exceeds the limit of 1,024 bytes, so the add-on fails it unsent and
// keeps the indexes, the progress and `maxFailures` right.
const invalidKey = ' '.repeat(1025);

/** One `putMany` or `removeMany`: feeds the add-on, which does the pacing, and converts its result. */
export class Bulk {
  readonly #source: OpenSource;
  readonly #maxFailures: number;
  /** The remaining batches of a collection, with the next one last. A lazy source has none. */
  readonly #encoded: Bytes[][] | undefined;
  #first: Promise<Bytes[]> | undefined;
  #exhausted = false;
  #ended = false;
  #taken = 0;
  /** The latest batch, which ends at `#taken`. The add-on has taken all earlier ones. */
  #batch: Bytes[] = [];
  readonly #invalid = new Map<number, { key: unknown; error: NorikvError }>();
  /** What the source or `progress` has thrown. */
  #thrown: { cause: unknown } | undefined;

  constructor(private readonly method: 'putMany' | 'removeMany', source: Source<unknown>,
              private readonly codec: Codec, private readonly options: Omit<PutManyOptions, 'encoding'>) {
    this.#source = open(method === 'putMany' ? 'entries' : 'keys', source);
    this.#maxFailures = options.maxFailures ?? defaultMaxFailures;
    if (this.#source.isCollection) this.#encoded = this.#encodeAll().reverse();
    // Begun at once, as by `for await`: until then a stream's errors are uncaught, and readline drops its lines.
    if (this.#source.waits) this.#first = this.#read();
  }

  async run(calls: Calls): Promise<BulkResult> {
    const { repeatable } = this.options;
    const ttl = milliseconds(this.options.ttl);
    const ask = bound((supply: Supply) => void this.#answer(supply));
    const progress = this.options.progress && bound((numbers: BulkProgress) => this.#report(numbers));
    const ended = await calls.run(calls.unlimited, '', 0, this.options, (timeout, id) =>
      calls.native[this.method](ask, { timeout, ttl, repeatable, maxFailures: this.#maxFailures, progress }, id),
    ).catch((stopped): NativeBulkResult => ({ succeeded: 0, failed: [], notTried: [], taken: 0, stopped }));
    await this.#release();

    const result = this.#convert(ended);
    let stopped = ended.stopped && (toError(ended.stopped, this.options.signal) as NorikvError);
    if (this.#thrown !== undefined) stopped = new NorikvError(unsent('CANCELLED', messageOf(this.#thrown.cause)), this.#thrown);
    if (stopped === null && result.failed.length === 0) return result;
    throw new BulkError(this.method, result, stopped);
  }

  async #release(): Promise<void> {
    if (this.#exhausted) return;
    // An entry that the source is handing over at this moment must still be listed.
    if (this.#source.waits) await new Promise((resolve) => setImmediate(resolve));
    this.#ended = true;
    // Not awaited: an async generator returns only after its pending `next`, which may take for ever.
    (async () => this.#source.release())().catch(() => {});
  }

  async #answer(supply: Supply): Promise<void> {
    const batch = this.#encoded ? this.#takeEncoded(this.#encoded) : (this.#first ?? this.#read());
    this.#first = undefined;
    supply(await batch);
  }

  /** Encodes a collection, up to the invalid entry that will stop the call. More errors could fill the heap. */
  #encodeAll(): Bytes[][] {
    let batch: Bytes[] = [];
    let bytes = 0;
    const batches = [batch];
    for (let index = 0; this.#invalid.size < this.#maxFailures; index += 1) {
      const { done, value } = this.#source.next() as IteratorResult<unknown>;
      if (done) break;
      if (batch.length >= 2 * batchEntries || bytes >= batchBytes) {
        batch = [];
        bytes = 0;
        batches.push(batch);
      }
      bytes += this.#append(batch, index, value);
    }
    return batches;
  }

  /** The next batch of a collection; empty at the end. */
  #takeEncoded(batches: Bytes[][]): Bytes[] {
    this.#batch = this.#thrown ? [] : (batches.pop() ?? []);
    this.#taken += this.#batch.length / 2;
    return this.#batch;
  }

  /** The next batch of a lazy source; empty at the end. */
  async #read(): Promise<Bytes[]> {
    const batch: Bytes[] = [];
    const { waits } = this.#source;
    this.#batch = batch;
    try {
      // An entry of an async source must not wait for the next one.
      const end = this.#taken + (waits ? 1 : batchEntries);
      for (let bytes = 0; this.#taken < end && bytes < batchBytes && !this.#exhausted && !this.#thrown;) {
        const next = this.#source.next();
        const { done, value } = waits ? await next : (next as IteratorResult<unknown>);
        if (done || this.#ended) this.#exhausted = true;
        else bytes += this.#append(batch, this.#taken++, value);
      }
    } catch (cause) {
      this.#exhausted = true;
      if (!this.#ended) this.#thrown ??= { cause };  // a stream throws when it is released
    }
    return batch;
  }

  /** Appends an entry's key and value, and returns their size. */
  #append(batch: Bytes[], index: number, entry: unknown): number {
    const puts = this.method === 'putMany';
    const given: unknown = puts && Array.isArray(entry) ? entry[0] : entry;
    try {
      if (puts && !Array.isArray(entry)) throw wrongType('an entry', 'an array of key and value', entry);
      if (puts && (entry as unknown[]).length > 2)
        throw typeError('an entry must have only a key and a value; options apply to the whole call');
      // The program may change its buffers before the batch is sent.
      const key = copyKey(given);
      const value = puts ? copy(this.codec.encode('value', (entry as unknown[])[1])) : '';
      batch.push(key, value);
      return key.length + value.length;
    } catch (cause) {
      const error = new NorikvError(unsent('INVALID_ARGUMENT', messageOf(cause)), { cause });
      this.#invalid.set(index, { key: isBytes(given) ? copy(given) : given, error });
      batch.push(invalidKey, '');
      return invalidKey.length;
    }
  }

  #report(numbers: BulkProgress): void {
    try {
      this.options.progress?.(numbers);
    } catch (cause) {
      this.#thrown ??= { cause };
    }
  }

  #convert({ succeeded, taken, failed, notTried }: NativeBulkResult): BulkResult {
    const entry = ({ index, key }: { index: number; key: Buffer }) => {
      const invalid = this.#invalid.get(index);
      if (invalid !== undefined) return { index, key: invalid.key as Bytes };
      return { index, key: isUtf8(key) ? key.toString() : key };
    };
    // These have left the source, but the call stopped before the add-on took them.
    const unread = Array.from({ length: this.#taken - taken }, (_, offset) => {
      const index = taken + offset;
      return { index, key: Buffer.from(this.#batch.at(2 * (index - this.#taken)) as string) };
    });
    return {
      succeeded,
      failed: failed.map((it) => ({
        ...entry(it),
        error: this.#invalid.get(it.index)?.error ?? (toError(it.error, this.options.signal, entry(it).key) as NorikvError),
      })),
      notTried: [...notTried, ...unread].map(entry),
      taken: this.#taken,
    };
  }
}
