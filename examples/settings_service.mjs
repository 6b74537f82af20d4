// An HTTP service for Node that stores settings, and streams their changes to browsers as server-sent events. It limits
// its queue and its buffers, and stops watching a key when the browser disconnects. On SIGINT or SIGTERM, it gives
// pending writes up to 5 s to finish, and then closes the client.
//
// Copy it into a project that has installed the package, and start `npx norikv serve` and `node settings_service.mjs`.
// Then `curl -N 127.0.0.1:8080/theme` follows a setting, and `curl -X PUT -d '"dark"' 127.0.0.1:8080/theme` changes it.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { Client } from 'norikv';

const client = new Client(process.env.NORIKV_URL ?? 'norikv://127.0.0.1:7447',
  { encoding: 'json', maxQueuedCalls: 1000, maxQueuedBytes: 16_000_000 });
const maxBuffered = 1_000_000;

async function store(request) {
  let size = 0;
  request.on('data', (chunk) => {
    size += chunk.length;
    if (size > maxBuffered) request.destroy();
  });
  await client.put(request.url, await json(request));
}

async function stream(key, response) {
  const gone = new AbortController();
  response.on('close', () => gone.abort());
  response.setHeader('content-type', 'text/event-stream').flushHeaders();
  for await (const { change, after, error } of client.watchKey(key, { signal: gone.signal })) {
    if (error || change === 'resumed') continue;
    response.write(`data: ${JSON.stringify(after?.value ?? null)}\n\n`);
    if (response.writableLength > maxBuffered) response.destroy(); // the browser is not reading
  }
}

const server = createServer(async (request, response) => {
  try {
    if (request.method === 'PUT') await store(request);
    else await stream(request.url, response);
  } catch (error) {
    response.statusCode = error.code === 'OVERLOADED' ? 503 : 500;
  }
  response.end();
}).listen(process.env.PORT ?? 8080, '127.0.0.1');

let isStopping = false;
function shutDown() {
  if (isStopping) return;
  isStopping = true;
  // npm and `timeout` pass one signal on twice, so only a later one ends the process at once.
  setTimeout(() => process.off('SIGINT', shutDown).off('SIGTERM', shutDown), 500).unref();
  server.close();
  client.once('close', () => server.closeAllConnections()).close();
}
process.on('SIGINT', shutDown).on('SIGTERM', shutDown);
