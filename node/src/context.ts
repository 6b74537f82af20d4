import { AsyncResource } from 'node:async_hooks';

import { addon } from './load';

// Created through the add-on, because even this module may be loaded during a request.
// It lives for ever, so it is reported as destroyed at once: Jest would take it for an open handle.
const root = addon.withoutContext(() => new AsyncResource('norikv', { requireManualDestroy: true }).emitDestroy());

/** Runs `task` with every AsyncLocalStorage empty, for work that outlives the request that happens to begin it. */
export function detached<T>(task: () => T): T {
  return root.runInAsyncScope(task);
}

/** Binds a function to the current context. */
export function bound<Argument, T>(task: (argument: Argument) => T): (argument: Argument) => T {
  const resource = new AsyncResource('norikv');
  return (argument) => resource.runInAsyncScope(task, undefined, argument);
}
