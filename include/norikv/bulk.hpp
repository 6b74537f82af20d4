#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <norikv/detail/listed.hpp>
#include <norikv/detail/ranges.hpp>
#include <norikv/error.hpp>
#include <norikv/scope.hpp>
#include <norikv/types.hpp>
#include <norikv/unique_function.hpp>

// Arguments and results of `Client::put_many` and `Client::remove_many`.
namespace norikv {

namespace detail {
class Loan;
}  // namespace detail

using KeyValue = std::pair<std::string, std::string>;

/// Answers one request to an asynchronous source; call it once, now or later. [any thread] An empty vector ends the
/// source. So does an error, which becomes `BulkResult::stopped` after the earlier entries have been written.
/// Destroying it uncalled counts as the error `cancelled`. It may outlive the call and the client.
template <class T>
using Supply = UniqueFunction<void(Result<std::vector<T>>)>;

/// The entries of a bulk call: a range, or a function that is asked for more as the call proceeds, a few thousand
/// entries or a few megabytes ahead. The function is called and destroyed on the loop's thread, like a callback. It
/// must not throw, which would terminate the process.
template <class T>
class Source {
 public:
  // NOLINTBEGIN(google-explicit-constructor)
  Source(std::vector<T> entries) noexcept : entries_(std::move(entries)) {}
  Source(std::initializer_list<detail::Listed<T>> entries) : entries_(entries.begin(), entries.end()) {}

  /// Any other range, such as a map or a view, is copied here. The exception is a move-only, single-pass range that is
  /// moved in, such as a `std::generator`, and a view of one. That is read like the function `next` below, so it must
  /// not block or throw, and what it refers to must live until the call has ended. A view of a container is always
  /// copied, also if it combines the container with a generator.
  template <class Range>
  requires std::constructible_from<T, detail::ranges::Element<Range>> Source(Range&& range) {
    if constexpr (detail::ranges::is_read_later<Range>) {
      next_ = Reader<Range>{std::make_unique<Range>(std::forward<Range>(range))};
    } else {
      for (auto&& entry : range) entries_.emplace_back(std::forward<decltype(entry)>(entry));
    }
  }

  /// `next()` returns one entry, or `std::nullopt` after the last. It may compute, but must not block. If it returns a
  /// `Result<std::optional<T>>`, an error ends the source as with a `Supply`.
  template <class Next>
  requires std::is_invocable_r_v<std::optional<T>, Next&> Source(Next next)
      : next_([next = std::move(next)]() mutable -> Result<std::optional<T>> { return std::optional<T>(next()); }) {}
  template <class Next>
  requires std::same_as<std::invoke_result_t<Next&>, Result<std::optional<T>>> Source(Next next)
      : next_(std::move(next)) {}

  /// `ask(supply)` requests any number of further entries. It is not called again before it has answered, and may take
  /// any time to do so.
  template <std::invocable<Supply<T>> Ask>
  Source(Ask ask) : ask_(std::move(ask)) {}
  // NOLINTEND(google-explicit-constructor)

 private:
  friend class detail::ClientCore;
  friend class detail::Loan;

  template <class Range>
  struct Reader {
    Result<std::optional<T>> operator()() {
      if (position) {
        ++*position;
      } else {
        position.emplace(std::ranges::begin(*range));
      }
      if (*position == std::ranges::end(*range)) return std::optional<T>();
      return std::optional<T>(std::in_place, **position);
    }
    std::unique_ptr<Range> range;  // It must not move, because its iterator may point to it.
    std::optional<std::ranges::iterator_t<Range>> position{};
  };

  std::vector<T> entries_;
  UniqueFunction<Result<std::optional<T>>()> next_;
  UniqueFunction<void(Supply<T>)> ask_;
};

using EntrySource = Source<KeyValue>;
using KeySource = Source<std::string>;

/// Numbers of entries so far.
struct BulkProgress {
  std::uint64_t succeeded = 0;
  std::uint64_t failed = 0;
};

/// Options of one `put_many` or `remove_many`.
struct BulkOptions {
  /// For each entry. It does not run while the entry waits for a shard that answers, while the process is suspended,
  /// or, for up to a minute, while a slow link moves bytes or the node opens shards. An entry that times out just
  /// after an outage of its shard gets one more timeout, if it is safe to send again. A write that the server
  /// keeps losing gets up to three more. Overrides ClientOptions::timeout.
  std::optional<Duration> timeout{};
  std::optional<Duration> ttl{};  ///< As `PutOptions::ttl`, for all entries; `remove_many` ignores it.
  /// As `WriteOptions::repeatable`, which explains the risk. If neither is set, an entry is still repeated after an
  /// unknown outcome, but not if a late read-back finds another client's value.
  std::optional<bool> repeatable{};
  /// The call stops when so many entries have failed or were skipped, which bounds its result. At least 1.
  std::size_t max_failures = 10'000;
  /// Called on the loop's thread when the numbers have changed, and with the final ones before the callback.
  std::function<void(const BulkProgress&)> progress{};
  ScopeRef scope{};  ///< Ending this scope cancels the call; source and `progress` are not called again.
  /// Must be true with a `ttl`: see `PutOptions::unenforced`.
  bool unenforced = false;
};

/// Each entry has succeeded, has failed, or was not tried. An index is a position in the source, from 0; both lists are
/// sorted by it. To complete the call, write the `failed` entries again and then those `not_tried`: a valid entry
/// counts as succeeded once a later one of its key has, so that this reverts no key.
///
/// It takes the place of a `Result`, and `Result<BulkResult>` does not compile. A function that fails before its bulk
/// call can return `BulkResult{.stopped = error}`.
struct BulkResult {
  struct Failed {
    std::uint64_t index = 0;
    std::string key;
    Error error;  ///< `maybe_applied` says whether it may have taken effect.
  };
  struct NotTried {
    std::uint64_t index = 0;
    std::string key;
  };

  std::uint64_t succeeded = 0;
  std::vector<Failed> failed{};
  /// Entries below `taken` that were skipped, without effect: the call stopped, or their shard was not answering.
  std::vector<NotTried> not_tried{};
  /// The sum of the three above. If the call has stopped, the entries from this index on were not tried either.
  std::uint64_t taken = 0;
  /// Why the call ended early: `cancelled`, `closed`, invalid options, the source's error, or that of the entry at
  /// which it gave up. A future or coroutine whose scope has ended gets only this field, with `maybe_applied`.
  std::optional<Error> stopped{};

  /// Whether all entries have succeeded.
  [[nodiscard]] explicit operator bool() const noexcept { return !stopped && failed.empty(); }
  /// `stopped`, or else the error of the first failed entry. Requires that not all have succeeded.
  [[nodiscard]] const Error& error() const noexcept { return stopped ? *stopped : failed.front().error; }
};

using BulkCallback = UniqueFunction<void(BulkResult)>;

namespace detail {

template <class R, class Parameter>
std::remove_cvref_t<Parameter> parameter_of(R (*)(Parameter));
template <class R, class Class, class Parameter>
std::remove_cvref_t<Parameter> parameter_of(R (Class::*)(Parameter));
template <class R, class Class, class Parameter>
std::remove_cvref_t<Parameter> parameter_of(R (Class::*)(Parameter) const);

/// Whether the parameter is a wrapper of `T`, such as an optional or any kind of expected. It looks only at the
/// declaration, because a trial call would instantiate a generic callback with another type.
template <class F, class T>
concept takes_wrapped = std::same_as<typename decltype(detail::parameter_of(std::declval<F>()))::value_type, T> ||
    std::same_as<typename decltype(detail::parameter_of(&F::operator()))::value_type, T>;

template <class F>
inline constexpr bool hides_failures<void(BulkResult), F> = takes_wrapped<F, BulkResult>;
template <class F, class T>
inline constexpr bool hides_failures<void(std::vector<Result<T>>), F> = takes_wrapped<F, std::vector<Result<T>>>;

[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const BulkProgress& progress);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const BulkResult& result);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const BulkResult::Failed& entry);
[[nodiscard]] NORIKV_EXPORT std::string print_text(Print, const BulkResult::NotTried& entry);
}  // namespace detail

}  // namespace norikv

/// @cond
// The type is refused as a whole, because a conversion to a failure would miss assignments, `co_return` and `map`.
template <class E>
class tl::expected<norikv::BulkResult, E> {
  static_assert(!std::same_as<E, E>,
                "Result<BulkResult>, like any expected<BulkResult, E>, would be a success even if every entry has "
                "failed: use BulkResult itself, and BulkResult{.stopped = error} for an earlier error");
};
#ifdef __cpp_lib_expected
template <class E>
class std::expected<norikv::BulkResult, E> : tl::expected<norikv::BulkResult, E> {};
#endif
/// @endcond
