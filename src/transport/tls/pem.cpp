#include "transport/tls/pem.hpp"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#if OPENSSL_VERSION_NUMBER >= 0x30000000L
#include <openssl/provider.h>
#endif

#include <algorithm>
#include <utility>

namespace norikv::transport::pem {
namespace {

using Bio = std::unique_ptr<BIO, Free<BIO_free_all>>;

Bio reader(std::string_view text) { return Bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size()))); }

int no_passphrase(char*, int, int, void*) { return -1; }

/// An empty certificate in a library context that knows no type of key. Null if OpenSSL has no such contexts.
X509* certificate_without_key() {
#if OPENSSL_VERSION_NUMBER >= 0x30000000L
  static OSSL_LIB_CTX* const library = OSSL_LIB_CTX_new();
  static const bool usable = library != nullptr && OSSL_PROVIDER_load(library, "null") != nullptr;
  if (usable) return X509_new_ex(library, nullptr);
#endif
  return nullptr;
}

Certificate read_next(BIO* bio, PublicKeys keys) {
  X509* target = keys == PublicKeys::skip ? certificate_without_key() : nullptr;
  const bool good = PEM_read_bio_X509_AUX(bio, &target, no_passphrase, nullptr) != nullptr;
  Certificate owned{target};  // OpenSSL has set it to null if it has freed it
  return good ? std::move(owned) : nullptr;
}

}  // namespace

Certificates read_certificates(std::string_view text, PublicKeys keys) {
  const Bio bio = reader(text);
  Certificates certificates;
  while (Certificate next = read_next(bio.get(), keys)) certificates.read.push_back(std::move(next));
  // OpenSSL reports the end of the input as an error.
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) certificates.error = take_reason();
  ERR_clear_error();
  return certificates;
}

Key read_key(std::string_view text) {
  return Key(PEM_read_bio_PrivateKey(reader(text).get(), nullptr, no_passphrase, nullptr));
}

std::vector<std::string_view> split_certificates(std::string_view text) {
  std::vector<std::string_view> blocks;
  std::size_t begin = std::string_view::npos;
  for (std::size_t at = text.starts_with("\xEF\xBB\xBF") ? 3 : 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    if (text[at] != '-') continue;
    std::string_view line = text.substr(at, end - at);
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    const bool certificate = line.ends_with(" CERTIFICATE-----");
    if (certificate && line.starts_with("-----END ") && begin != std::string_view::npos)
      blocks.push_back(text.substr(begin, at + line.size() - begin));
    begin = certificate && line.starts_with("-----BEGIN ") ? at : std::string_view::npos;
  }
  return blocks;
}

bool is_decodable(std::string_view block) {
  unsigned char* bytes = nullptr;
  long size = 0;
  const bool good = PEM_bytes_read_bio(&bytes, &size, nullptr, PEM_STRING_X509_TRUSTED, reader(block).get(),
                                       no_passphrase, nullptr) == 1;
  // A missing line leaves valid base64, but less than the outer length announces.
  const unsigned char* content = bytes;
  long length = 0;
  int tag = 0, kind = 0;
  const bool whole = good && (ASN1_get_object(&content, &length, &tag, &kind, size) & 0x80) == 0;
  OPENSSL_free(bytes);
  ERR_clear_error();
  return whole;
}

std::string take_reason() {
  const char* const text = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return text == nullptr ? "no reason is given" : text;
}

}  // namespace norikv::transport::pem
