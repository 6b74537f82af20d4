import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import http2 from 'node:http2';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { fileURLToPath } from 'node:url';

import { Client } from 'norikv';
import { serve } from 'norikv/testing';

// Windows can't start a cluster, so tests/platforms/windows.py starts one for each file on the host, and one with TLS.
const given = JSON.parse(process.env.NORIKV_TEST_CLUSTERS ?? 'null');

/** The options of a test that starts a cluster of its own, or another program of the host. */
export const onHost = { skip: given !== null && 'it needs more than an address' };

/** A cluster for all tests of a file. */
export async function cluster(options) {
  if (given !== null) {
    const { nodes, totalShards } = given;
    const plainUrl = `norikv://${nodes}`;
    return { options: { nodes: nodes.split(','), totalShards }, plainUrl, url: `${plainUrl}?shards=${totalShards}` };
  }
  const started = await serve(options);
  after(() => started.close());
  return started;
}

/** A client that is closed after the test `t`. `target`: its options, or a URL that `more` options go with. */
export function client(t, target, more) {
  const isUrl = typeof target === 'string' || target instanceof URL;
  const created = isUrl ? new Client(target, { timeout: 60_000, ...more }) : new Client({ timeout: 60_000, ...target });
  t.after(() => created.close({ grace: 0 }));
  return created;
}

/** The error of a call that must fail. */
export function failure(call) {
  return call.then(() => assert.fail('the call has succeeded'), (error) => error);
}

/** The address of a node that accepts connections and never responds. */
export function silentNode(t) {
  return listen(t, () => {});
}

/** The address of a relay to `node` that drops the first connection on which the client sends `marker`. */
export function cutOnce(t, node, marker) {
  let cut = false;
  return listen(t, (socket) => {
    const upstream = connect(node.split(':')[1], '127.0.0.1').on('error', () => {}).setNoDelay();
    upstream.pipe(socket.setNoDelay()).on('close', () => upstream.destroy()).on('data', (data) => {
      if (cut || !data.includes(marker)) return upstream.write(data);
      cut = true;
      socket.destroy();
    });
  });
}

/**
 * The address of a proxy to `node` that awaits `permits(method)` before each request, with a method such as `Get`. If
 * that gives false, it denies the request.
 */
export function proxy(t, node, permits) {
  const upstream = http2.connect(`http://${node}`).on('error', () => {});
  t.after(() => upstream.destroy());
  const server = http2.createServer().on('stream', async (stream, headers) => {
    stream.on('error', () => {});
    const permitted = await permits(headers[':path'].split('/').at(-1));
    if (stream.destroyed || upstream.destroyed) return;
    if (!permitted)
      return stream.respond({ 'content-type': 'application/grpc', 'grpc-status': 7, 'grpc-message': 'denied' }, { endStream: true });
    const request = upstream.request(headers).on('error', () => stream.close());
    let trailers = {};
    request.on('trailers', (received) => { trailers = received; }).on('response', (response) => {
      if (stream.destroyed) return;
      if ('grpc-status' in response) return stream.respond(response, { endStream: true });
      stream.respond(response, { waitForTrailers: true });
      request.pipe(stream.on('wantTrailers', () => stream.sendTrailers(trailers)));
    });
    stream.pipe(request);
  });
  return listen(t, (socket) => server.emit('connection', socket.setNoDelay()));
}

async function listen(t, accept) {
  const sockets = new Set();
  const server = createServer((socket) => sockets.add(socket.on('error', () => {}))).on('connection', accept);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return `127.0.0.1:${server.address().port}`;
}

/** The options for a cluster that lasts as long as the test `t`, with TLS or without. */
export async function maybeSecure(t, secure) {
  if (given !== null) {
    const { options } = await cluster();
    return secure ? { ...options, nodes: [given.secure], tls: { ca: given.ca } } : options;
  }
  const files = secure && certificate();
  const { options, close } = await serve({ arguments: secure ? files.arguments : [] });
  t.after(async () => {
    await close();
    if (secure) files.remove();
  });
  return secure ? { ...options, tls: { ca: files.ca } } : options;
}

/** Runs module source in a new Node process, with `settings` as JSON in argv[2]. Returns exit status and output. */
export async function run(text, settings = {}, flags = [], timeout = 60_000, environment = {}) {
  const child = spawn(process.execPath, [...flags, '--input-type=module', '-e', text, '-', JSON.stringify(settings)], {
    cwd: fileURLToPath(new URL('.', import.meta.url)),
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout,
    env: { ...process.env, ...environment },
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (data) => (output += data));
  const [code, signal] = await once(child, 'close');
  return { code, signal, output };
}

/** A self-signed certificate for 127.0.0.1; `arguments` are for `norikv serve`. */
export function certificate() {
  const folder = mkdtempSync(join(tmpdir(), 'norikv-'));
  const files = { cert: join(folder, 'cert.pem'), key: join(folder, 'key.pem') };
  execFileSync('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256',
    '-nodes', '-days', '2', '-subj', '/CN=norikv',
    '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', files.key, '-out', files.cert], { stdio: 'ignore' });
  const ca = readFileSync(files.cert, 'utf8');
  return { ca, arguments: ['--tls-cert', files.cert, '--tls-key', files.key], remove: () => rmSync(folder, { recursive: true }) };
}
