import type { Clock } from './clock';
import { type NativeError, type Outage, unsent } from './errors';
import type { Bytes } from './options';
import { Progress } from './progress';
import { type Linked, Queue } from './queue';
import { microtask, now as realTime } from './timers';

/** Passes a call to the add-on, with the time that it has left and its id for `cancel`. */
export type Start<T> = (timeout: number, id: number) => Promise<T>;

export interface Limits {
  /** Calls in flight, not counting `followers`. */
  calls: number;
  /** Calls in flight behind another one of their key. Undefined: calls of one key are independent, as reads are. */
  followers?: number;
  bytes: number;
}

/** What a gate needs from outside. */
export interface Host {
  clock: Clock;
  shardOf(key: Bytes): number;
  /** Asks the library for the error with which it is failing fast; null if it is not. Undefined without `failFast`. */
  outage(): Promise<Outage | null> | undefined;
}

/** Decides whether a call may wait, and is told what becomes of the calls. */
export interface Account {
  /** The error for a call that would have to wait behind this many calls and bytes, if it can never fit. */
  refusalAfter(calls: number, bytes: number): NativeError | undefined;
  /** Whether the heap has room for a value that comes after this many bytes, besides those that wait already. */
  fitsHeapAfter(bytes: number): boolean;
  /** A call has to wait. Returns the error with which it ends instead, if any. */
  tryEnter(call: Call): NativeError | undefined;
  /** A call has stopped waiting. */
  onLeave(call: Call): void;
  /** Any call has ended. */
  onEnd(call: Call, succeeded: boolean): void;
}

/** The calls of one key that have passed the common queue. At least one is in flight. */
interface KeyCalls {
  name: string;
  inFlight: number;
  waiting: Queue<Call>;
}

export class Call implements Linked<Call> {
  queue: Queue<Call> | undefined;
  previous: Call | undefined;
  next: Call | undefined;
  /** When the program made it, in real time. */
  readonly made = realTime();
  /** When it began to wait, on the gate's clock; undefined if it has not had to. */
  since: number | undefined;
  /** Whether it has started behind another call of its key. */
  follows = false;

  constructor(readonly key: Bytes, readonly size: number, readonly timeout: number, readonly id: number,
              readonly start: Start<unknown>, readonly resolve: (value: never) => void,
              readonly reject: (error: unknown) => void) {}
}

/** Milliseconds for three commits of NoriKV 0.1.0, which a write may take without any queue. */
const normalDuration = 500;

const answers = ['precondition_failed', 'aborted'];
const ownFailures = ['cancelled', 'invalid_argument', 'overloaded'];

const expired: NativeError = {
  ...unsent('DEADLINE_EXCEEDED', "the call timed out in the client's queue, where the calls before it got no answer"),
  advice: 'retry_later',
};

function isOldEnough(call: Call, outage: Outage): boolean {
  return realTime() - call.made >= (outage.fromAge ?? 0);
}

/**
 * Limits the calls and bytes in flight. Further calls are queued, start in order, and expire as `Progress` decides. The
 * writes of one key run one after the other, so together they take only one of `Limits.calls`. While the
 * library is failing fast, no call stays queued.
 */
export class Gate {
  /** Calls that have neither started nor ended. */
  queued = 0;
  /** Calls that have ended in the queue, or could not start. */
  failedUnsent = 0;
  readonly #arrived = new Queue<Call>();
  #arrivedCalls = 0;
  #arrivedBytes = 0;
  readonly #waiting = new Queue<Call>();
  readonly #keys = new Map<string, KeyCalls>();
  /** The current limit of `#calls`; see `#adapt`. */
  #window: number;
  #calls = 0;
  #followers = 0;
  #bytes = 0;
  /** Exists only while calls wait. `shortest` is a lower bound of their timeouts. */
  #backlog: { progress: Progress; shortest: number; stop: () => void } | undefined;
  /** The answer that `#askForOutage` waits for. */
  #outage: Promise<Outage | null> | undefined;
  #scheduled = false;
  readonly #whenIdle: (() => void)[] = [];

  constructor(private readonly limits: Limits, private readonly host: Host, private readonly account?: Account) {
    this.#window = limits.calls;
  }

  /**
   * Starts the call when the limits allow it. Never does so synchronously: otherwise the timeouts of the first calls
   * would run while a program is still submitting a long series.
   */
  add(call: Call): void {
    this.queued += 1;
    this.#arrivedCalls += 1;
    this.#arrivedBytes += call.size;
    this.#arrived.push(call);
    this.#schedule();
  }

  /** The error for a further call, if those that have just arrived are more than gate and queue can hold. */
  burstRefusal(): NativeError | undefined {
    const { calls, followers = 0, bytes } = this.limits;
    const mostInFlight = calls + 2 * followers;  // see `#mayStart`
    return this.account?.refusalAfter(this.#arrivedCalls - mostInFlight, this.#arrivedBytes - bytes);
  }

  /** Whether the value of a further call may wait as a string. */
  fitsHeap(): boolean {
    return this.account?.fitsHeapAfter(this.#arrivedBytes) ?? true;
  }

  /** Fails a call that is queued. */
  withdraw(call: Call, error: NativeError): void {
    this.#drop(call);
    call.reject(error);
  }

  /** Fails all queued calls, or those that `affects` selects. */
  withdrawAll(error: NativeError, affects: (call: Call) => boolean = () => true): void {
    for (const queue of this.#queues()) {
      queue.each((call) => {
        if (affects(call)) this.withdraw(call, error);
      });
    }
  }

  /** Resolves once no call is in flight or queued. */
  idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenIdle.push(resolve);
      this.#schedule();
    });
  }

  #queues(): Queue<Call>[] {
    return [...Array.from(this.#keys.values(), (ofKey) => ofKey.waiting), this.#waiting, this.#arrived];
  }

  #dequeue(call: Call): void {
    call.queue?.remove(call);
    this.queued -= 1;
    if (call.since !== undefined) this.account?.onLeave(call);
  }

  #drop(call: Call): void {
    this.#dequeue(call);
    this.failedUnsent += 1;
    this.account?.onEnd(call, false);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    microtask(this.#advance);
  }

  readonly #advance = (): void => {
    this.#scheduled = false;
    this.#arrivedCalls = 0;
    this.#arrivedBytes = 0;
    const now = this.host.clock.now();
    while (this.#waiting.first !== undefined && this.#hasRoom()) this.#admit(this.#waiting.first, now);
    while (this.#arrived.first !== undefined) {
      if (this.#hasRoom()) this.#admit(this.#arrived.first, now);
      else this.#wait(this.#arrived.first, this.#waiting, now);
    }
    if (this.queued > 0) return;
    this.#backlog?.stop();
    this.#backlog = undefined;
    this.#window = this.limits.calls;
    if (this.#calls === 0) for (const resolve of this.#whenIdle.splice(0)) resolve();
  };

  #hasRoom(): boolean {
    return this.#calls < this.#window && this.#bytes < this.limits.bytes;
  }

  #admit(call: Call, now: number): void {
    if (this.limits.followers === undefined) {
      this.#start(call, undefined, now);
      return;
    }
    const name = Buffer.from(call.key as string).toString('latin1');  // the same for a string and its bytes
    const ofKey = this.#keys.get(name) ?? { name, inFlight: 0, waiting: new Queue() };
    if (ofKey.waiting.first === undefined && this.#mayStart(ofKey)) this.#start(call, ofKey, now);
    else this.#wait(call, ofKey.waiting, now);
    if (ofKey.inFlight > 0) this.#keys.set(name, ofKey);
  }

  /**
   * Whether a call may start behind the calls of its key. Such calls use at most half of the bytes. Beyond their common
   * limit each key may still have an equal part of it in flight, so that one busy key does not stop another.
   */
  #mayStart(ofKey: KeyCalls): boolean {
    const { followers = 0, calls, bytes } = this.limits;
    const fits = this.#followers < followers || ofKey.inFlight < followers / calls;
    return ofKey.inFlight === 0 || (fits && this.#bytes < bytes / 2);
  }

  #wait(call: Call, queue: Queue<Call>, now: number): void {
    const outage = this.#askForOutage();
    const refusal = call.since === undefined ? this.account?.tryEnter(call) : undefined;
    if (refusal !== undefined) {
      this.#drop(call);
      // In an outage the call would not have needed room in the queue, so the outage is the true reason.
      if (outage === undefined) call.reject(refusal);
      else void outage.then((error) => call.reject(error !== null && isOldEnough(call, error) ? error : refusal));
      return;
    }
    queue.push(call);
    call.since ??= now;
    this.#backlog ??= { progress: new Progress(), shortest: call.timeout, stop: this.host.clock.repeat(this.#tick) };
    this.#backlog.shortest = Math.min(this.#backlog.shortest, call.timeout);
  }

  /**
   * Ends the queued calls if the library is failing fast. They would not reach it in time, because a frozen server
   * keeps the calls in flight from making room. An answer is never kept, because it can change without an event.
   */
  #askForOutage(): Promise<Outage | null> | undefined {
    this.#outage ??= this.host.outage()?.then((error) => {
      this.#outage = undefined;
      if (error !== null) this.withdrawAll(error, (call) => isOldEnough(call, error));
      return error;
    });
    return this.#outage;
  }

  readonly #tick = (): void => {
    void this.#askForOutage();
    this.#expire();
  };

  #expire(): void {
    const backlog = this.#backlog;
    const now = this.host.clock.now();
    if (backlog === undefined || backlog.progress.silence(0, now) < backlog.shortest) return;
    backlog.shortest = Number.POSITIVE_INFINITY;
    for (const queue of this.#queues()) {
      queue.each((call) => {
        if (backlog.progress.silence(call.since ?? now, now) >= call.timeout) this.withdraw(call, expired);
        else backlog.shortest = Math.min(backlog.shortest, call.timeout);
      });
    }
  }

  #start(call: Call, ofKey: KeyCalls | undefined, now: number): void {
    let { timeout } = call;
    if (call.since !== undefined && this.#backlog !== undefined)
      timeout -= Math.floor(this.#backlog.progress.used(this.host.shardOf(call.key), call.since, now));
    if (timeout <= 0) {
      this.withdraw(call, expired);
      return;
    }
    this.#dequeue(call);
    try {
      call.start(timeout, call.id).then((value) => {
        this.#finish(call, ofKey, now, undefined);
        call.resolve(value as never);
      }, (error: NativeError) => {
        this.#finish(call, ofKey, now, error.code);
        call.reject(error);
      });
    } catch (error) {
      this.failedUnsent += 1;
      this.account?.onEnd(call, false);
      call.reject(error);
      return;
    }
    this.#bytes += call.size;
    call.follows = ofKey !== undefined && ofKey.inFlight++ > 0;
    if (call.follows) this.#followers += 1;
    else this.#calls += 1;
  }

  #finish(call: Call, ofKey: KeyCalls | undefined, started: number, code: string | undefined): void {
    this.account?.onEnd(call, code === undefined);
    this.#bytes -= call.size;
    if (ofKey !== undefined && --ofKey.inFlight > 0) this.#followers -= 1;
    else this.#calls -= 1;
    if (this.#backlog !== undefined) {
      const now = this.host.clock.now();
      const shard = this.host.shardOf(call.key);
      if (code === undefined || answers.includes(code)) this.#backlog.progress.answered(shard, now);
      else if (!ownFailures.includes(code)) this.#backlog.progress.failed(shard, started, now);
      if (code === undefined && !call.follows) this.#adapt(now - started, call.timeout);
      while (ofKey?.waiting.first !== undefined && this.#mayStart(ofKey)) this.#start(ofKey.waiting.first, ofKey, now);
    }
    if (ofKey?.inFlight === 0) this.#keys.delete(ofKey.name);
    if (this.#backlog !== undefined || this.#whenIdle.length > 0) this.#schedule();
  }

  /**
   * On a slow server the calls in flight gather at the slowest shard, where their timeouts run. So while successes take
   * long, more calls wait here instead. The window grows slowly, because the other shards still answer quickly.
   */
  #adapt(duration: number, timeout: number): void {
    const { calls } = this.limits;
    const slow = duration > Math.max(timeout / 5, normalDuration);
    this.#window = slow ? Math.max(this.#window - 1, calls / 4) : Math.min(this.#window + 1 / 16, calls);
  }
}
