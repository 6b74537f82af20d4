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

  /// It owns this object, so that the user's subscriber is destroyed with the subscription's own slot.
  [[nodiscard]] static auto first_input(const std::shared_ptr<Latest>& self) {
    return Input<0>{[self](const auto& event) { self->template on_event<0>(event); },
                    [self] { is_slot_ending(self->slot_) ? self->next_.on_end() : self->on_end(0); }};
  }
  template <std::size_t Index>
  [[nodiscard]] static auto other_input(const std::weak_ptr<Latest>& weak) {
    return Input<Index>{[weak](const auto& event) {
                          if (const auto self = weak.lock()) self->template on_event<Index>(event);
                        },
                        [weak] {
                          if (const auto self = weak.lock()) self->on_end(Index);
                        }};
  }

 private:
  template <std::size_t Index>
  using Input = Subscriber<std::tuple_element_t<Index, Combined>>;

  template <std::size_t Index, class Event>
  void on_event(const Event& event) {
    std::get<Index>(events_).emplace(event);
    std::apply(
        [this](const auto&... latest) {
          if ((latest && ...)) next_.on_event(Combined{latest->value()...});
        },
        events_);
  }
  void on_end(std::size_t index) {
    if (!std::exchange(has_ended_[index], true) && --open_ == 0) next_.on_end();
  }

  Slot& slot_;
  Subscriber<Combined> next_;
  std::tuple<std::optional<Kept<Events>>...> events_;
  std::array<bool, sizeof...(Events)> has_ended_{};
  std::atomic<std::size_t> open_{
      sizeof...(Events)};  // A source that has ended before says so on the subscriber's thread.
};

}  // namespace norikv::detail::operators
