import type { Calls } from './calls';
import { type Codec, parse, type WithEncoding } from './codec';
import type { Start } from './gate';
import { asText } from './native';
import type { Bytes, DefaultEncoding, Entry, GetOptions } from './options';

// The reads that one `getMany` has pending: as many as the library sends to a node at once.
const window = 1024;

/** `Client.get`, or `Client.getEntry` if `form` is `withVersion`. */
export function get(calls: Calls, codec: Codec, key: Bytes, options: WithEncoding<GetOptions>, form: number): Promise<unknown> {
  const { consistency, encoding = codec.encoding } = options;
  const found = calls.run(calls.reads, key, 0, options, starter(calls, key, encoding, consistency, form), key);
  return decoded(key, encoding, found);
}

/** `Client.getMany`. A pending read needs far more memory than its result, so each read starts when another has ended. */
export function getMany(calls: Calls, codec: Codec, keys: Bytes[], options: WithEncoding<GetOptions>): Promise<unknown[]> {
  const { timeout, signal, consistency, encoding = codec.encoding } = options;
  const values = new Array<unknown>(keys.length);
  let next = 0;
  const readInTurn = async (): Promise<void> => {
    try {
      while (next < keys.length) {
        const index = next++;
        const key = keys[index];
        const found = calls.runPart(calls.reads, key, 0, { timeout, signal }, starter(calls, key, encoding, consistency, 0), key);
        values[index] = await decoded(key, encoding, found, index);
      }
    } finally {
      next = keys.length;  // After a failure, no further key is read.
    }
  };
  return calls.runInParts(async () => {
    await Promise.all(Array.from({ length: Math.min(window, keys.length) }, readInTurn));
    return values;
  });
}

function starter(calls: Calls, key: Bytes, encoding: DefaultEncoding, consistency: GetOptions['consistency'],
                 form: number): Start<unknown> {
  return (timeout, id) => calls.native.get(key, timeout, id, encoding === 'buffer' ? form : form + asText, consistency);
}

function decoded(key: Bytes, encoding: DefaultEncoding, found: Promise<unknown>, index?: number): Promise<unknown> {
  return encoding === 'json' ? parsed(key, found as Promise<string | Entry<string> | null>, index) : found;
}

async function parsed(key: Bytes, pending: Promise<string | Entry<string> | null>, index?: number): Promise<unknown> {
  const found = await pending;
  if (found === null) return null;
  return typeof found === 'string' ? parse(key, found, index) : { ...found, value: parse(key, found.value) };
}
