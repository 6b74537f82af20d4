export { type CallTrace, Client, type ClientConstructor, type EncodedOptions } from './public_client';
export { AbortError, BulkError, NorikvError, PreconditionError, TimeoutError } from './errors';
export type { Attempt, BulkResult, ErrorCode, ErrorReason } from './errors';
export type * from './options';
export type * from './cluster';
export type { KeyNames, KeySetEvent } from './key_set';
export type { KeyEvent } from './key_watch';
export type { Vector, VectorMatch, Vectors } from './vectors';
