// put_and_get URL: prints "stored" if it has read back what it has written, and otherwise the error.
#include <cstdio>
#include <string>

#include <norikv/blocking.hpp>

namespace {

std::string outcome(const char* url) {
  auto client = norikv::blocking::Client::from_url(url);
  if (!client) return client.error().describe();
  if (const auto written = client->put("key", "stored"); !written) return written.error().describe();
  const auto found = client->get("key");
  if (!found) return found.error().describe();
  return found->has_value() ? found->value().value : "missing";
}

}  // namespace

int main(int count, char** arguments) { std::puts(outcome(count > 1 ? arguments[1] : "").c_str()); }
