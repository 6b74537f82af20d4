import type { EventEmitter } from 'node:events';

import type { WarningEvent } from './cluster';

/**
 * Passes warnings to the client's listeners. Without a listener, the first warning of each kind becomes a process
 * warning, which Node prints to stderr.
 */
export class Warnings {
  /** Set only while the client has listeners for warnings, because it prevents the client's garbage collection. */
  emitter: EventEmitter | undefined;
  readonly #printed = new Set<WarningEvent['kind']>();

  readonly deliver = (event: unknown): void => {
    if (this.emitter?.listenerCount('warning')) this.emitter.emit('warning', event);
    else this.#print(event as WarningEvent);
  };

  #print({ kind, message }: WarningEvent): void {
    if (this.#printed.has(kind)) return;
    this.#printed.add(kind);
    process.emitWarning(message, { type: 'NorikvWarning', code: `NORIKV_${kind.toUpperCase()}` });
  }
}
