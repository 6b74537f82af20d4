import type { Bytes } from './options';

/** Whether the array has lost its memory. `ArrayBuffer.detached` would miss a buffer that has shrunk. */
export function isDetached(bytes: Uint8Array): boolean {
  if (bytes.length > 0) return false;
  try {
    bytes.keys();  // The methods of an array without memory throw.
    return false;
  } catch {
    return true;
  }
}

/**
 * Bytes that stay the same when the program refills, resizes or detaches its array. An array that is already detached
 * is returned as it is, because its copy would pass for an empty one.
 */
export function copy(bytes: Bytes): Bytes {
  return typeof bytes === 'string' || isDetached(bytes) ? bytes : Buffer.from(bytes);
}
