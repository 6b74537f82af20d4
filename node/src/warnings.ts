import type { WarningEvent } from './cluster';

/**
 * A listener that makes a process warning of the first warning of each kind, which Node prints to stderr. It does not
 * refer to the client, which could not be collected then.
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
