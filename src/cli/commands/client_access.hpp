#pragma once

#include <future>
#include <utility>

#include <norikv/client.hpp>

/// Reaches the private methods of the client for the command. They are no part of the library's API.
struct norikv::detail::CommandAccess {
  static void expect_program_to_stay(Client& client) { client.expect_program_to_stay(); }

  [[nodiscard]] static std::future<Result<std::uint32_t>> count_shards(Client& client, const ConnectOptions& how) {
    std::promise<Result<std::uint32_t>> count;
    std::future<Result<std::uint32_t>> result = count.get_future();
    client.count_shards(
        how, [count = std::move(count)](Result<std::uint32_t> found) mutable { count.set_value(std::move(found)); });
    return result;
  }

  [[nodiscard]] static std::future<void> close_after_turn(Client& client) {
    std::promise<void> closed;
    std::future<void> result = closed.get_future();
    client.close_after_turn([closed = std::move(closed)]() mutable { closed.set_value(); });
    return result;
  }

  [[nodiscard]] static bool awaits_openings(Client& client) {
    std::promise<bool> awaits;
    std::future<bool> result = awaits.get_future();
    client.ask_awaits_openings([awaits = std::move(awaits)](bool answer) mutable { awaits.set_value(answer); });
    return result.get();
  }
};
