/** Why a call failed. */
export type ErrorCode =
  | 'INVALID_ARGUMENT' | 'CLOSED' | 'CANCELLED' | 'DEADLINE_EXCEEDED' | 'OVERLOADED' | 'UNAVAILABLE' | 'NOT_LEADER'
  | 'PRECONDITION_FAILED' | 'PROTOCOL' | 'NOT_SUPPORTED' | 'SERVER_ERROR' | 'THROTTLED' | 'PERMISSION_DENIED'
  | 'UNAUTHENTICATED' | 'NOT_FOUND' | 'ALREADY_EXISTS' | 'OUT_OF_RANGE' | 'ABORTED' | 'DATA_LOSS' | 'UNKNOWN';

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
  node: string | null;
  shard: number | null;
  maybeApplied: boolean;
  advice: 'do_not_retry' | 'retry_now' | 'retry_later';
  attempts: { node: string; code: string; detail: string; duration: number }[];
}

/** A call that failed. */
export class NorikvError extends Error {
  override name = 'NorikvError';
  readonly code: ErrorCode;
  /** Writes: whether the server may have applied it, or may still do so. */
  readonly maybeApplied: boolean;
  readonly advice: NativeError['advice'];
  /** The last node that was asked. */
  readonly node: string | null;
  readonly shard: number | null;
  /** The first and the latest requests. */
  readonly attempts: Attempt[];

  constructor(error: NativeError, options?: { cause?: unknown }) {
    super(error.message, options);
    this.code = codeOf(error.code);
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

function codeOf(name: string): ErrorCode {
  return name.toUpperCase() as ErrorCode;
}

/** An error that this package raises before anything is sent. */
export function unsent(code: ErrorCode, message: string): NativeError {
  return { code, message, node: null, shard: null, maybeApplied: false, advice: 'do_not_retry', attempts: [] };
}

export function invalid(message: string): NorikvError {
  return new NorikvError(unsent('INVALID_ARGUMENT', message));
}

export function aborted(signal: AbortSignal, error = unsent('CANCELLED', 'the call was aborted')): AbortError {
  return new AbortError(error, { cause: signal.reason });
}

/** Converts a `NativeError` to the matching error class. Returns any other value unchanged. */
export function toError(error: unknown, signal?: AbortSignal): unknown {
  if (error instanceof Error || typeof error !== 'object' || error === null) return error;
  const native = error as NativeError;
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
