import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { checkOptions } from './checks';
import { milliseconds } from './durations';
import type { ClientOptions } from './options';
import { requirePosix, startTimeout, urlsOf } from './server';
import type { ServeOptions } from './testing_options';
import { clearTimeout, longestTimer, setTimeout } from './timers';

export { type Server, startServer } from './server';
export type * from './testing_options';

/** An in-memory cluster in a child process. It stops when this process exits, at the latest. A `Server` fits this type too. */
export interface Cluster {
  /** `norikv://127.0.0.1:PORT,...`. A client from it finds the number of shards, as one in production does. */
  plainUrl: string;
  /** `norikv://127.0.0.1:PORT,...?shards=N`, with the number of shards as a hint. Append further parameters with `&`. */
  url: string;
  /** Its nodes and shards as options. */
  options: ClientOptions & { nodes: string[] };
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

function defaultCommand(): string {
  // A bundle may lack the file, and even `__dirname`.
  if (process.platform !== 'linux' || process.arch !== 'x64' || typeof __dirname !== 'string') return 'norikv';
  const packed = join(__dirname, 'norikv-linux-x64');
  return existsSync(packed) ? packed : 'norikv';
}

function missingCommand(command: string, cause?: unknown): Error {
  if (command !== 'norikv') return new Error(`can't start ${command}: install norikv-cpp, or name its command`, { cause });
  return new Error(`can't start norikv: this package has no command for ${process.platform}-${process.arch}, and the ` +
    'PATH has none. The file that `./dev node` packs on Debian has one for linux-x64. Otherwise run ' +
    '`./dev cli --version` in a clone of norikv-cpp, which compiles build/src/cli/norikv, and put that in the PATH or ' +
    'pass it as `command`.', { cause });
}

/** Starts `norikv serve` and resolves once its nodes answer. */
export async function serve(options: ServeOptions = {}): Promise<Cluster> {
  checkOptions('serve', options);
  requirePosix();
  const { nodes: count = 1, totalShards = 16, profile = 'replicated', command = defaultCommand() } = options;
  const timeout = milliseconds(options.timeout) ?? startTimeout;
  const behaviour = profile === 'realistic' ? ['--profile', 'norikv', '--commit-delay'] : ['--profile', profile];
  const flags = ['serve', '--port', '0', '--nodes', `${count}`, '--shards', `${totalShards}`, ...behaviour,
    '--until-stdin-closes'];
  const child = spawn(command, [...flags, ...(options.arguments ?? [])], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  ended.catch(() => {});  // rejects on `error`, which is reported below
  const kill = () => void child.kill();
  process.once('exit', kill);

  const nodes: string[] = [];
  let timer: NodeJS.Timeout | undefined;
  try {
    const late = new Promise((_, reject) => {
      timer = setTimeout(() => reject(new Error(`\`${command} serve\` was not ready within ${timeout} ms`)), Math.min(timeout, longestTimer));
    });
    const failed = once(child, 'error').then(([error]) => Promise.reject(error));
    failed.catch(() => {});
    const started = (async () => {
      for await (const line of createInterface(child.stdout)) {
        if (nodes.push(line.replace('listening ', '')) === count) return;
      }
      // Under npm the PATH has the package's script, which ends with 127 if it finds no program.
      if ((await ended)[0] === 127 && command === 'norikv') throw missingCommand(command);
      throw new Error(`\`${command} serve\` ended before its nodes answered`);
    })();
    await Promise.race([started, failed, late]);
  } catch (error) {
    process.off('exit', kill);
    kill();
    const missing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw missing ? missingCommand(command, error) : error;
  } finally {
    clearTimeout(timer);
  }
  // An unclosed cluster must not keep this process alive.
  child.unref();
  (child.stdout as Socket).unref();

  const close = async () => {
    process.off('exit', kill);
    child.ref();
    kill();
    await ended;
  };
  return { ...urlsOf(nodes, totalShards), options: { nodes, totalShards }, close, [Symbol.asyncDispose]: close };
}
