import type { Calls } from './calls';
import { checkIterable, wrongType } from './checks';
import { encode, type Keys } from './codec';
import { bound } from './context';
import { BulkError, type BulkResult, messageOf, NorikvError, toError, unsent } from './errors';
import type { NativeBulkResult, Supply } from './native';
import type { BulkProgress, Bytes, PutManyOptions, Source } from './options';

// One answer to the add-on: enough to make its cost per entry small, and little against what the add-on reads ahead.
const batchEntries = 256;
const batchBytes = 1024 * 1024;

// Passed in place of an entry of a wrong type. It exceeds the limit of 1,024 bytes, so the add-on fails it unsent and
// keeps the indexes, the progress and `maxFailures` right.
const invalidKey = ' '.repeat(1025);

/** One `putMany` or `removeMany`: feeds the add-on, which does the pacing, and converts its result. */
export class Bulk {
  readonly #iterator: Iterator<unknown> | AsyncIterator<unknown>;
  readonly #waits: boolean;
  #first: Promise<IteratorResult<unknown>> | undefined;
  #exhausted = false;
  #taken = 0;
  readonly #invalid = new Map<number, { key: unknown; error: NorikvError }>();
  /** What the source or `progress` has thrown. */
  #thrown: { cause: unknown } | undefined;

  constructor(private readonly method: 'putMany' | 'removeMany', private readonly keys: Keys,
              source: Source<unknown>, private readonly options: PutManyOptions) {
    this.#waits = Symbol.asyncIterator in Object(source);
    if (this.#waits) {
      // Begun at once, as by `for await`: until then a stream's errors are uncaught, and readline drops its lines.
      this.#iterator = (source as AsyncIterable<unknown>)[Symbol.asyncIterator]();
      this.#first = Promise.resolve(this.#iterator.next());
      this.#first.catch(() => {});
    } else {
      checkIterable(method === 'putMany' ? 'entries' : 'keys', source);
      // The caller may refill its array for the next call.
      this.#iterator = (Array.isArray(source) ? source.slice() : (source as Iterable<unknown>))[Symbol.iterator]();
    }
  }

  async run(calls: Calls): Promise<BulkResult> {
    const { ttl, repeatable, maxFailures } = this.options;
    const ask = bound((supply: Supply) => void this.#answer(supply));
    const progress = this.options.progress && bound((numbers: BulkProgress) => this.#report(numbers));
    const ended = await calls.run(calls.unlimited, '', 0, this.options, (timeout, id) =>
      calls.native[this.method](ask, { timeout, ttl, repeatable, maxFailures, progress }, id),
    ).catch((stopped): NativeBulkResult => ({ succeeded: 0, failed: [], notTried: [], taken: 0, stopped }));
    // Not awaited: an async generator returns only after its pending `next`, which may take for ever.
    if (!this.#exhausted) (async () => this.#iterator.return?.())().catch(() => {});

    const result = this.#convert(ended);
    let stopped = ended.stopped && (toError(ended.stopped, this.options.signal) as NorikvError);
    if (this.#thrown !== undefined) stopped = new NorikvError(unsent('CANCELLED', messageOf(this.#thrown.cause)), this.#thrown);
    if (stopped === null && result.failed.length === 0) return result;
    throw new BulkError(this.method, result, stopped);
  }

  async #answer(supply: Supply): Promise<void> {
    const batch: Bytes[] = [];
    const waits = this.#waits;
    try {
      // An entry of an async source must not wait for the next one.
      const end = this.#taken + (waits ? 1 : batchEntries);
      for (let bytes = 0; this.#taken < end && bytes < batchBytes && !this.#exhausted && !this.#thrown;) {
        const next = this.#first ?? this.#iterator.next();
        this.#first = undefined;
        const { done, value } = waits ? await next : (next as IteratorResult<unknown>);
        if (done) this.#exhausted = true;
        else bytes += this.#append(batch, value);
      }
    } catch (cause) {
      this.#exhausted = true;
      this.#thrown ??= { cause };
    }
    supply(batch);
  }

  /** Appends an entry's key and value, and returns their size. */
  #append(batch: Bytes[], entry: unknown): number {
    const index = this.#taken++;
    const puts = this.method === 'putMany';
    const given: unknown = puts && Array.isArray(entry) ? entry[0] : entry;
    try {
      if (puts && !Array.isArray(entry)) throw wrongType('an entry', 'an array of key and value', entry);
      const key = this.keys.stored(given);
      const value = puts ? encode('value', (entry as unknown[])[1], this.options.encoding) : '';
      batch.push(copy(key), copy(value));
      return key.length + value.length;
    } catch (cause) {
      this.#invalid.set(index, { key: given, error: new NorikvError(unsent('INVALID_ARGUMENT', messageOf(cause)), { cause }) });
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
      return { index, key: invalid === undefined ? this.keys.given(key) : (invalid.key as Bytes) };
    };
    return {
      succeeded,
      failed: failed.map((it) => ({
        ...entry(it),
        error: this.#invalid.get(it.index)?.error ?? (toError(it.error, this.options.signal) as NorikvError),
      })),
      notTried: notTried.map(entry),
      taken,
    };
  }
}

/** A generator may reuse its buffer for the next entry of the batch. */
function copy(bytes: Bytes): Bytes {
  return typeof bytes === 'string' ? bytes : Buffer.from(bytes);
}
