import { isFloat32Array, isFloat64Array } from 'node:util/types';

import type { Calls } from './calls';
import { type CallName, checkCount, checkOptions, wrongType } from './checks';
import type { VectorRequest } from './native';
import type { IndexOptions, ReadOptions, SearchOptions, Version, WriteOptions } from './options';
import { traced } from './tracing';

/** Components are stored with 32 bits. */
export type Vector = readonly number[] | Float32Array | Float64Array;

export interface VectorMatch {
  id: string;
  distance: number;
  /** Only with `includeVectors`. */
  vector?: Float32Array;
}

/**
 * The cluster's Vector service. NoriKV 0.1.0 does not have it: every call fails with `NOT_SUPPORTED`. To try it, run
 * `npx norikv serve --vectors`. With any other server, vector writes need `confirm=never` in the URL.
 */
export class Vectors {
  /** Only for the messages of the tracing channel. */
  readonly #client: object;
  readonly #calls: Calls;

  /** @internal */
  constructor(client: object, calls: Calls) {
    this.#client = client;
    this.#calls = calls;
  }

  /** Resolves to whether the server says that it has created the index. */
  async createIndex(name: string, options: IndexOptions): Promise<boolean> {
    return await this.#run('createIndex', name, options, { dimensions: checkCount('dimensions', options?.dimensions) });
  }

  /** Drops an index with all its vectors. */
  async dropIndex(name: string, options: WriteOptions = {}): Promise<boolean> {
    return await this.#run('dropIndex', name, options, {});
  }

  /** Stores a vector, replacing any with this id. */
  async insert(name: string, id: string, vector: Vector, options: WriteOptions = {}): Promise<Version> {
    return await this.#run('insert', name, options, { id: checkString('id', id), vector: floats('vector', vector) });
  }

  async remove(name: string, id: string, options: WriteOptions = {}): Promise<boolean> {
    return await this.#run('remove', name, options, { id: checkString('id', id) });
  }

  /** The `k` vectors that are nearest to `query`, nearest first. */
  async search(name: string, query: Vector, k: number, options: SearchOptions = {}): Promise<VectorMatch[]> {
    return await this.#run('search', name, options, { vector: floats('query', query), k: checkCount('k', k) });
  }

  /** The vector with this id; null if there is none. */
  async get(name: string, id: string, options: ReadOptions = {}): Promise<Float32Array | null> {
    return await this.#run('get', name, options, { id: checkString('id', id) });
  }

  #run<T>(method: VectorRequest['method'], name: string, options: ReadOptions | WriteOptions,
          fields: Partial<VectorRequest>): Promise<T> {
    const operation: CallName = `vectors.${method}`;
    checkOptions(operation, options);
    const request = { ...options, ...fields, method, name: checkString('name', name) };
    const calls = this.#calls;
    const gate = method === 'search' || method === 'get' ? calls.reads : calls.writes;
    return traced(this.#client, operation, name, () =>
      calls.run(gate, `${name}\0${fields.id ?? ''}`, fields.vector?.byteLength ?? 0, options, (timeout, id) =>
        calls.native.vectors(request, timeout, id) as Promise<T>));
  }
}

function checkString(name: string, value: unknown): string {
  if (typeof value !== 'string') throw wrongType(name, 'a string', value);
  return value;
}

function floats(name: string, vector: Vector): Float32Array {
  const isNumbers = Array.isArray(vector) && vector.every((component) => typeof component === 'number');
  if (isNumbers || isFloat32Array(vector) || isFloat64Array(vector)) return new Float32Array(vector);
  throw wrongType(name, 'an array of numbers, a Float32Array or a Float64Array', vector);
}
