export type Loop<Event> = AsyncGenerator<Event, void, undefined>;

/**
 * Makes a generator that `return`, `throw` and disposal end at once. An ordinary one runs them only after its pending
 * `next`, which may wait for ever. The generator must return when the signal `ended` is aborted.
 */
export function endingAtOnce<Event>(generate: (ended: AbortSignal) => Loop<Event>): Loop<Event> {
  const ending = new AbortController();
  const loop = generate(ending.signal);
  const afterEnding = <Argument, Result>(method: (argument: Argument) => Result) => (argument: Argument) => {
    ending.abort();
    return method.call(loop, argument);
  };
  // The inherited disposal calls `return`.
  const methods = { return: afterEnding(loop.return), throw: afterEnding(loop.throw) };
  // An assignment would throw under --frozen-intrinsics, where the inherited methods are read-only.
  return Object.defineProperties(loop, Object.getOwnPropertyDescriptors(methods));
}
