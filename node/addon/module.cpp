#include <node_api.h>

#include "client.hpp"
#include "values.hpp"

// Defines the two exported symbols that Node looks up (addon.map).
NAPI_MODULE_INIT() {
  return norikv::node::Object{env}.set("NativeClient", norikv::node::NativeClient::define(env)).value();
}
