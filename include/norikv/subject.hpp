#pragma once

#include <memory>
#include <utility>

#include <norikv/detail/kept.hpp>
#include <norikv/export.hpp>
#include <norikv/observable.hpp>

struct uv_handle_s;
struct uv_loop_s;

namespace norikv {
namespace detail {

class SubjectCore;

/// The part of `Subject` that does not depend on the type of its events.
class AnySubject {
 public:
  NORIKV_EXPORT explicit AnySubject(uv_loop_s* loop);
  AnySubject(AnySubject&&) noexcept = default;
  NORIKV_EXPORT AnySubject& operator=(AnySubject&& other) noexcept;
  ~AnySubject() { end(); }

  NORIKV_EXPORT void publish(std::shared_ptr<const void> event);
  NORIKV_EXPORT void end() noexcept;
  [[nodiscard]] NORIKV_EXPORT Observable<AnyEvent> observable() const;
  [[nodiscard]] NORIKV_EXPORT bool owns(const uv_handle_s* handle) const noexcept;

 private:
  std::shared_ptr<SubjectCore> core_;
};

}  // namespace detail

/// A source of events that your program feeds, for example in a fake of your own interface. It needs no client.
///
/// Its observable follows the same rules as those of a client. Subscribers run on the thread of the subject's loop, in
/// a later turn and never inside `publish`, and `debounce` uses that loop too. So the loop must run. An event that
/// waits in `debounce` keeps it alive. There is no replay: a subscriber gets the events that are published after its
/// `subscribe`.
///
/// Every method but `owns` may be called from any thread, also inside a subscriber. The number of events that wait for
/// the loop is not limited. They keep the loop alive only if its own thread has published them; for other threads, your
/// program must keep it running, for example with a `uv_async_t`. Move-only. A moved-from subject, and one that a
/// forked child inherits, behave as if they had ended.
///
/// Destroying or assigning to a subject ends it. Like a client, it then needs its loop to run until `uv_run` returns 0,
/// to deliver what is left and to release its handles.
template <class Event>
class Subject {
 public:
  /// The loop must not be running on another thread during this call. With a null loop the subject has already ended.
  explicit Subject(uv_loop_s* loop) : any_(loop) {}

  /// Gives the event to all subscribers. It does nothing after `end`. The data behind a string view or a reference is
  /// copied as for a key of `distinct_until_changed`, and that copy lives until the subscribers have returned.
  void publish(Event event) {
    const auto kept = std::make_shared<const detail::operators::Kept<Event>>(std::move(event));
    any_.publish(std::shared_ptr<const void>(kept, std::addressof(kept->value())));
  }

  /// Calls `on_end` of each subscription, after the events that were published before. Idempotent.
  void end() noexcept { any_.end(); }

  [[nodiscard]] Observable<Event> observable() const { return detail::typed<Event>(any_.observable()); }

  /// [loop thread] Whether a libuv handle belongs to this subject. An application that closes handles with `uv_walk`
  /// must skip these, and call `end`. If it closes them anyway after the loop has run, calling `end` on the loop's
  /// thread after the walk still releases everything.
  [[nodiscard]] bool owns(const uv_handle_s* handle) const noexcept { return any_.owns(handle); }

 private:
  detail::AnySubject any_;
};

}  // namespace norikv
