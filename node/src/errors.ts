import { inspect } from 'node:util';

import type { Bytes } from './options';

/** Why a call failed. */
export type ErrorCode =
  | 'INVALID_ARGUMENT' | 'CLOSED' | 'CANCELLED' | 'DEADLINE_EXCEEDED' | 'OVERLOADED' | 'UNAVAILABLE' | 'NOT_LEADER'
  | 'PRECONDITION_FAILED' | 'PROTOCOL' | 'NOT_SUPPORTED' | 'SERVER_ERROR' | 'THROTTLED' | 'PERMISSION_DENIED'
  | 'UNAUTHENTICATED' | 'NOT_FOUND' | 'ALREADY_EXISTS' | 'OUT_OF_RANGE' | 'ABORTED' | 'DATA_LOSS' | 'UNKNOWN';

/** The likely cause of an error, where more is known than its code says. New ones may be added. */
export type ErrorReason =
  | 'connection_refused' | 'no_connection' | 'proxy_answer' | 'no_leader' | 'leader_lost' | 'shard_opening'
  | 'wrong_shard_count' | 'writes_dropped' | 'write_unconfirmed' | 'busy_key' | 'busy_shard' | 'loop_blocked'
  | 'shard_count_unknown' | 'slow_loop' | 'concurrent_write' | 'read_denied' | 'rival_leaders' | 'no_answer';

/** One request to one node. */
export interface Attempt {
  node: string;
  code: ErrorCode;
  /** The node's error message, truncated. */
  detail: string;
  /** Milliseconds. */
  duration: number;
}

/** An error as the add-on reports it, with lower-case codes. */
export interface NativeError {
  code: string;
  message: string;
  reason: ErrorReason | null;
  node: string | null;
  shard: number | null;
  maybeApplied: boolean;
  advice: 'do_not_retry' | 'retry_now' | 'retry_later';
  attempts: { node: string; code: string; detail: string; duration: number }[];
}

/** The error that `failFast` gives to calls. While the outage is in doubt, only calls of a certain age get it. */
export interface Outage extends NativeError {
  /** Milliseconds. */
  fromAge?: number;
}

/** A call that failed. */
export class NorikvError extends Error {
  override name = 'NorikvError';
  readonly code: ErrorCode;
  /** The likely cause, or null. Branch on this, not on the message. */
  readonly reason: ErrorReason | null;
  /** Writes: whether the server may have applied it, or may still do so. */
  readonly maybeApplied: boolean;
  readonly advice: NativeError['advice'];
  /** The last node that was asked. */
  readonly node: string | null;
  /** The key's shard; null while it is unknown. */
  readonly shard: number | null;
  /** The first and the latest requests, at most 16. `console.log(error)` omits this property. */
  readonly attempts: Attempt[];
  /**
   * The key, if the error concerns one: the string that was passed, or a copy of the bytes. A key can hold personal data,
   * so this property is not enumerable, and neither logging nor `JSON.stringify` shows it.
   */
  declare readonly key?: Bytes;

  constructor(error: NativeError, options?: { cause?: unknown }) {
    super(error.message, options);
    this.code = codeOf(error.code);
    this.reason = error.reason;
    this.maybeApplied = error.maybeApplied;
    this.advice = error.advice;
    this.node = error.node;
    this.shard = error.shard;
    this.attempts = error.attempts.map((attempt) => ({ ...attempt, code: codeOf(attempt.code) }));
    // Not enumerable, so that printing the error does not fill the screen.
    Object.defineProperty(this, 'attempts', { enumerable: false });
  }
}

/** The time ran out: `DEADLINE_EXCEEDED`. */
export class TimeoutError extends NorikvError {
  override name = 'TimeoutError';
}

/** The key's version or existence does not match the condition: `PRECONDITION_FAILED`. */
export class PreconditionError extends NorikvError {
  override name = 'PreconditionError';
}

/** The call's signal was aborted: `CANCELLED`. Its reason is the `cause`. */
export class AbortError extends NorikvError {
  override name = 'AbortError';
  declare readonly cause: unknown;
}

/**
 * The outcome of `putMany` or `removeMany`. An index is a position in the source, from 0. A key is a string if it is
 * UTF-8, otherwise a Buffer.
 */
export interface BulkResult {
  succeeded: number;
  /** This includes invalid entries, whose errors have the code `INVALID_ARGUMENT`. */
  failed: { index: number; key: Bytes; error: NorikvError }[];
  /** Entries that were skipped without effect: the call stopped, or their shard was not answering. */
  notTried: { index: number; key: Bytes }[];
  /** Entries taken from the source: the sum of the three above. If the call has stopped, the rest were not tried either. */
  taken: number;
}

/** Not all entries have succeeded. `code`, `reason` and `cause` are from what stopped the call, or the first failure. */
export class BulkError extends NorikvError {
  override name = 'BulkError';
  declare readonly cause: unknown;
  /**
   * Whether the call has ended early. It does so if the cluster does not answer for about as long as `timeout`, if its
   * `signal` is aborted, if the source throws (see `cause`), or when it reaches `maxFailures`.
   */
  readonly stopped: boolean;

  constructor(method: string, readonly result: BulkResult, stopped: NorikvError | null) {
    const { succeeded, failed, notTried } = result;
    const first = stopped ?? failed[0].error;
    const counts = `${succeeded} succeeded, ${failed.length} failed, ${notTried.length} not tried`;
    super({
      ...first,
      message: `${method} ${stopped ? 'stopped' : 'ended'} with ${counts}: ${first.message}`,
      maybeApplied: succeeded > 0 || failed.some(({ error }) => error.maybeApplied),
      attempts: first.attempts ?? [],
    }, 'cause' in first ? { cause: first.cause } : {});
    this.stopped = stopped !== null;
    Object.defineProperty(this, 'result', { get: () => result, enumerable: false });  // It has keys, and can be long.
  }
}

function codeOf(name: string): ErrorCode {
  return name.toUpperCase() as ErrorCode;
}

/** An error that this package raises before anything is sent. */
export function unsent(code: ErrorCode, message: string): NativeError {
  return { code, message, reason: null, node: null, shard: null, maybeApplied: false, advice: 'do_not_retry', attempts: [] };
}

export const cancelled = unsent('CANCELLED', 'the call was aborted');
export const closed = unsent('CLOSED', 'the client was closed');

/** Describes whatever a function of the application has thrown. */
export function messageOf(thrown: unknown): string {
  if (typeof thrown === 'string') return thrown;
  return isError(thrown) ? thrown.message : inspect(thrown);
}

/** In Jest's sandbox, errors of Node itself are not instances of the global `Error`. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Error.isError(value);
}

export function invalid(message: string): NorikvError {
  return new NorikvError(unsent('INVALID_ARGUMENT', message));
}

export function aborted(signal: AbortSignal, error = cancelled): AbortError {
  return new AbortError(error, { cause: signal.reason });
}

/** Converts a `NativeError` to the matching error class. Returns any other value unchanged. */
export function toError(error: unknown, signal?: AbortSignal, key?: Bytes): unknown {
  if (isError(error) || typeof error !== 'object' || error === null) return error;
  const converted = errorOf(error as NativeError, signal);
  return key === undefined ? converted : withKey(converted, key);
}

/** Gives an error the property `key`, as `NorikvError.key` describes it. Even `%o` does not print the value of a getter. */
export function withKey<Thrown extends Error>(error: Thrown, key: Bytes): Thrown {
  return Object.defineProperty(error, 'key', { get: () => key, configurable: true });
}

function errorOf(native: NativeError, signal: AbortSignal | undefined): NorikvError {
  switch (codeOf(native.code)) {
    case 'DEADLINE_EXCEEDED':
      return new TimeoutError(native);
    case 'PRECONDITION_FAILED':
      return new PreconditionError(native);
    case 'CANCELLED':
      return signal === undefined ? new NorikvError(native) : aborted(signal, native);
    default:
      return new NorikvError(native);
  }
}
