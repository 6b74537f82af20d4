import type { NativeError } from './errors';
import type { Account, Call } from './gate';
import type { NativeClient } from './native';
import type { QueueRoom } from './queue_room';
import { microtask, now } from './timers';

/**
 * Accounts for the room and the time of the calls that wait in one gate. The library's latencies lack that time. So
 * while any call that has waited is pending, this class measures the gate's calls in place of the library.
 */
export class Waiting implements Account {
  /** Pending calls that wait, or have waited. */
  #delayed = 0;
  #measures = false;

  constructor(private readonly room: QueueRoom, private readonly native: NativeClient, private readonly kind: 'reads' | 'writes') {}

  refusalAfter(calls: number, bytes: number): NativeError | undefined {
    return this.room.refusalAfter(calls, bytes);
  }

  fitsHeapAfter(bytes: number): boolean {
    return this.room.fitsHeapAfter(bytes);
  }

  tryEnter(call: Call): NativeError | undefined {
    const refusal = this.room.tryTake(call.size);
    if (refusal !== undefined) {
      const message = this.kind === 'writes' ? this.native.explainRefusal(call.key, refusal.message) : null;
      return message === null ? refusal : { ...refusal, message, reason: 'slow_loop' };
    }
    this.#delayed += 1;
    this.#measure();
    return undefined;
  }

  onLeave(call: Call): void {
    this.room.release(call.size);
    this.native.record('queueTime', now() - call.made);
  }

  onEnd(call: Call, succeeded: boolean): void {
    if (!this.#measures) return;
    if (succeeded) this.native.record(this.kind, now() - call.made);
    // Later, because the library has left out the other calls that have ended in this turn of the loop.
    if (call.since !== undefined && --this.#delayed === 0) microtask(() => this.#measure());
  }

  #measure(): void {
    if (this.#measures === (this.#delayed > 0)) return;
    this.#measures = !this.#measures;
    this.native.takeOverLatency(this.kind, this.#measures);
  }
}
