import { cancelled, toError } from './errors';

const shared = new WeakMap<AbortSignal, Listeners>();

class Listeners extends Set<() => void> {
  readonly notify = (): void => {
    for (const listener of this) listener();
  };
}

/**
 * Calls `listener` when the signal is aborted. Returns a function that unsubscribes. All calls on a signal share one
 * event listener, because with many listeners removal is slow and Node prints a warning. The last call removes it,
 * because Node does not collect an `AbortSignal.any()` that has a listener.
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const all = shared.get(signal) ?? new Listeners();
  if (all.size === 0) {
    signal.addEventListener('abort', all.notify);
    shared.set(signal, all);
  }
  all.add(listener);
  return () => {
    if (!all.delete(listener) || all.size > 0) return;
    signal.removeEventListener('abort', all.notify);
    shared.delete(signal);
  };
}

/** Runs a wait of the add-on until it ends, or until the signal is aborted. `start` returns a function that cancels it. */
export async function abortable<T>(signal: AbortSignal | undefined,
                                   start: (resolve: (result: T) => void, reject: (error: unknown) => void) => () => void): Promise<T> {
  let forget: (() => void) | undefined;
  try {
    if (signal?.aborted) throw cancelled;
    return await new Promise<T>((resolve, reject) => {
      const cancel = start(resolve, reject);
      forget = signal && onAbort(signal, () => {
        cancel();
        reject(cancelled);
      });
    });
  } catch (error) {
    throw toError(error, signal);
  } finally {
    forget?.();
  }
}
