import type { EventEmitter } from 'node:events';

import { checkOptions } from './checks';
import { detached } from './context';
import { aborted, NorikvError, unsent } from './errors';
import type { NativeClient } from './native';
import type { WatchOptions } from './options';
import { onAbort } from './signals';
import { setImmediate } from './timers';
import { processWarnings } from './warnings';

type Subscribe = (native: NativeClient, id: string, listener: (event: unknown) => void) => void;

const names = ['topology', 'member', 'connection', 'warning'];
/** Far more events than a change of a whole cluster causes. */
const maxUnread = 10_000;

/**
 * Passes the add-on's events to listeners and iterators. It subscribes only while there are any, because a subscription
 * has overhead and prevents garbage collection of the client. Warnings without a listener become process warnings.
 */
export class Events {
  readonly #warnProcess = processWarnings();
  /** The function that wakes each iterator. */
  readonly #iterators = new Set<() => void>();
  #lastIterator = 0;
  #referenced = false;
  #closed = false;

  constructor(private readonly native: NativeClient, private readonly emitter: EventEmitter) {
    this.followListeners();
  }

  /** To be called again after the emitter has lost all its listeners. */
  followListeners(): void {
    const { native, emitter } = this;
    const unheard = (name: string) => names.includes(name) && emitter.listenerCount(name) === 0;
    native.subscribe('warning', 'warning', this.#warnProcess, false);
    emitter.on('newListener', (name: string) => {
      if (unheard(name)) native.subscribe(name, name, (event) => emitter.emit(name, event), false);
    });
    emitter.on('removeListener', (name: string) => {
      if (!unheard(name)) return;
      if (name === 'warning') native.subscribe(name, name, this.#warnProcess, false);
      else native.unsubscribe(name);
    });
  }

  /** The iterator of the client's method `call`. */
  async *iterate<Event>(call: 'watch' | 'members', options: WatchOptions): AsyncGenerator<Event, void, undefined> {
    checkOptions(call, options);
    const name = call === 'watch' ? 'topology' : 'member';
    yield* this.follow<Event>(options.signal, (native, id, listener) => native.subscribe(id, name, listener, call === 'members'));
  }

  /** Yields the events of a subscription of its own, which has its own replay. */
  async *follow<Event>(signal: AbortSignal | undefined, subscribe: Subscribe): AsyncGenerator<Event, void, undefined> {
    const events: Event[] = [];
    let overflowed = false;
    let resume = () => {};
    const wake = () => resume();
    const forget = signal && onAbort(signal, wake);
    const id = `${++this.#lastIterator}`;
    try {
      subscribe(this.native, id, (event) => {
        overflowed ||= events.length === maxUnread;
        if (!overflowed) events.push(event as Event);
        wake();
      });
      this.#iterators.add(wake);
      this.#hold();
      while (!signal?.aborted) {
        if (events.length > 0) yield events.shift() as Event;
        else if (overflowed) throw new NorikvError(unsent('OVERLOADED', `the loop fell ${maxUnread} events behind`));
        else if (this.#closed) return;
        else await new Promise<void>((resolve) => { resume = resolve; });
      }
      throw aborted(signal);
    } finally {
      forget?.();
      this.native.unsubscribe(id);
      this.#iterators.delete(wake);
      this.#hold();
    }
  }

  /** Whether listeners keep the process alive. */
  set referenced(referenced: boolean) {
    this.#referenced = referenced;
    this.#hold();
  }

  /** Ends the iterators and emits `close`. */
  close(): void {
    this.#closed = true;
    for (const wake of this.#iterators) wake();
    // Later, because a listener that throws must not make `Client.close` reject.
    detached(() => setImmediate(() => this.emitter.emit('close')));
  }

  #hold(): void {
    this.native.hold(this.#referenced || this.#iterators.size > 0);
  }
}
