const listeners = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `listener` when the signal is aborted; the function it gives ends that. A signal with many calls has one
 * listener of this package's, because removing one of many takes long, and Node warns of many. */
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
