import { detached } from './context';
import { clearInterval, now, setInterval } from './timers';

/** How late a queued call may expire, in milliseconds. */
const interval = 50;

/**
 * The time of the queues. While a task repeats, it leaves out stalls of the event loop: answers may have arrived
 * meanwhile, so a stall must not count as silence of the cluster.
 */
export class Clock {
  #time = 0;
  #read = now();
  #tasks = 0;

  now(): number {
    const passed = now() - this.#read;
    this.#read += passed;
    this.#time += this.#tasks > 0 ? Math.min(passed, 3 * interval) : passed;
    return this.#time;
  }

  /** Calls `task`, which must read the clock, at short intervals until the returned function is called. */
  repeat(task: () => void): () => void {
    const timer = detached(() => setInterval(task, interval));
    this.#tasks += 1;
    return () => {
      clearInterval(timer);
      this.#tasks -= 1;
    };
  }
}
