#include <norikv/detail/client_access.hpp>

#include <utility>

#include "client/client_core.hpp"

// `count_shards` is in connect/connect.cpp, and `watch_many` in events/subscriptions.cpp.
namespace norikv::detail {

void ClientAccess::ask_fail_fast(Client& client, UniqueFunction<void(Result<void>, Duration)> callback) {
  client.core()->ask_fail_fast(std::move(callback));
}

void ClientAccess::name_slow_loop(const Client& client, Error& error, std::string_view key) {
  client.core()->name_slow_loop(error, key);
}

std::vector<AwaitedOpening> ClientAccess::awaited_openings(const Client& client) {
  return client.core()->awaited_openings();
}

std::string ClientAccess::last_token(const Client& client) { return client.core()->last_token(); }

void ClientAccess::expect_program_to_stay(Client& client) { client.core()->expect_program_to_stay(); }

void ClientAccess::close_after_turn(Client& client, Task callback) {
  client.core()->close_after_turn(std::move(callback));
}

void ClientAccess::ask_awaits_openings(Client& client, UniqueFunction<void(bool)> callback) {
  client.core()->ask_awaits_openings(std::move(callback));
}

}  // namespace norikv::detail
