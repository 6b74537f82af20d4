import { defaultAuthorities } from './authorities';
import { checkNotDetached, checkOptions, durationForms, kindOf, wrongType } from './checks';
import type { WithEncoding } from './codec';
import { isDuration, milliseconds } from './durations';
import { invalid, isError } from './errors';
import type { InMilliseconds, NativeOptions } from './native';
import type { Backoff, ClientOptions, ConnectOptions, RetryOptions, TlsOptions } from './options';

const urlForm = 'new Client(url, options)';

/** Options that `Client.connect` has already converted, so that its search and its client use the same values. */
export class Converted {
  constructor(readonly options: NativeOptions) {}
}

/** Converts the arguments of the client's constructor for the add-on. Throws if they are invalid. */
export function constructorOptions(target: unknown, options: unknown): NativeOptions {
  if (target instanceof Converted) return target.options;
  if (isUrl(target)) {
    if (typeof options === 'string') throw invalid(`the options of ${urlForm} must be an object, not a string`);
    return nativeOptions(options ?? {}, String(target));
  }
  if (options !== undefined) throw wrongType('the URL', 'a string', target, `write ${urlForm}, or new Client({ nodes })`);
  if (target === undefined || target === null)
    throw invalid(`the URL is ${target}; if it comes from an environment variable, check that the variable is set`);
  if (!namesNodes(target))
    throw invalid(`a client needs a URL as its first argument, as in ${urlForm}, or the option nodes: 'host:port'`);
  return nativeOptions(target);
}

/** The same for `Client.connect`. It takes the arguments of the constructor, and then the options of its search. */
export function connectArguments(target: unknown, more: unknown[]): [NativeOptions, ConnectOptions] {
  const [options, how = {}] = isUrl(target) ? more : [undefined, ...more];
  if ('signal' in Object(options))
    throw invalid('signal belongs in the last argument of Client.connect(url, options, { timeout, signal })');
  const settings = constructorOptions(target, options);
  checkOptions('connect', how as ConnectOptions);
  return [settings, how as ConnectOptions];
}

function isUrl(value: unknown): boolean {
  return typeof value === 'string' || kindOf(value) === 'URL';
}

function namesNodes(options: unknown): options is ClientOptions {
  const { nodes, url } = Object(options);
  return nodes !== undefined && url === undefined;
}

/** Whether the text has a scheme, a password or parameters, so that the error can say where a URL belongs. */
function looksLikeUrl(node: unknown): boolean {
  return typeof node === 'string' ? !node.trim().startsWith('unix:') && /:\/\/|[@?]/.test(node) : isUrl(node);
}

function nativeOptions(options: WithEncoding<Partial<ClientOptions>>, url?: string): NativeOptions {
  if ([options.nodes].flat().some(looksLikeUrl))
    throw invalid(`nodes must be host:port, not a URL; a URL is the first argument of ${urlForm}`);
  checkOptions('Client', options);
  if (url !== undefined && options.nodes !== undefined) throw invalid('a client takes a URL or nodes, not both');
  const { nodes = [], totalShards, pinShards, timeout, maxEntrySize, keyPrefix, allowPlaintextToken } = options;
  const { retry, repeatable, combineWrites, failFast, maxQueuedCalls, maxQueuedBytes, encoding } = options;
  checkNotDetached('keyPrefix', keyPrefix);
  return {
    url,
    nodes: typeof nodes === 'string' ? [nodes] : nodes,
    totalShards,
    pinShards,
    timeout: milliseconds(timeout),
    maxEntrySize,
    keyPrefix,
    tls: options.tls && nativeTls(options.tls === true ? {} : options.tls),
    defaultAuthorities,
    token: nativeToken(options.token),
    allowPlaintextToken,
    retry: retry && nativeRetry(retry),
    repeatable,
    combineWrites,
    failFast,
    maxQueuedCalls,
    maxQueuedBytes,
    encoding,
  };
}

/**
 * The garbage collector can't see through the add-on, so a token function that captures its client would keep both for
 * ever. The caller must keep `options.token` for as long as it needs tokens.
 */
export function withWeakToken(options: NativeOptions): NativeOptions {
  if (options.token === undefined) return options;
  const token = new WeakRef(options.token);
  return { ...options, token: (reason, answer) => token.deref()?.(reason, answer) };
}

function nativeRetry(retry: RetryOptions): InMilliseconds<RetryOptions> {
  return {
    notLeader: nativeBackoff(retry.notLeader),
    unavailable: nativeBackoff(retry.unavailable),
    ambiguous: nativeBackoff(retry.ambiguous),
    throttled: nativeBackoff(retry.throttled),
    attemptTimeout: milliseconds(retry.attemptTimeout),
    hedgeAfter: milliseconds(retry.hedgeAfter),
    budget: retry.budget,
    breaker: { failures: retry.breaker?.failures, open: nativeBackoff(retry.breaker?.open) },
  };
}

function nativeBackoff(backoff: Backoff | undefined): InMilliseconds<Backoff> {
  return { base: milliseconds(backoff?.base), cap: milliseconds(backoff?.cap) };
}

function nativeTls(options: TlsOptions): NativeOptions['tls'] {
  checkOptions('tls', options);
  const { ca, cert, key, serverName } = options;
  for (const [name, pems] of Object.entries({ ca, cert, key })) {
    for (const pem of [pems].flat()) checkNotDetached(`tls.${name}`, pem);
  }
  return {
    ca: ca === undefined ? undefined : [ca].flat().join('\n'),
    cert: cert?.toString(),
    key: key?.toString(),
    serverName,
  };
}

function nativeToken(token: ClientOptions['token']): NativeOptions['token'] {
  if (token === undefined) return undefined;
  return async (reason, answer) => {
    try {
      const given = typeof token === 'string' ? token : await token(reason);
      if (typeof given === 'string') answer(given);
      else if (typeof given?.token !== 'string') answer(undefined, 'it must return a string or { token, expiresIn }');
      else if (given.expiresIn === undefined || isDuration(given.expiresIn)) answer(given.token, milliseconds(given.expiresIn));
      else answer(undefined, `expiresIn must be a time (${durationForms}), not this ${kindOf(given.expiresIn)}`);
    } catch (error) {
      answer(undefined, tokenFailure(error));
    }
  };
}

/** Omits what may hold a token: an object may be the response of a token service, and a parser's error quotes its input. */
function tokenFailure(thrown: unknown): string {
  if (typeof thrown === 'string') return thrown;
  if (!isError(thrown)) return `it has thrown ${kindOf(thrown)}`;
  return thrown.name === 'SyntaxError' ? 'it has thrown SyntaxError' : thrown.message;
}
