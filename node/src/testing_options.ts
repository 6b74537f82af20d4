import type { Duration } from './options';

export interface ServeOptions {
  /** How many nodes; default 1. */
  nodes?: number | undefined;
  /** Default 16. */
  totalShards?: number | undefined;
  /**
   * How the cluster behaves. The C++ library has different profiles (docs/testing.md#profiles).
   * - `replicated`, the default, behaves as a cluster should: writes are fast and never lost, and conditions are
   *   atomic. Use it if you need several nodes.
   * - `realistic` behaves as NoriKV 0.1.0, which needs one node: writes take as long and get lost as often, and
   *   conditions are not atomic. Storage bugs are not simulated, so a `ttl` is kept, but it still needs `unenforced`.
   * - With `norikv`, writes are fast and never lost, but conditions are not atomic. Despite its name, it is less like
   *   the real server than `realistic` is.
   */
  profile?: 'replicated' | 'realistic' | 'norikv' | undefined;
  /** The program; default: that of this package, or else the `norikv` in the PATH. */
  command?: string | undefined;
  /** More arguments of `norikv serve`. */
  arguments?: string[] | undefined;
  /** How long the start may take; default 60 s. */
  timeout?: Duration | undefined;
}

export interface ServerOptions {
  /** The server's program: a path, or a name in the PATH; default: the environment variable NORIKV_SERVER. */
  command?: string | undefined;
  /** Default 4. NoriKV 0.1.0 reserves 256 MiB of disk space for each shard that is used. */
  totalShards?: number | undefined;
  /** How long a start may take; default 60 s. */
  timeout?: Duration | undefined;
  /** Accepted so that a test can pass the same options to `serve`. Any other value than 1 is an error. */
  nodes?: ServeOptions['nodes'];
  /** The same; any other value than `realistic` is an error. */
  profile?: ServeOptions['profile'];
}
