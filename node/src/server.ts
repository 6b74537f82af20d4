import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { checkOptions } from './checks';
import { milliseconds } from './durations';
import type { ClientOptions } from './options';
import type { ServerOptions } from './testing_options';
import { now, setTimeout } from './timers';
import { notOnWindows } from './windows';

const host = '127.0.0.1';

/** @internal */
export const startTimeout = 60_000;

/** @internal */
export function requirePosix(): void {
  if (process.platform === 'win32') throw new Error(notOnWindows('norikv/testing'));
}

/** @internal */
export function urlsOf(nodes: string[], totalShards: number): { url: string; plainUrl: string } {
  const plainUrl = `norikv://${nodes.join(',')}`;
  return { url: `${plainUrl}?shards=${totalShards}`, plainUrl };
}

// Waits for the end of its input, which also comes when this process is killed. Each line names the running server, or
// none. A server that is still ending can make the first removal fail.
const cleanerScript = `
while read -r line; do server=$line; done
[ -z "$server" ] || kill -s KILL -- "-$server"
command -p rm -rf "$1" || { command -p sleep 1; command -p rm -rf "$1"; }`;

/** One node of the real server in a child process. It ends and its data is removed with this process, at the latest. */
export class Server {
  /** `norikv://127.0.0.1:PORT`. A client from it finds the number of shards, as one in production does. */
  readonly plainUrl: string;
  /** `norikv://127.0.0.1:PORT?shards=N`, with that number as a hint. Append further parameters with `&`. */
  readonly url: string;
  /** Its address and shards as options. */
  readonly options: ClientOptions & { nodes: string[] };
  /** `host:port` of its /health and /metrics. */
  readonly httpAddress: string;
  /** Contains `norikv.yaml`, `data/`, and `server.log` with the output since the last start. */
  readonly folder: string = mkdtempSync(resolve(tmpdir(), 'norikv-'));
  readonly #cleaner: ChildProcess;
  #child: ChildProcess | undefined;

  /** @internal */
  constructor(private readonly command: string, private readonly timeout: number, private readonly ports: number[],
              totalShards: number) {
    const nodes = [`${host}:${ports[0]}`];
    ({ url: this.url, plainUrl: this.plainUrl } = urlsOf(nodes, totalShards));
    this.options = { nodes, totalShards };
    this.httpAddress = `${host}:${ports[1]}`;
    this.#cleaner = spawn('/bin/sh', ['-c', cleanerScript, 'sh', this.folder],
      { stdio: ['pipe', 'ignore', 'ignore'], detached: true, env: {} });
    this.#cleaner.unref();
    // As the `close` of `serve`, these can be passed as callbacks.
    this.kill = this.kill.bind(this);
    this.restart = this.restart.bind(this);
    this.close = this.close.bind(this);
    writeFileSync(join(this.folder, 'norikv.yaml'), [
      'node_id: node0', `data_dir: ${JSON.stringify(join(this.folder, 'data'))}`, `rpc_addr: ${this.options.nodes[0]}`,
      `http_addr: ${this.httpAddress}`, 'cluster:', `  total_shards: ${totalShards}`, '',
    ].join('\n'));
  }

  /** For signals of your own, such as SIGSTOP; undefined while the server does not run. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** Ends the server with SIGKILL, if it runs, and keeps its data. */
  async kill(): Promise<void> {
    if (this.#child?.pid === undefined) return;
    process.kill(-this.#child.pid, 'SIGKILL');  // its group, because the command may be a script
    await exit(this.#child);
  }

  /** Kills the server if it runs, and starts it with the same addresses and data. */
  async restart(): Promise<void> {
    await this.kill();
    const log = join(this.folder, 'server.log');
    await this.#spawn(log);
    const deadline = now() + this.timeout;
    while (this.#child !== undefined && now() < deadline) {
      if ((await Promise.all(this.ports.map(accepts))).every(Boolean)) return;
      await new Promise((wake) => setTimeout(wake, 20));
    }
    const problem = this.#child === undefined ? 'ended before it was ready' : `was not ready within ${this.timeout} ms`;
    await this.kill();
    const last = readFileSync(log, 'utf8').trimEnd().split('\n').at(-1);
    throw new Error(`${this.command} ${problem}; its last output: ${last || 'none'}`);
  }

  /** Kills the server and removes its folder. */
  async close(): Promise<void> {
    await this.kill();
    this.#cleaner.stdin?.end();
    await exit(this.#cleaner);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #spawn(log: string): Promise<void> {
    const output = openSync(log, 'w');
    try {
      const child = spawn(this.command, [join(this.folder, 'norikv.yaml')], { stdio: ['ignore', output, output], detached: true });
      if (child.pid === undefined) await once(child, 'spawn');  // rejects with the reason
      this.#follow(child);
      child.once('exit', () => this.#follow(undefined)).unref();
    } catch (cause) {
      throw new Error(`can't run the server ${this.command}: ${(cause as Error).message}`, { cause });
    } finally {
      closeSync(output);
    }
  }

  #follow(child: ChildProcess | undefined): void {
    this.#child = child;
    this.#cleaner.stdin?.write(`${child?.pid ?? ''}\n`);
  }
}

/** Starts the real server on free ports of 127.0.0.1, and resolves once it accepts connections. */
export async function startServer(options: ServerOptions = {}): Promise<Server> {
  checkOptions('startServer', options);
  requirePosix();
  const { command = process.env.NORIKV_SERVER, totalShards = 4, timeout = startTimeout } = options;
  if (!command) throw new Error('no server program: set `command` or NORIKV_SERVER to the path of norikv-server');
  const server = new Server(command, milliseconds(timeout), await twoFreePorts(), totalShards);
  try {
    await server.restart();
    await recordShards(server.httpAddress, totalShards);
    return server;
  } catch (error) {
    await server.close();
    throw error;
  }
}

/** Spares the test's first client the seconds in which it would prove the number. If this fails, it does just that. */
async function recordShards(httpAddress: string, shards: number): Promise<void> {
  const url = `http://${httpAddress}/kv/${encodeURIComponent('norikv-client/lock/1423588')}`;
  const put = request(url, { method: 'PUT', agent: false, signal: AbortSignal.timeout(1000) });
  put.end(`version=1;state=free;shards=${shards};`);
  await once(put, 'response').then(([response]) => response.resume(), () => {});
}

async function exit(child: ChildProcess): Promise<void> {
  child.ref();
  if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
}

async function twoFreePorts(): Promise<number[]> {
  const listeners = [createServer(), createServer()];
  await Promise.all(listeners.map((listener) => once(listener.listen(0, host), 'listening')));
  const ports = listeners.map((listener) => (listener.address() as AddressInfo).port);
  await Promise.all(listeners.map((listener) => once(listener.close(), 'close')));
  return ports;
}

function accepts(port: number): Promise<boolean> {
  const socket = connect(port, host);
  return once(socket, 'connect').then(() => true, () => false).finally(() => socket.destroy());
}
