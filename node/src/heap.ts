import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

const mebibyte = 2 ** 20;

/** The bytes of the heap that can hold long-lived objects. V8 reports only their sum with the young generation. */
export function oldGenerationLimit(): number {
  const total = getHeapStatistics().heap_size_limit;
  // On a small machine, the young generation is smaller than its default.
  const estimate = Math.max(total - youngGenerationLimit(), total / 4);
  // The flag only lowers the estimate, because the program may have changed NODE_OPTIONS for its children.
  return Math.min(estimate, sizeFlag('max-old-space-size') ?? estimate);
}

/** The most bytes that the young generation may have. */
function youngGenerationLimit(): number {
  const byDefault = 96 * mebibyte;
  const ofWorker = (resourceLimits.maxYoungGenerationSizeMb ?? 0) * mebibyte;
  const semiSpace = Math.max(byDefault / 3, ofWorker / 3, sizeFlag('max-semi-space-size') ?? 0);
  // V8 rounds a semi-space up to a power of two. It has two of them, and as much again for large objects.
  return 3 * 2 ** Math.ceil(Math.log2(semiSpace));
}

/** The bytes that a flag of V8 sets. The last one counts, and the command line comes after NODE_OPTIONS. */
function sizeFlag(name: string): number | undefined {
  const flags = [process.env.NODE_OPTIONS ?? '', ...process.execArgv].join(' ').replaceAll('_', '-');
  const last = [...flags.matchAll(new RegExp(`--${name}="?(\\d+)`, 'g'))].at(-1);
  const size = Number(last?.[1] ?? 0);
  return size === 0 ? undefined : size * mebibyte;  // 0 selects V8's default
}
