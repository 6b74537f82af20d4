import type { Bytes } from './options';

let warnedOfDetached = false;

/** A detached array is not refused, because Node also detaches an add-on's empty buffer if its pointer is null. */
export function warnIfDetached(name: string, bytes: Bytes): void {
  if (typeof bytes === 'string' || bytes.length > 0 || warnedOfDetached || hasMemory(bytes)) return;
  warnedOfDetached = true;
  const message = `${name} is a Uint8Array whose buffer is already detached or has shrunk, so it counts as empty; ` +
    'if it had content, copy it with Buffer.from(bytes) while it still has its memory';
  process.emitWarning(message, { type: 'NorikvWarning', code: 'NORIKV_DETACHED_BUFFER' });
}

/** The methods of an array without memory throw. `ArrayBuffer.detached` would miss a buffer that has shrunk. */
function hasMemory(bytes: Uint8Array): boolean {
  try {
    bytes.keys();
    return true;
  } catch {
    return false;
  }
}

/** Bytes that stay the same when the program refills, resizes or detaches its array. */
export function copy(bytes: Bytes): Bytes {
  return typeof bytes === 'string' ? bytes : Buffer.from(bytes);
}
