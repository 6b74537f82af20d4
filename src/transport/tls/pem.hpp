#pragma once

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// Reads PEM texts. Never asks for a passphrase.
namespace norikv::transport::pem {

template <auto free>
struct Free {
  template <class T>
  void operator()(T* object) const noexcept {
    free(object);
  }
};
using Certificate = std::unique_ptr<X509, Free<X509_free>>;
using Key = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;

struct Certificates {
  std::vector<Certificate> read;  ///< Those before the first malformed one.
  std::string error;              ///< Why that one can't be read; otherwise empty.
};

/// Decoding the public keys takes most of the time in OpenSSL 3.0, and its failure is no error there.
enum class PublicKeys : std::uint8_t { decode, skip };

[[nodiscard]] Certificates read_certificates(std::string_view text, PublicKeys keys = PublicKeys::decode);

/// Null after an error; see `take_reason`.
[[nodiscard]] Key read_key(std::string_view text);

/// The part of the text for each certificate, from BEGIN to END, without decoding it.
[[nodiscard]] std::vector<std::string_view> split_certificates(std::string_view text);

/// Whether the base64 of such a part is intact. Much faster than `read_certificates`.
[[nodiscard]] bool is_decodable(std::string_view block);

/// OpenSSL's reason for the last error, which contains none of the input. Clears the thread's error queue, because
/// other users of OpenSSL share it.
[[nodiscard]] std::string take_reason();

}  // namespace norikv::transport::pem
