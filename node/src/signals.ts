const listeners = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `listener` when the signal is aborted. Returns a function that unsubscribes. All calls on a signal share one
 * event listener, because with many listeners removal is slow and Node prints a warning.
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  let all = listeners.get(signal);
  if (all === undefined) {
    const added = new Set<() => void>();
    listeners.set(signal, added);
    signal.addEventListener('abort', () => {
      for (const each of added) each();
    }, { once: true });
    all = added;
  }
  const own = all.add(listener);
  return () => void own.delete(listener);
}
