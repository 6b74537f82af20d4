import { EventEmitter } from 'node:events';

import { checkOptions, isBytes } from './checks';
import type { AvailabilityEvent, Member } from './cluster';
import { detached } from './context';
import { milliseconds } from './durations';
import { endingAtOnce, type Loop } from './ending';
import { aborted, invalid, NorikvError, unsent } from './errors';
import type { NativeClient } from './native';
import type { MemberListOptions, WatchOptions } from './options';
import { onAbort } from './signals';
import { microtask, setImmediate } from './timers';
import { Warnings } from './warnings';

type Subscribe = (native: NativeClient, id: string, listener: (event: unknown) => void) => void;

const names = ['topology', 'member', 'connection', 'warning'];
/** Far more events than a change of a whole cluster causes. */
const maxUnread = 10_000;
const ownListeners = new WeakSet<object>();

/** Whether an event has a listener other than those of `Events.followListeners`. */
export function hasUserListener(emitter: EventEmitter, name: string | symbol): boolean {
  return emitter.listeners(name).some((listener) => !ownListeners.has(listener));
}

/**
 * Passes the add-on's events to listeners and iterators. It subscribes only while there are any, because a subscription
 * has overhead and prevents garbage collection of the client. Only warnings have a permanent subscription, because those
 * without a listener become process warnings.
 */
export class Events {
  readonly #warnings = new Warnings();
  /** The names of the events that are passed to the emitter. */
  readonly #forwarded = new Set<string>();
  /** The function that stops each iterator. */
  readonly #iterators = new Set<() => void>();
  #lastIterator = 0;
  #referenced = false;
  #closing = false;
  #closed = false;

  constructor(private readonly native: NativeClient, private readonly emitter: EventEmitter) {
    native.subscribe('warning', 'warning', this.#warnings.deliver, false);
    ownListeners.add(this.#onNewListener).add(this.#onRemoveListener);
    this.followListeners();
  }

  /** To be called again after `removeAllListeners`, which can remove these two listeners as well. */
  followListeners(): void {
    for (const [name, listener] of Object.entries({ newListener: this.#onNewListener, removeListener: this.#onRemoveListener })) {
      // The `on` of a subclass or of a tracing library may wrap the listener, which would then not be recognised.
      if (!this.emitter.listeners(name).includes(listener)) EventEmitter.prototype.on.call(this.emitter, name, listener);
    }
  }

  readonly #onNewListener = (name: string): void => {
    if (!names.includes(name) || this.#forwarded.has(name)) return;
    this.#forwarded.add(name);
    if (name === 'warning') this.#warnings.emitter = this.emitter;
    else this.native.subscribe(name, name, (event) => this.emitter.emit(name, event), false);
  };

  readonly #onRemoveListener = (name: string): void => {
    // The caller may be about to add another listener, and a new subscription would miss the events that are queued.
    microtask(() => {
      if (!this.#forwarded.has(name) || this.emitter.listenerCount(name) > 0) return;
      this.#forwarded.delete(name);
      if (name === 'warning') this.#warnings.emitter = undefined;
      else this.native.unsubscribe(name);
    });
  };

  /** The iterator of the client's method `call`. */
  iterate<Event>(call: 'watch' | 'members', options: WatchOptions): Loop<Event> {
    return endingAtOnce((ended) => this.#iterate<Event>(call, options, ended));
  }

  async *#iterate<Event>(call: 'watch' | 'members', options: WatchOptions, ended: AbortSignal): Loop<Event> {
    if (call === 'watch' && (isBytes(options) || Array.isArray(options) || 'key' in Object(options)))
      throw invalid('watch follows the topology of the cluster, and takes no key; for a key use watchKey(key)');
    checkOptions(call, options);
    const name = call === 'watch' ? 'topology' : 'member';
    yield* this.follow<Event>(options.signal, ended, (native, id, listener) => native.subscribe(id, name, listener, call === 'members'));
  }

  /** `Client.memberList`. */
  async *memberList(options: MemberListOptions, ended: AbortSignal): Loop<Member[]> {
    checkOptions('memberList', options);
    const { signal, debounce, maxWait } = options;
    if (maxWait !== undefined && debounce === undefined) throw invalid('maxWait needs the option debounce');
    yield* this.followStates(signal, ended, (native, id, listener) =>
      native.memberList(id, listener, milliseconds(debounce), milliseconds(maxWait)));
  }

  /** `Client.availability`. */
  async *availability(options: WatchOptions, ended: AbortSignal): Loop<AvailabilityEvent> {
    checkOptions('availability', options);
    yield* this.followStates(options.signal, ended, (native, id, listener) => native.availability(id, listener));
  }

  /** As `follow`, but each event replaces the one that waits. It yields none while the client closes and refuses calls. */
  async *followStates<State>(signal: AbortSignal | undefined, ended: AbortSignal, subscribe: Subscribe): Loop<State> {
    for await (const state of this.follow<State>(signal, ended, subscribe, 'latest')) {
      if (!this.#closing) yield state;
    }
  }

  /**
   * Yields the events of a subscription of its own, which has its own replay. `signal` ends it with an error, `ended`
   * without. The subscription stops as soon as its end is known, because the caller may never ask for the next event.
   */
  async *follow<Event>(signal: AbortSignal | undefined, ended: AbortSignal, subscribe: Subscribe,
                       keeps: 'all' | 'latest' = 'all'): Loop<Event> {
    const events: Event[] = [];
    const id = `${++this.#lastIterator}`;
    let overflowed = false;
    let wake = () => {};
    const stop = () => {
      for (const forget of signals) forget?.();
      this.native.unsubscribe(id);
      this.#iterators.delete(stop);
      this.#hold();
      wake();
    };
    const signals = [signal && onAbort(signal, stop), onAbort(ended, stop)];
    try {
      this.#iterators.add(stop);
      this.#hold();
      subscribe(this.native, id, (event) => {
        if (keeps === 'latest') events.length = 0;
        overflowed ||= events.length === maxUnread;
        if (overflowed) stop();
        else events.push(event as Event);
        wake();
      });
      while (!ended.aborted) {
        if (signal?.aborted) throw aborted(signal);
        if (events.length > 0) yield events.shift() as Event;
        else if (overflowed) throw new NorikvError(unsent('OVERLOADED', `the loop fell ${maxUnread} events behind`));
        else if (this.#closed) return;
        else await new Promise<void>((resolve) => { wake = resolve; });
      }
    } finally {
      stop();
    }
  }

  /** Whether listeners keep the process alive. */
  set referenced(referenced: boolean) {
    this.#referenced = referenced;
    this.#hold();
  }

  /** The client has begun to refuse calls. */
  beginClose(): void {
    this.#closing = true;
  }

  /** Ends the iterators and emits `close`. */
  close(): void {
    this.#closed = true;
    for (const stop of this.#iterators) stop();
    // Later, because a listener that throws must not make `Client.close` reject.
    detached(() => setImmediate(() => this.emitter.emit('close')));
  }

  #hold(): void {
    this.native.hold(this.#referenced || this.#iterators.size > 0);
  }
}
