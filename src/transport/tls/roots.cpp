#include "transport/tls/roots.hpp"

#include <openssl/x509.h>

#include <filesystem>
#include <set>
#include <sstream>
#include <string_view>

#include "platform/authorities.hpp"
#include "platform/files.hpp"
#include "platform/process.hpp"
#include "transport/tls/certificates.hpp"
#include "transport/tls/pem.hpp"

namespace norikv::transport {
namespace {

// As OpenSSL and gRPC, it ignores the environment of a setuid program.
std::string variable(const char* name) { return platform::trusted_variable(name).value_or(""); }

// A system with a store does not keep OpenSSL's folder, and any of its users may be able to create that.
std::string default_file() { return platform::has_authority_store ? "" : X509_get_default_cert_file(); }
std::string default_directory() { return platform::has_authority_store ? "" : X509_get_default_cert_dir(); }

bool is_default(const std::string& path, const std::string& standard) {
  std::error_code missing;
  return path.empty() || std::filesystem::equivalent(platform::to_path(path), platform::to_path(standard), missing);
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
  for (std::string path; std::getline(list, path, platform::path_list_separator);) {
    std::error_code error;
    std::filesystem::directory_iterator entry(platform::to_path(path), error);
    for (const std::filesystem::directory_iterator end; !error && entry != end; entry.increment(error)) {
      if (is_hash_name(platform::to_text(entry->path().filename()))) add_file(platform::to_text(entry->path()), roots);
    }
  }
}

}  // namespace

std::optional<std::string> roots_of_environment() {
  const std::string grpc_file = variable("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH");
  const std::string file = variable("SSL_CERT_FILE");
  const std::string directories = variable("SSL_CERT_DIR");
  // gRPC parses the system's authorities once, but given ones for each channel.
  if (is_default(grpc_file, default_file()) && is_default(file, default_file()) &&
      is_default(directories, default_directory()))
    return std::nullopt;

  std::set<std::string> roots;
  if (!is_default(grpc_file, default_file())) {
    add_file(grpc_file, roots);  // alone: it pins an authority, while images set OpenSSL's variables for all programs
  } else {
    add_file(file.empty() ? default_file() : file, roots);
    add_directories(directories.empty() ? default_directory() : directories, roots);
  }
  std::string bundle;
  for (const std::string& root : roots) {
    // Readers stop at a damaged certificate, and would miss those after it.
    if (pem::is_decodable(root)) bundle.append(root).append("\n");
  }
  return bundle;
}

}  // namespace norikv::transport
