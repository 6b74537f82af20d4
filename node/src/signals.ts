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
