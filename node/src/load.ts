import { addons } from './addons';
import type { Addon } from './native';

/** How to keep the add-on in a bundle. The `require` of a single executable loads no file, whatever the bundler does. */
function bundling(): string {
  if (process.getBuiltinModule('node:sea').isSea()) {
    return 'For a single executable, install norikv in the folder of the executable, and load it with ' +
      "require('node:module').createRequire(process.execPath)('norikv') in place of an import.";
  }
  return 'In a bundle, mark norikv as external, or have the bundler copy .node files ' +
    '(esbuild: --loader:.node=copy, webpack: node-loader).';
}

/** How to get an add-on that works on this system. Only Linux and macOS can compile one. */
function remedy(): string {
  if (process.platform === 'linux' || process.platform === 'darwin')
    return 'Install it from its git address to compile an add-on for this system.';
  if (process.platform !== 'win32') return 'Run the program in a Linux container or virtual machine.';
  return 'On Windows it needs Node for x64, under the name node.exe, and the file that `./dev node` packs on Debian ' +
    'without --native. Or run the program in WSL.';
}

function adviceFor(code: string | undefined, glibc: string | null): string {
  if (code === 'ERR_DLOPEN_DISABLED') return 'Start Node without --no-addons, and under --permission with --allow-addons.';
  if (code === 'ERR_ACCESS_DENIED') return "Start Node with --allow-addons, and with --allow-fs-read for this package's folder.";
  if (code === 'ERR_DLOPEN_FAILED') return (glibc === null ? '' : `It needs glibc ${glibc} or later. `) + remedy();
  return bundling();
}

function load(): Addon {
  // They load add-ons, but abort at the first call of libuv.
  const runtime = ['Bun', 'Deno'].find((name) => name.toLowerCase() in process.versions);
  if (runtime !== undefined) throw unusable(`runs on Node's libuv loop, which ${runtime} does not provide: use Node`);

  const platform = `${process.platform}-${process.arch}`;
  const found = addons[platform];
  if (found === undefined)
    throw unusable(`has no add-on for ${platform}, only for ${Object.keys(addons).join(' and ')}. ${remedy()}`);
  let loaded: Partial<Addon> | undefined;
  try {
    loaded = found.load() as Partial<Addon>;
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    throw unusable(`can't load its add-on (${message.split('\n')[0]}). ${adviceFor(code, found.glibc)}`, { cause });
  }
  if (loaded?.NativeClient === undefined) throw unusable(`got something else in place of its add-on. ${bundling()}`);
  return loaded as Addon;
}

function unusable(problem: string, options?: ErrorOptions): Error {
  return Object.assign(new Error(`norikv ${problem}`, options), { code: 'ERR_NORIKV_ADDON' });
}

export const addon = load();
