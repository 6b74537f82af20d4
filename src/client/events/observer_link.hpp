#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include <norikv/observer.hpp>

#include "core/output.hpp"
#include "loop/event_loop.hpp"

namespace norikv::detail {

/// Calls the user's observer, if there is one: the client's start first, its end last. [loop thread]
class ObserverLink {
 public:
  explicit ObserverLink(Observer* observer);

  [[nodiscard]] bool awaits_start() const { return state_ == State::before_start; }
  [[nodiscard]] bool is_open() const { return state_ == State::open; }

  void on_start(std::function<std::optional<Stats>()> stats, TimePoint now);
  void notify(core::Observation& observation) const;
  void on_turn(const loop::Turn& turn, std::size_t deliveries, TimePoint now) const;
  void on_end(Stats stats, TimePoint now);

 private:
  enum class State : std::uint8_t { before_start, open, closed };

  Observer* observer_;
  std::uint64_t client_;  // the client's id within the process
  State state_;
};

}  // namespace norikv::detail
