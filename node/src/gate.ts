interface Waiter {
  size: number;
  start: () => void;
  next: Waiter | undefined;
}

/** Limits the calls and bytes in flight. Further calls are queued and start in order. */
export class Gate {
  #calls = 0;
  #bytes = 0;
  #first: Waiter | undefined;
  #last: Waiter | undefined;
  #scheduled = false;
  #whenIdle: (() => void)[] = [];

  constructor(private readonly maxCalls: number, private readonly maxBytes: number) {}

  /**
   * Calls `start` when the limits allow it, and resolves to its result. Never calls it synchronously: otherwise the
   * timeouts of the first calls would run while a program is still submitting a long series.
   */
  run<T>(size: number, start: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const waiter = { size, start: () => void this.#enter(size, start).then(resolve, reject), next: undefined };
      if (this.#last === undefined) this.#first = waiter;
      else this.#last.next = waiter;
      this.#last = waiter;
      this.#schedule();
    });
  }

  /** Resolves once no call is in flight or queued. */
  idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenIdle.push(resolve);
      this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      this.#startSome();
    });
  }

  #startSome(): void {
    while (this.#first !== undefined && this.#calls < this.maxCalls && this.#bytes < this.maxBytes) {
      const { start, next } = this.#first;
      this.#first = next;
      if (next === undefined) this.#last = undefined;
      start();
    }
    if (this.#calls === 0) for (const resolve of this.#whenIdle.splice(0)) resolve();
  }

  async #enter<T>(size: number, start: () => Promise<T>): Promise<T> {
    this.#calls += 1;
    this.#bytes += size;
    try {
      return await start();
    } finally {
      this.#calls -= 1;
      this.#bytes -= size;
      if (this.#first !== undefined || this.#whenIdle.length > 0) this.#schedule();
    }
  }
}
