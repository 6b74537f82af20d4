#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include <norikv/detail/kept.hpp>
#include <norikv/detail/subscriber.hpp>

namespace norikv::detail::operators {

/// One subscription of `combine_latest`. The first source uses the subscription's own slot, and each other one a child
/// of it. The first is connected last, so the subscriber is not called while another thread is still subscribing.
template <class... Events>
class Latest {
 public:
  using Combined = std::tuple<Events...>;

  Latest(Slot& slot, Subscriber<Combined> next) : slot_(slot), next_(std::move(next)) {}

  template <std::size_t Index>
  [[nodiscard]] static Subscriber<std::tuple_element_t<Index, Combined>> input(const std::shared_ptr<Latest>& self) {
    return {[self](const auto& event) { self->template on_event<Index>(event); }, [self] { self->on_end(Index); }};
  }

 private:
  template <std::size_t Index, class Event>
  void on_event(const Event& event) {
    if (has_ended_[Index]) return;  // The first source stays connected after an operator has ended it.
    std::get<Index>(events_).emplace(event);
    std::apply(
        [this](const auto&... latest) {
          if ((latest && ...)) next_.on_event(Combined{latest->value()...});
        },
        events_);
  }
  void on_end(std::size_t index) {
    const bool is_last = !std::exchange(has_ended_[index], true) && --open_ == 0;
    if (is_last || (index == 0 && is_slot_ending(slot_))) next_.on_end();
  }

  Slot& slot_;
  Subscriber<Combined> next_;
  std::tuple<std::optional<Kept<Events>>...> events_;
  std::array<bool, sizeof...(Events)> has_ended_{};
  std::atomic<std::size_t> open_{
      sizeof...(Events)};  // A source that has ended before says so on the subscriber's thread.
};

}  // namespace norikv::detail::operators
