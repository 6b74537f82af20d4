// The CA certificates of a client without `tls.ca`. They are collected here, because the add-on's own OpenSSL knows
// neither Node's list nor where a system other than the one it was built on keeps its certificates.
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import * as tls from 'node:tls';

/** Node has this function from 22.15 on. */
const { getCACertificates } = tls as { getCACertificates?: (type: 'default' | 'bundled' | 'extra') => string[] };

/** The bundles of Debian, RHEL, SUSE, and Alpine or macOS. On Windows any user may be able to create these paths. */
const systemBundles = process.platform === 'win32' ? []
  : ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/cert.pem', '/etc/ssl/ca-bundle.pem', '/etc/ssl/cert.pem'];
const systemDirectory = process.platform === 'win32' ? '' : '/etc/ssl/certs';

/** The certificates as one PEM text. */
export function defaultAuthorities(): string {
  const listed = getCACertificates?.('default') ?? [...tls.rootCertificates, ...extraAuthorities()];
  if (!usesOpensslStore()) return listed.join('\n');
  // Release 0.8.0 passed an empty list on, which made the library trust gRPC's file.
  const grpcFile = listed.length === 0 ? (process.env.GRPC_DEFAULT_SSL_ROOTS_FILE_PATH ?? '') : '';
  // The sources mostly hold the same certificates, and parsing them blocks the event loop.
  const stored = new Map([...storeFiles(), grpcFile].flatMap(certificatesIn).map((pem) => [withoutWhitespace(pem), pem]));
  for (const pem of listed) stored.delete(withoutWhitespace(pem));
  return [...listed, ...[...stored.values()].filter(isReadable)].join('\n');
}

/** Like Node, which also prints a warning, this stops at the first damaged certificate. */
function extraAuthorities(): string[] {
  const found = certificatesIn(process.env.NODE_EXTRA_CA_CERTS ?? '');
  const damaged = found.findIndex((pem) => !isReadable(pem));
  return damaged < 0 ? found : found.slice(0, damaged);
}

/** Node has no API that reports this mode or lists the store, so this follows its flags and its build settings. */
function usesOpensslStore(): boolean {
  const flags = [...(process.env.NODE_OPTIONS ?? '').split(/[\s"]+/), ...process.execArgv].map((flag) => flag.replaceAll('_', '-'));
  const last = flags.filter((flag) => /^--use-(openssl|bundled)-ca$/.test(flag)).at(-1);
  if (last !== undefined) return last === '--use-openssl-ca' && listsOnly('extra');
  const isBuiltForStore = process.config.target_defaults?.defines?.includes('NODE_OPENSSL_CERT_STORE') ?? false;
  return isBuiltForStore && listsOnly('bundled', 'extra');
}

/** Whether Node's default list has just these parts. If not, `tls.setDefaultCACertificates` has replaced the store. */
function listsOnly(...parts: ('bundled' | 'extra')[]): boolean {
  if (getCACertificates === undefined) return true;
  return getCACertificates('default').join() === parts.flatMap((part) => getCACertificates(part)).join();
}

/** As in OpenSSL, an empty variable selects no certificates. */
function storeFiles(): string[] {
  const bundle = process.env.SSL_CERT_FILE ?? systemBundles.find(existsSync) ?? '';
  const directories = (process.env.SSL_CERT_DIR ?? systemDirectory).split(delimiter);
  return [bundle, ...directories.flatMap(hashedFiles)];
}

/** OpenSSL trusts only the files that `openssl rehash` has named, such as 1a2b3c4d.0. */
function hashedFiles(directory: string): string[] {
  try {
    return readdirSync(directory).filter((name) => /^[0-9a-f]{8}\.\d+$/.test(name)).map((name) => join(directory, name));
  } catch {
    return [];  // OpenSSL ignores a missing directory too.
  }
}

function certificatesIn(file: string): string[] {
  try {
    return readFileSync(file, 'utf8').match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  } catch {
    return [];  // Node continues without a missing file too.
  }
}

function isReadable(pem: string): boolean {
  try {
    new X509Certificate(pem);
    return true;
  } catch {
    return false;
  }
}

function withoutWhitespace(pem: string): string {
  return pem.replace(/\s/g, '');
}
