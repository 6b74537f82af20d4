// key_sets.mjs URL KEYS watch_many|get_many: bench/key_sets.cpp for Node, in a folder that has installed the package.
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'norikv';

const [url, count, how] = process.argv.slice(2);
const period = 950;
const client = new Client(url, { encoding: 'utf8' });
const keys = Array.from({ length: Number(count) }, (_, index) => `bench/${index}`);
const cpuMs = ({ user, system }) => (user + system) / 1000;

// The CPU time between two ticks of a short timer is an upper bound on that of an iteration. The ticks cost time too, so
// they do not run while the CPU time is measured.
let longest = 0;
async function measureIterations(time) {
  let last = cpuMs(process.threadCpuUsage());
  const ticks = setInterval(() => {
    const now = cpuMs(process.threadCpuUsage());
    longest = Math.max(longest, now - last);
    last = now;
  }, 1);
  await sleep(time);
  clearInterval(ticks);
}

let changes = 0;
let errors = 0;
async function watch() {
  for await (const { changed, error } of client.watchMany(keys)) {
    changes += changed.length;
    errors += error ? 1 : 0;
  }
}
const readAll = () => client.getMany(keys).catch(() => { errors += 1; });

const warmUp = measureIterations(6 * period);
if (how === 'get_many') setInterval(readAll, period).unref();
else void watch();
await warmUp;
changes = 0;
const began = process.cpuUsage();
const { succeeded } = client.stats();
await sleep(10 * period);
console.log(`cpu_ms=${cpuMs(process.cpuUsage(began))} reads=${client.stats().succeeded - succeeded} changes=${changes}`,
  `errors=${errors} longest_iteration_ms=${longest} peak_kb=${process.resourceUsage().maxRSS}`);
await client.close();
