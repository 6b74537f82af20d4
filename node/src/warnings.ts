import type { WarningEvent } from './cluster';

/**
 * Returns a listener that emits the first warning of each kind as a process warning, which Node prints to stderr. It
 * does not refer to the client, which would prevent its garbage collection.
 */
export function processWarnings(): (event: unknown) => void {
  const reported = new Set<WarningEvent['kind']>();
  return (event) => {
    const { kind, message } = event as WarningEvent;
    if (reported.has(kind)) return;
    reported.add(kind);
    process.emitWarning(message, { type: 'NorikvWarning', code: `NORIKV_${kind.toUpperCase()}` });
  };
}
