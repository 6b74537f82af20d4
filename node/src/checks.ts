import { inspect } from 'node:util';
import { isUint8Array } from 'node:util/types';

import { copy, isDetached } from './buffers';
import { isDuration, isTemporal, milliseconds } from './durations';
import { invalid, NorikvError, unsent } from './errors';
import type {
  Backoff, Bytes, ClientOptions, GetOptions, IndexOptions, MemberListOptions, PutManyOptions, PutOptions, ReadOptions,
  RemoveManyOptions, RemoveOptions, RetryOptions, SearchOptions, TlsOptions, TtlOptions, UpdateOptions, WatchKeyOptions,
  WriteOptions,
} from './options';
import type { ServeOptions, ServerOptions } from './testing_options';

type Rule = [expected: string, holds: (value: unknown) => boolean];
type Rules<Options> = Record<keyof Options, Rule>;

const loneSurrogate = /\p{Surrogate}/u;
/** The options of which a message shows no value, whatever its type. */
const secretOptions = new Set(['token', 'key']);

const isString = (value: unknown) => typeof value === 'string';
const isPem = (value: unknown) => isString(value) || Buffer.isBuffer(value);
export const isBytes = (value: unknown): value is Bytes => typeof value === 'string' || isUint8Array(value);
const isSignal = (value: Partial<AbortSignal> | null) =>
  typeof value?.aborted === 'boolean' && typeof value.addEventListener === 'function';

function oneOf(...names: string[]): Rule {
  return [`one of ${names.join(', ')}`, (value) => names.includes(value as string)];
}

function whole(least: number, most = 2 ** 32 - 1): Rule {
  const holds = (value: unknown) => Number.isInteger(value) && (value as number) >= least && (value as number) <= most;
  return [`a whole number from ${least} to ${most}`, holds];
}

/** For an option that has options of its own. Throws for a wrong one of them, in order to name it. */
function group(name: string, rules: Record<string, Rule>): Rule {
  return ['an object', (value) => {
    if (kindOf(value) !== 'Object') return false;
    check(name, rules, value as object);
    return true;
  }];
}

export const durationForms = 'milliseconds, or a Temporal.Duration without months and years';

const time: Rule = [`a positive time (${durationForms})`, (value) => isDuration(value) && milliseconds(value) > 0];
const count: Rule = ['a positive whole number', (value) => Number.isSafeInteger(value) && (value as number) > 0];
const limit: Rule = ['a whole number from 0, or Infinity', (value) => typeof value === 'number' && value >= 0 && Math.floor(value) === value];
const flag: Rule = ['true or false', (value) => typeof value === 'boolean'];
const pem: Rule = ['a string or a Buffer', isPem];
const timeOrZero: Rule = [`zero or a positive time (${durationForms})`, (value) => isDuration(value) && milliseconds(value) >= 0];
const totalShards = whole(1, 2 ** 20);
const signal: Rule = ['an AbortSignal', (value) => isSignal(value as AbortSignal)];
const encoding = oneOf('utf8', 'json', 'buffer');
const consistency = oneOf('lease', 'linearizable', 'stale', 'bounded');
const ifVersion: Rule = ['the version of an entry', isString];
const idempotencyKey: Rule = ['true or a string', (value) => isString(value) || typeof value === 'boolean'];
const progress: Rule = ['a function', (value) => typeof value === 'function'];
const backoff = group('a back-off', { base: time, cap: time } satisfies Rules<Backoff>);

const read: Rules<ReadOptions> = { timeout: time, signal, consistency };
const get: Rules<GetOptions> = { ...read, encoding };
const write: Rules<WriteOptions> = { timeout: time, signal, idempotencyKey };
const ttl: Rules<TtlOptions> = { ttl: time, unenforced: flag };
const remove: Rules<RemoveOptions> = { ...write, repeatable: flag };
const removeMany: Rules<RemoveManyOptions> = { timeout: time, signal, repeatable: flag, maxFailures: count, progress };

/** The options that each call takes. */
const rulesOf = {
  Client: {
    nodes: ['host:port, or an array of them', (value) => [value].flat().every(isString)],
    totalShards,
    pinShards: flag,
    timeout: time,
    tls: ['true, false or an object', (value) => typeof value === 'boolean' || kindOf(value) === 'Object'],
    token: ['a string or a function', (value) => isString(value) || typeof value === 'function'],
    allowPlaintextToken: flag,
    maxEntrySize: count,
    keyPrefix: ['a string or a Uint8Array', isBytes],
    retry: group('retry', {
      notLeader: backoff,
      unavailable: backoff,
      ambiguous: backoff,
      throttled: backoff,
      attemptTimeout: time,
      hedgeAfter: timeOrZero,
      budget: group('budget', { burst: whole(1), perSecond: whole(0) }),
      breaker: group('breaker', { failures: whole(0), open: backoff }),
    } satisfies Rules<RetryOptions>),
    repeatable: flag,
    combineWrites: flag,
    failFast: flag,
    maxQueuedCalls: limit,
    maxQueuedBytes: limit,
    encoding,
  } satisfies Rules<ClientOptions & { encoding: unknown }>,
  tls: {
    ca: ['a string, a Buffer or an array of them', (value) => [value].flat().every(isPem)],
    cert: pem,
    key: pem,
    serverName: ['a string', isString],
  } satisfies Rules<TlsOptions>,
  connect: { timeout: time, signal },
  get,
  getEntry: get,
  getMany: get,
  put: { ...remove, ...ttl, ifAbsent: flag, ifVersion, encoding } satisfies Rules<PutOptions>,
  putMany: { ...removeMany, ...ttl, encoding } satisfies Rules<PutManyOptions>,
  remove,
  removeMany,
  update: { timeout: time, signal, ...ttl, encoding, idempotencyKey: flag } satisfies Rules<UpdateOptions>,
  ready: { timeout: time, signal, allNodes: flag },
  watch: { signal },
  watchKey: { signal, interval: time, encoding } satisfies Rules<WatchKeyOptions>,
  watchMany: { signal, interval: time, encoding } satisfies Rules<WatchKeyOptions>,
  members: { signal },
  memberList: { signal, debounce: timeOrZero, maxWait: timeOrZero } satisfies Rules<MemberListOptions>,
  availability: { signal },
  close: { grace: timeOrZero },
  'vectors.createIndex': {
    ...write,
    dimensions: count,
    distance: oneOf('euclidean', 'cosine', 'inner_product'),
    type: oneOf('hnsw', 'brute_force'),
  } satisfies Rules<IndexOptions>,
  'vectors.dropIndex': write,
  'vectors.insert': write,
  'vectors.remove': write,
  'vectors.search': { ...read, includeVectors: flag } satisfies Rules<SearchOptions>,
  'vectors.get': read,
  serve: {
    nodes: whole(1),
    totalShards,
    profile: oneOf('replicated', 'realistic', 'norikv'),
    command: ['a string', isString],
    arguments: ['an array of strings', (value) => Array.isArray(value) && value.every(isString)],
    timeout: time,
  } satisfies Rules<ServeOptions>,
  startServer: {
    command: ['a string', isString],
    totalShards,
    timeout: time,
    nodes: ['1 for the real server', (value) => value === 1],
    profile: ['realistic for the real server', (value) => value === 'realistic'],
  } satisfies Rules<ServerOptions>,
} satisfies Record<string, Record<string, Rule>>;

export type CallName = keyof typeof rulesOf;

/**
 * Throws for options that violate the TypeScript types, which plain JavaScript can pass. Ignoring them would be
 * harmful: with a misspelled `TTL`, or a `ttl` string from the environment, a key would never expire.
 */
export function checkOptions(call: CallName, options: object): void {
  if (typeof options === 'function') throw invalid(`${call} takes an object of options, and no callback`);
  if (typeof options !== 'object' || options === null || Symbol.iterator in options) throw mustBe('the options', 'an object', options);
  const rules = rulesOf[call];
  if (Object.getPrototypeOf(options) !== Object.prototype) checkIsNoValue(rules, options);
  check(call, rules, options);
}

/** Throws for an object such as a duration, a `Date` or a promise, which would otherwise pass as empty options. */
function checkIsNoValue(rules: Record<string, Rule>, options: object): void {
  const kind = kindOf(options);
  if (kind === 'Object' || kind === 'Module') return;
  const names = Object.keys(rules);
  // A class of the program may have a tag of its own.
  if (names.some((name) => name in options)) return;
  throw invalid(`the options must be an object, not ${kind}; its properties can be ${names.join(', ')}`);
}

/** Throws unless a put has at most one condition, and that condition checks something. */
export function checkCondition(options: Pick<PutOptions, 'ifAbsent' | 'ifVersion'>): void {
  const { ifAbsent, ifVersion } = options;
  if (ifAbsent && ifVersion !== undefined) throw invalid('put takes ifAbsent or ifVersion, not both');
  if (!ifAbsent && ifVersion === undefined && 'ifVersion' in options) {
    throw invalid('ifVersion is undefined; add ifAbsent: true if the key must be missing, or leave ifVersion out to ' +
                  'write unconditionally');
  }
}

/**
 * Throws for a TTL without `unenforced`. The library would refuse it too, but only after `update` has called its
 * function, or `putMany` has begun to read its source. `Infinity` is no TTL.
 */
export function checkTtl({ ttl, unenforced }: TtlOptions): void {
  if (ttl === undefined || ttl === Infinity || unenforced) return;
  throw new NorikvError(unsent('NOT_SUPPORTED',
    'ttl is not enforced: NoriKV 0.1.0 forgets it about every 30 s, and the key then stays forever, or exists again ' +
    'after it has expired; store the expiry in the value instead, or accept that with unenforced: true'));
}

function check(call: string, rules: Record<string, Rule>, options: object): void {
  for (const name in options) {
    if (!Object.hasOwn(rules, name)) {
      if (ownerOf(name, options) === Object.prototype) continue;  // some packages add enumerable helpers there
      const shownName = /^[\w$-]{1,32}$/.test(name) ? name : 'of this name';  // any other may be a URL or a secret
      throw invalid(`${call} has no option ${shownName}; it takes ${Object.keys(rules).join(', ')}`);
    }
    const value = (options as Record<string, unknown>)[name];
    const [expected, holds] = rules[name];
    if (value !== undefined && !holds(value)) throw mustBe(name, expected, value);
  }
}

/** The object in the prototype chain that defines the property. */
function ownerOf(name: string, object: object | null): object | null {
  return object === null || Object.hasOwn(object, name) ? object : ownerOf(name, Object.getPrototypeOf(object));
}

function mustBe(name: string, expected: string, value: unknown): NorikvError {
  return invalid(`${name} must be ${expected}, not ${secretOptions.has(name) ? kindOf(value) : shown(value)}`);
}

/** Never quotes a string, because even a short word may be a password. */
function shown(value: unknown): string {
  if (typeof value === 'string') return 'this string';
  if (isTemporal(value)) return value.toString();
  return typeof value === 'object' ? kindOf(value) : inspect(value);
}

/** Returns a positive number of 32 bits. Throws for anything else. */
export function checkCount(name: string, value: unknown): number {
  const [expected, holds] = whole(1);
  if (!holds(value)) throw mustBe(name, expected, value);
  return value as number;
}

/** Returns a key or value. Throws for anything else, also for a string that UTF-8 would change, with `advice`. */
export function checkBytes(name: string, value: unknown, advice = 'toWellFormed() replaces it by U+FFFD'): Bytes {
  if (!isBytes(value)) throw wrongType(name, 'a string or a Uint8Array', value);
  if (typeof value === 'string' && loneSurrogate.test(value))
    throw typeError(`${name} must not contain half of a surrogate pair; ${advice}`);
  checkNotDetached(name, value);
  return value;
}

/** Throws for an array that has lost its memory. Node also detaches an add-on's empty buffer if its pointer is null. */
export function checkNotDetached(name: string, value: unknown): void {
  if (typeof value === 'string' || !isUint8Array(value) || !isDetached(value)) return;
  throw typeError(`${name} must not be a Uint8Array whose buffer is detached or has shrunk; copy it with ` +
    "Buffer.from(bytes) before it loses its memory. An add-on's empty buffer looks the same: in that case, pass " +
    'bytes.length > 0 ? bytes : Buffer.alloc(0)');
}

/** Returns a copy of a key. Throws for anything else. */
export function copyKey(key: unknown): Bytes {
  return copy(checkBytes('key', key, 'key.toWellFormed() reaches an existing entry that was stored under such a key'));
}

/** As `copyKey`, for a call that has the counterpart `many` for several keys. */
export function copySingleKey(key: unknown, many: 'getMany' | 'putMany' | 'removeMany'): Bytes {
  if (!isBytes(key) && ['Array', 'Set', 'Map', 'Object'].includes(kindOf(key)))
    throw wrongType('key', 'a string or a Uint8Array', key, `for several keys use ${many}`);
  return copyKey(key);
}

/** Throws at once for a callback, because nobody would read the iterator that reports other mistakes. */
export function checkNoCallback(call: string, form: string, given: unknown[]): void {
  if (given.some((argument) => typeof argument === 'function'))
    throw invalid(`${call} takes no callback; write \`for await (const event of client.${form})\``);
}

/** A single key is iterable too, but its characters are not meant as keys. */
export function checkIterable(name: 'keys' | 'entries', value: unknown): void {
  if (!isBytes(value) && Symbol.iterator in Object(value)) return;
  const advice = kindOf(value) === 'Object' ? `Object.${name}(object) makes one` : undefined;
  throw wrongType(name, 'an array or another iterable', value, advice);
}

export function wrongType(name: string, expected: string, value: unknown, advice?: string): TypeError {
  const isOddNumber = typeof value === 'number' && !Number.isFinite(value);
  return typeError(`${name} must be ${expected}, not ${isOddNumber ? value : kindOf(value)}${advice ? `; ${advice}` : ''}`);
}

export function typeError(message: string): TypeError {
  return Object.assign(new TypeError(message), { code: 'ERR_INVALID_ARG_TYPE' });
}

/** The type or class of a value. Omits the content, which may be secret. */
export function kindOf(value: unknown): string {
  if (value === null) return 'null';
  return typeof value === 'object' ? Object.prototype.toString.call(value).slice('[object '.length, -1) : typeof value;
}
