/** @internal Explains that a part which needs POSIX is missing, and what to do instead. */
export function notOnWindows(part: string): string {
  return `${part} does not run on Windows; only the client does. Start a server in WSL (install this package there, and ` +
    'run `npx norikv serve`), or in a container that publishes port 7447, and connect to norikv://127.0.0.1:7447. ' +
    'See docs/reference.md#windows in this package.';
}
