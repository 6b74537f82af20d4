// The CA certificates of a client without `tls.ca`. They are collected here, because the add-on's own OpenSSL knows
// neither Node's list nor where a system other than the one it was built on keeps its certificates.
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { getCACertificates } from 'node:tls';

/** The bundles of Debian, RHEL, SUSE, and Alpine or macOS. On Windows any user may be able to create these paths. */
const systemBundles = process.platform === 'win32' ? []
  : ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/cert.pem', '/etc/ssl/ca-bundle.pem', '/etc/ssl/cert.pem'];
const systemDirectory = process.platform === 'win32' ? '' : '/etc/ssl/certs';

/** Reads the environment of the process, as OpenSSL does. A worker's `process.env` may differ from it. */
export type ProcessVariable = (name: string) => string | undefined;

/** The certificates as one PEM text. If that is empty, the library chooses them. */
export function defaultAuthorities(variable: ProcessVariable): string {
  const listed = getCACertificates('default');
  if (!usesOpensslStore()) return listed.join('\n');
  // As in OpenSSL, an empty variable selects no certificates.
  const bundle = variable('SSL_CERT_FILE') ?? systemBundles.find((path) => isDenied(path) || existsSync(path)) ?? '';
  const directories = (variable('SSL_CERT_DIR') ?? systemDirectory).split(delimiter);
  const files = [bundle, ...directories.flatMap(hashedFiles)];
  // The sources mostly hold the same certificates, and parsing them blocks the event loop.
  const stored = new Map(files.flatMap(certificatesIn).map((pem) => [withoutWhitespace(pem), pem]));
  for (const pem of listed) stored.delete(withoutWhitespace(pem));
  return [...listed, ...[...stored.values()].filter(isReadable)].join('\n');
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
  return getCACertificates('default').join() === parts.flatMap((part) => getCACertificates(part)).join();
}

/** Whether Node's permission model forbids reading the path. Even `existsSync` would throw then. */
function isDenied(path: string): boolean {
  return path !== '' && process.permission?.has('fs.read', path) === false;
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
    return readFileSync(file, 'utf8').match(/-----BEGIN (TRUSTED |X509 |)CERTIFICATE-----[^-]*-----END \1CERTIFICATE-----/g) ?? [];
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
