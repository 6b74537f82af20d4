import { readFileSync } from 'node:fs';
import * as tls from 'node:tls';

import { checkOptions } from './checks';
import type { NativeOptions } from './native';
import type { ClientOptions, TlsOptions } from './options';

/** Converts the options for the add-on. Throws if they are invalid. */
export function nativeOptions(options: ClientOptions): NativeOptions {
  checkOptions('Client', options);
  const { nodes, totalShards, timeout, maxEntrySize, allowPlaintextToken } = options;
  return {
    nodes: typeof nodes === 'string' ? [nodes] : nodes,
    totalShards,
    timeout,
    maxEntrySize,
    tls: options.tls ? nativeTls(options.tls === true ? {} : options.tls) : undefined,
    token: nativeToken(options.token),
    allowPlaintextToken,
  };
}

function nativeTls(options: TlsOptions): NativeOptions['tls'] {
  checkOptions('tls', options);
  const { ca, cert, key, serverName } = options;
  return {
    ca: ca === undefined ? defaultAuthorities() : [ca].flat().join('\n'),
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
  const more = process.env.NODE_EXTRA_CA_CERTS;
  return [...tls.rootCertificates, ...(more ? [readFileSync(more, 'utf8')] : [])].join('\n');
}

// The returned function must not refer to the client, which would prevent its garbage collection.
function nativeToken(token: ClientOptions['token']): NativeOptions['token'] {
  if (token === undefined) return undefined;
  return async (reason, answer) => {
    try {
      const given = typeof token === 'string' ? token : await token(reason);
      if (typeof given === 'string') answer(given);
      else if (typeof given?.token === 'string') answer(given.token, given.expiresIn);
      else answer(undefined, 'it must return a string or { token, expiresIn }');
    } catch (error) {
      answer(undefined, error instanceof Error ? error.message : String(error));
    }
  };
}
