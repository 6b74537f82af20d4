import { isMainThread } from 'node:worker_threads';

import { addon } from './load';

function onSlow(): void {
  // Listeners can't run any more, and without them these signals end the process. They are removed only now, because npm
  // and `timeout` pass one signal on twice.
  process.removeAllListeners('SIGINT').removeAllListeners('SIGTERM');
  process.stderr.write('norikv: waiting up to 2 minutes for the server to open a shard, because cancelling that can ' +
    'damage its data; Ctrl-C ends the process sooner\n');
}

function onExit(): void {
  addon.awaitOpenings(onSlow);
}

/**
 * Makes `process.exit()` and an uncaught error wait for the openings of shards. A worker needs no listener, because it
 * closes its clients when it ends.
 */
export function awaitOpeningsAtExit(): void {
  if (isMainThread && !process.listeners('exit').includes(onExit)) process.on('exit', onExit);
}
