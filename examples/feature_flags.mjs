// Keeps feature flags in memory, and reports whether it is ready. The key `flags` lists the flags' keys, one per line.
//
// Copy it into a project that has installed the package, and start `npx norikv serve` and `node feature_flags.mjs`. Then
// try `npx norikv put flags beta` and `npx norikv put beta on`.
import { Client } from 'norikv';

const client = new Client(process.env.NORIKV_URL ?? 'norikv://127.0.0.1:7447', { encoding: 'utf8' });
function shutDown() {
  // npm and `timeout` pass one signal on twice, so only a later one ends the process at once.
  setTimeout(() => process.off('SIGINT', shutDown).off('SIGTERM', shutDown), 500).unref();
  client.close();
}
process.on('SIGINT', shutDown).on('SIGTERM', shutDown);

const isReadable = { index: false, flags: false };
let isReady = false;
function report(part, error) {
  if (error) console.error(error.message);
  isReadable[part] = !error;
  if (isReady === (isReadable.index && isReadable.flags)) return;
  isReady = !isReady;
  console.log(isReady ? 'ready' : 'not ready');
}

async function* listsOfNames() {
  for await (const { change, after, error } of client.watchKey('flags')) {
    report('index', error);
    if (!error && change !== 'resumed') yield after?.value.match(/\S+/g) ?? [];
  }
}

// A request handler would keep the latest `entries`, and call `entries.get('beta')`.
for await (const { entries, changed, left, error } of client.watchMany(listsOfNames())) {
  for (const name of changed) console.log(`${name}: ${entries.get(name)?.value ?? 'not set'}`);
  for (const name of left) console.log(`${name} is no longer listed`);
  report('flags', error);
}
