import { inspect } from 'node:util';
import { isUint8Array } from 'node:util/types';

import { invalid, type NorikvError } from './errors';
import type { Bytes, ClientOptions, GetOptions, PutOptions, RemoveOptions, TlsOptions, UpdateOptions } from './options';

type Rule = [expected: string, holds: (value: unknown) => boolean];
type Rules<Options> = Record<keyof Options, Rule>;

const isString = (value: unknown) => typeof value === 'string';
const isPem = (value: unknown) => isString(value) || Buffer.isBuffer(value);
const levels = ['lease', 'linearizable', 'stale', 'bounded'];

const time: Rule = ['a positive number of milliseconds', (value) => typeof value === 'number' && value > 0];
const count: Rule = ['a positive whole number', (value) => Number.isSafeInteger(value) && (value as number) > 0];
const flag: Rule = ['true or false', (value) => typeof value === 'boolean'];
const pem: Rule = ['a string or a Buffer', isPem];
const signal: Rule = ['an AbortSignal', (value) => typeof (value as AbortSignal | null)?.aborted === 'boolean'];
const encoding: Rule = ["'utf8'", (value) => value === 'utf8'];
const consistency: Rule = [`one of ${levels.join(', ')}`, (value) => levels.includes(value as string)];
const ifVersion: Rule = ['the version of an entry', isString];
const idempotencyKey: Rule = ['true or a string', (value) => isString(value) || typeof value === 'boolean'];
const read: Rules<GetOptions> = { timeout: time, signal, consistency, encoding };

/** The options that each call takes. */
const rulesOf = {
  Client: {
    nodes: ['host:port, or an array of them', (value) => [value].flat().every(isString)],
    totalShards: ['a whole number from 1 to 1048576', (value) => count[1](value) && (value as number) <= 2 ** 20],
    timeout: time,
    tls: ['true, false or an object', (value) => typeof value === 'boolean' || kindOf(value) === 'Object'],
    token: ['a string or a function', (value) => isString(value) || typeof value === 'function'],
    allowPlaintextToken: flag,
    maxEntrySize: count,
  } satisfies Rules<ClientOptions>,
  tls: {
    ca: ['a string, a Buffer or an array of them', (value) => [value].flat().every(isPem)],
    cert: pem,
    key: pem,
    serverName: ['a string', isString],
  } satisfies Rules<TlsOptions>,
  get: read,
  getEntry: read,
  put: { timeout: time, signal, ttl: time, ifAbsent: flag, ifVersion, idempotencyKey } satisfies Rules<PutOptions>,
  remove: { timeout: time, signal, idempotencyKey } satisfies Rules<RemoveOptions>,
  update: { timeout: time, signal, ttl: time, encoding, idempotencyKey: flag } satisfies Rules<UpdateOptions>,
  ready: { timeout: time, allNodes: flag },
  watch: { signal },
  close: { grace: ['a number of milliseconds', (value) => typeof value === 'number' && value >= 0] },
} satisfies Record<string, Record<string, Rule>>;

/**
 * Throws for options that violate the TypeScript types, which plain JavaScript can pass. Ignoring them would be
 * harmful: with a misspelled `TTL`, or a `ttl` string from the environment, a key would never expire.
 */
export function checkOptions(call: keyof typeof rulesOf, options: object): void {
  if (typeof options !== 'object' || options === null) throw mustBe('the options', 'an object', options);
  const rules: Record<string, Rule> = rulesOf[call];
  for (const name in options) {
    if (!Object.hasOwn(rules, name))
      throw invalid(`${call} has no option ${name}; it takes ${Object.keys(rules).join(', ')}`);
    const value = (options as Record<string, unknown>)[name];
    const [expected, holds] = rules[name];
    if (value !== undefined && !holds(value)) throw mustBe(name, expected, value);
  }
}

function mustBe(name: string, expected: string, value: unknown): NorikvError {
  return invalid(`${name} must be ${expected}, not ${typeof value === 'object' ? kindOf(value) : inspect(value)}`);
}

/** The size of a key or value, for a string in characters. Throws for anything else. */
export function sizeOf(name: string, bytes: Bytes): number {
  if (typeof bytes === 'string' || isUint8Array(bytes)) return bytes.length;
  const error = new TypeError(`${name} must be a string or a Uint8Array, not ${kindOf(bytes)}`);
  throw Object.assign(error, { code: 'ERR_INVALID_ARG_TYPE' });
}

/** The type or class of a value. Omits the content, which may be secret. */
function kindOf(value: unknown): string {
  if (value === null) return 'null';
  return typeof value === 'object' ? Object.prototype.toString.call(value).slice('[object '.length, -1) : typeof value;
}
