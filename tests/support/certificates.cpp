#include "support/certificates.hpp"

#include <cstdio>
#include <cstdlib>

#include "support/folder.hpp"

namespace norikv::test {
namespace {

// One script generates everything. With elliptic-curve keys each command takes about 10 ms.
constexpr const char* script = R"sh(
set -eu
exec >openssl.log 2>&1
export OPENSSL_CONF=openssl.cnf
printf '[req]\ndistinguished_name = name\n[name]\n[authority]\nbasicConstraints = critical,CA:TRUE\n' >openssl.cnf
printf '[ca]\ndefault_ca = later\n[later]\ndatabase = index.txt\nnew_certs_dir = .\nrand_serial = yes\n' >>openssl.cnf
printf 'default_md = sha256\npolicy = any\n[any]\ncommonName = supplied\n' >>openssl.cnf
key() { openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:prime256v1 -out "$1.key"; }
authority() {
  key "$1"
  openssl req -x509 -new -key "$1.key" -subj "/CN=$1" -days 30 -extensions authority -out "$1.pem"
}
# signed NAME AUTHORITY ALTERNATIVE_NAMES
signed() {
  key "$1"
  printf 'subjectAltName = %s\n' "$3" >"$1.ext"
  openssl req -new -key "$1.key" -subj "/CN=$1" -out "$1.csr"
  openssl x509 -req -in "$1.csr" -CA "$2.pem" -CAkey "$2.key" -set_serial "0x$(openssl rand -hex 8)" -days 30 \
    -extfile "$1.ext" -out "$1.pem"
}
# dated NAME START END: the same certificate by `ca` with other dates. `openssl x509` takes none before version 3.4.
dated() {
  : >index.txt
  openssl ca -batch -notext -in "$1.csr" -cert ca.pem -keyfile ca.key -extfile "$1.ext" -out "$1.pem" \
    -startdate "$2" -enddate "$3"
}
here=IP:127.0.0.1,IP:::1,DNS:localhost
authority ca
authority other_ca
signed server ca "$here"
signed foreign_server other_ca "$here"
signed named_server ca DNS:node.norikv.test
signed expired_server ca "$here"
dated expired_server 20200101000000Z 20200201000000Z
signed future_server ca "$here"
dated future_server 20400101000000Z 20410101000000Z
signed client ca DNS:client
signed renewed_client ca DNS:client
signed foreign_client other_ca DNS:client
# This copy of `ca` keeps its name and key identifier, so a server finds the authority, but the signature is wrong.
key former_ca
openssl x509 -in ca.pem -signkey former_ca.key -out former_ca.pem
signed former_client former_ca DNS:client
signed expired_client ca DNS:client
dated expired_client 20200101000000Z 20200201000000Z
signed intermediate_ca ca "DNS:intermediate_ca
basicConstraints = critical,CA:TRUE"
signed remote_server intermediate_ca "$here"
openssl pkcs8 -topk8 -in client.key -out encrypted.key -passout pass:secret
)sh";

[[noreturn]] void fail(const std::string& why) {
  std::fprintf(stderr, "certificates for tests: %s\n", why.c_str());
  std::abort();
}

Identity identity(const Folder& folder, const std::string& name) {
  return {folder.read(name + ".pem"), folder.read(name + ".key")};
}

Certificates make() {
  const Folder folder;
  folder.write("make.sh", script);
  const std::string command = "cd '" + folder.path() + "' && sh make.sh";
  if (std::system(command.c_str()) != 0)
    fail(folder.read("openssl.log"));  // NOLINT(cert-env33-c,concurrency-mt-unsafe)

  return {folder.read("ca.pem"),
          folder.read("other_ca.pem"),
          identity(folder, "server"),
          identity(folder, "foreign_server"),
          identity(folder, "named_server"),
          identity(folder, "expired_server"),
          identity(folder, "future_server"),
          identity(folder, "client"),
          identity(folder, "renewed_client"),
          identity(folder, "foreign_client"),
          identity(folder, "former_client"),
          identity(folder, "expired_client"),
          folder.read("encrypted.key"),
          folder.read("intermediate_ca.pem"),
          identity(folder, "remote_server")};
}

}  // namespace

const Certificates& certificates() {
  static const Certificates made = make();
  return made;
}

}  // namespace norikv::test
