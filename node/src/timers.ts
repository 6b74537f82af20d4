import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';

// Test frameworks replace the global timers, clocks, `queueMicrotask` and `process.nextTick`. The add-on runs in real
// time regardless, so this package uses only the functions below.

export const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate } = timers;

/** The most milliseconds that `setTimeout` takes. */
export const longestTimer = 2 ** 31 - 1;

/** A monotonic clock, in milliseconds. */
export const now: () => number = performance.now.bind(performance);

const resolved = Promise.resolve();

export function microtask(task: () => void): void {
  void resolved.then(task);
}
