import type { Duration } from './options';

const week = 7 * 24 * 60 * 60 * 1000;

/** The tag also matches a duration of a polyfill, or of another context such as Jest's sandbox. */
export function isTemporal(value: unknown): value is Temporal.Duration {
  return typeof value === 'object' && value !== null && Reflect.get(value, Symbol.toStringTag) === 'Temporal.Duration';
}

/** Whether the value is a length of time. Months and years have no fixed length. */
export function isDuration(value: unknown): value is Duration {
  if (typeof value === 'number') return !Number.isNaN(value);
  return isTemporal(value) && value.years === 0 && value.months === 0;
}

/** The milliseconds of a duration that `isDuration` accepts. */
export function milliseconds(duration: Duration): number;
export function milliseconds(duration: Duration | undefined): number | undefined;
export function milliseconds(duration: Duration | undefined): number | undefined {
  if (!isTemporal(duration)) return duration;
  // `total` refuses weeks unless it is given a date, although it counts a day as 24 hours.
  return duration.weeks * week + duration.with({ weeks: 0 }).total('milliseconds');
}
