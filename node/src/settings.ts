import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import * as tls from 'node:tls';

import { checkOptions } from './checks';
import { invalid, messageOf } from './errors';
import type { NativeOptions } from './native';
import type { ClientOptions, TlsOptions } from './options';

/** Converts the options for the add-on. Throws if they are invalid. */
export function nativeOptions(options: Partial<ClientOptions>, url?: string): NativeOptions {
  checkOptions('Client', options);
  if (url !== undefined && options.nodes !== undefined) throw invalid('a client takes a URL or nodes, not both');
  const { nodes = [], totalShards, pinShards, timeout, maxEntrySize, keyPrefix, allowPlaintextToken } = options;
  const { retry, repeatable, combineWrites } = options;
  return {
    url,
    nodes: typeof nodes === 'string' ? [nodes] : nodes,
    totalShards,
    pinShards,
    timeout,
    maxEntrySize,
    keyPrefix,
    tls: options.tls && nativeTls(options.tls === true ? {} : options.tls),
    defaultAuthorities,
    token: nativeToken(options.token),
    allowPlaintextToken,
    retry,
    repeatable,
    combineWrites,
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

function nativeTls(options: TlsOptions): NativeOptions['tls'] {
  checkOptions('tls', options);
  const { ca, cert, key, serverName } = options;
  return {
    ca: ca === undefined ? undefined : [ca].flat().join('\n'),
    cert: cert?.toString(),
    key: key?.toString(),
    serverName,
  };
}

/** The certificate authorities that Node trusts. The add-on's own OpenSSL can't locate those of the system. */
function defaultAuthorities(): string {
  // Only newer versions of Node have the function.
  const { getCACertificates } = tls as { getCACertificates?: (type: 'default') => string[] };
  if (getCACertificates !== undefined) return getCACertificates('default').join('\n');
  return [...tls.rootCertificates, ...extraAuthorities()].join('\n');
}

function extraAuthorities(): string[] {
  const file = process.env.NODE_EXTRA_CA_CERTS;
  const found: string[] = [];
  try {
    const text = file ? readFileSync(file, 'utf8') : '';
    for (const [pem] of text.matchAll(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g))
      found.push(new X509Certificate(pem).toString());
  } catch {
    // Node has printed a warning about the file, and goes on without it too.
  }
  return found;
}

function nativeToken(token: ClientOptions['token']): NativeOptions['token'] {
  if (token === undefined) return undefined;
  return async (reason, answer) => {
    try {
      const given = typeof token === 'string' ? token : await token(reason);
      if (typeof given === 'string') answer(given);
      else if (typeof given?.token === 'string') answer(given.token, given.expiresIn);
      else answer(undefined, 'it must return a string or { token, expiresIn }');
    } catch (error) {
      answer(undefined, messageOf(error));
    }
  };
}
