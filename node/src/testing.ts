import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';

import { checkOptions } from './checks';
import { asyncDispose } from './dispose';
import type { ClientOptions } from './options';

export { type Server, type ServerOptions, startServer } from './server';

export interface ServeOptions {
  /** How many nodes; default 1. */
  nodes?: number | undefined;
  /** Default 16. */
  totalShards?: number | undefined;
  /** As for `norikv serve`: `norikv` behaves as NoriKV 0.1.0, and `replicated`, the default, as a cluster should. */
  profile?: 'norikv' | 'replicated' | undefined;
  /** The program; default: the `norikv` in the PATH. */
  command?: string | undefined;
  /** More arguments of `norikv serve`. */
  arguments?: string[] | undefined;
}

/** An in-memory cluster in a child process. It stops when this process exits, at the latest. */
export interface Cluster {
  /** The options for a client of this cluster. */
  options: ClientOptions & { nodes: string[] };
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Starts `norikv serve` and resolves once its nodes answer. */
export async function serve(options: ServeOptions = {}): Promise<Cluster> {
  checkOptions('serve', options);
  const { nodes: count = 1, totalShards = 16, profile = 'replicated', command = 'norikv' } = options;
  const flags = ['serve', '--port', '0', '--nodes', `${count}`, '--shards', `${totalShards}`, '--profile', profile,
    '--until-stdin-closes'];
  const child = spawn(command, [...flags, ...(options.arguments ?? [])], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  ended.catch(() => {});  // rejects on `error`, which is reported below
  const kill = () => void child.kill();
  process.once('exit', kill);

  const nodes: string[] = [];
  try {
    const failed = once(child, 'error').then(([error]) => Promise.reject(error));
    failed.catch(() => {});
    const started = (async () => {
      for await (const line of createInterface(child.stdout)) {
        if (nodes.push(line.replace('listening ', '')) === count) return;
      }
      throw new Error(`\`${command} serve\` ended before its nodes answered`);
    })();
    await Promise.race([started, failed]);
  } catch (error) {
    process.off('exit', kill);
    kill();
    const missing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw missing ? new Error(`can't start ${command}: install norikv-cpp, or name its command`, { cause: error }) : error;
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
  return { options: { nodes, totalShards }, close, [asyncDispose]: close } as Cluster;
}
