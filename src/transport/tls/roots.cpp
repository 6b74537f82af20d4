#include "transport/tls/roots.hpp"

#include <openssl/x509.h>

#include <cstdlib>
#include <filesystem>
#include <set>
#include <sstream>
#include <string_view>

#include "transport/tls/certificates.hpp"
#include "transport/tls/pem.hpp"
#include "util/system.hpp"

namespace norikv::transport {
namespace {

std::string variable(const char* name) {
  const char* const value = util::trusted_variable(name);  // as OpenSSL and gRPC
  return value == nullptr ? "" : value;
}

bool is_default(const std::string& path, const char* standard) {
  std::error_code missing;
  return path.empty() || std::filesystem::equivalent(path, standard, missing);
}

// A set, because a bundle and a directory mostly hold the same certificates.
void add_file(const std::string& path, std::set<std::string>& roots) {
  const std::string text = read_pem_file(path).value_or("");
  for (const std::string_view root : pem::split_certificates(text)) roots.emplace(root);
}

// OpenSSL trusts only the files that `openssl rehash` has named, such as 1a2b3c4d.0.
bool is_hash_name(std::string_view name) {
  return name.size() > 9 && name.find_first_not_of("0123456789abcdef") == 8 && name[8] == '.' &&
         name.find_first_not_of("0123456789", 9) == std::string_view::npos;
}

void add_directories(const std::string& paths, std::set<std::string>& roots) {
  std::istringstream list(paths);
  for (std::string path; std::getline(list, path, ':');) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error)) {
      if (is_hash_name(entry->path().filename().native())) add_file(entry->path(), roots);
    }
  }
}

}  // namespace

std::optional<std::string> roots_of_environment() {
  const std::string grpc_file = variable("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH");
  const std::string file = variable("SSL_CERT_FILE");
  const std::string directories = variable("SSL_CERT_DIR");
  // gRPC parses the system's authorities once, but given ones for each channel.
  if (is_default(grpc_file, X509_get_default_cert_file()) && is_default(file, X509_get_default_cert_file()) &&
      is_default(directories, X509_get_default_cert_dir()))
    return std::nullopt;

  std::set<std::string> roots;
  if (!is_default(grpc_file, X509_get_default_cert_file())) {
    add_file(grpc_file, roots);  // alone: it pins an authority, while images set OpenSSL's variables for all programs
  } else {
    add_file(file.empty() ? X509_get_default_cert_file() : file, roots);
    add_directories(directories.empty() ? X509_get_default_cert_dir() : directories, roots);
  }
  std::string bundle;
  for (const std::string& root : roots) {
    // Readers stop at a damaged certificate, and would miss those after it.
    if (pem::is_decodable(root)) bundle.append(root).append("\n");
  }
  return bundle;
}

}  // namespace norikv::transport
