// A static glibc loads the modules that /etc/nsswitch.conf names, such as mdns or myhostname, from the system. They
// belong to the system's glibc, and crash with another version. `files` and `dns` are built in.
#include <nss.h>

__attribute__((constructor)) static void use_built_in_modules(void) {
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("services", "files");
  __nss_configure_lookup("passwd", "files");
}
