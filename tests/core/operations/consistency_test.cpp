#include "core/operations/consistency.hpp"

#include "support/catch.hpp"

namespace norikv::core_consistency_test {

using namespace norikv::core;

TEST_CASE("The server dialect uses the level names of NoriKV 0.1.0") {
  CHECK(consistency_text(Consistency::lease, Dialect::server).empty());
  CHECK(consistency_text(Consistency::linearizable, Dialect::server) == "strong");
  CHECK(consistency_text(Consistency::stale, Dialect::server) == "eventual");
  CHECK(consistency_text(Consistency::bounded, Dialect::server) == "bounded_staleness");
}

TEST_CASE("The SDK dialect uses the level names of the SDKs") {
  CHECK(consistency_text(Consistency::lease, Dialect::sdk) == "lease");
  CHECK(consistency_text(Consistency::linearizable, Dialect::sdk) == "linearizable");
  CHECK(consistency_text(Consistency::stale, Dialect::sdk) == "stale_ok");
  CHECK(consistency_text(Consistency::bounded, Dialect::sdk) == "stale_ok");
}

TEST_CASE("Only reads that any replica may answer do without a leader") {
  CHECK(needs_leader(Consistency::lease));
  CHECK(needs_leader(Consistency::linearizable));
  CHECK_FALSE(needs_leader(Consistency::stale));
  CHECK_FALSE(needs_leader(Consistency::bounded));
}

TEST_CASE("Each dialect is the other's other") {
  CHECK(other(Dialect::server) == Dialect::sdk);
  CHECK(other(Dialect::sdk) == Dialect::server);
}

}  // namespace norikv::core_consistency_test
