#pragma once

#include <string>

namespace norikv::test {

/// A certificate and its private key, as PEM texts.
struct Identity {
  std::string certificate;
  std::string key;
};

/// Certificates and keys for TLS tests, generated with the command `openssl` once per process.
struct Certificates {
  std::string ca;               ///< The trusted certificate authority.
  std::string other_ca;         ///< An untrusted certificate authority.
  Identity server;              ///< Signed by `ca`, for 127.0.0.1, ::1 and localhost.
  Identity foreign_server;      ///< The same, signed by `other_ca`.
  Identity named_server;        ///< Signed by `ca`, for "node.norikv.test" alone.
  Identity expired_server;      ///< As `server`, expired yesterday.
  Identity future_server;       ///< As `server`, valid from 2040 on.
  Identity client;              ///< Signed by `ca`.
  Identity renewed_client;      ///< Signed by `ca` too.
  Identity foreign_client;      ///< Signed by `other_ca`.
  Identity former_client;       ///< Signed by an untrusted authority that has the same name as `ca`.
  Identity expired_client;      ///< Signed by `ca`, expired yesterday.
  std::string encrypted_key;    ///< The key of `client`, encrypted with a passphrase.
  std::string intermediate_ca;  ///< An intermediate authority, signed by `ca`.
  Identity remote_server;       ///< As `server`, signed by `intermediate_ca`.
};

/// Ends the process if `openssl` is missing or fails.
[[nodiscard]] const Certificates& certificates();

}  // namespace norikv::test
