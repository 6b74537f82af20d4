#pragma once

#include <cstddef>
#include <optional>
#include <ranges>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <norikv/client.hpp>
#include <norikv/coro_task.hpp>
#include <norikv/detail/awaited.hpp>
#include <norikv/detail/join.hpp>
#include <norikv/detail/misuse.hpp>

namespace norikv::coro {

/// What `when_any` yields for a range.
template <class T>
struct First {
  std::size_t index;  ///< The position in the range of the child that has ended first, from 0.
  T result;           ///< Its result, or `std::monostate` if it has none.
};

namespace detail {

template <class Child>
inline constexpr bool has_result = !std::is_void_v<ResultOf<Child>>;
template <class Child>
using ValueOf = std::conditional_t<has_result<Child>, ResultOf<Child>, std::monostate>;
/// Receives the result of a child.
template <class Child>
using Place = std::optional<ValueOf<Child>>;

template <class Range>
concept RangeOfChildren = std::ranges::input_range<Range> && CanBeAwaited<std::ranges::range_value_t<Range>>;

// g++ warns of the frame of a coroutine in a header if it holds a type of an unnamed namespace, which is valid.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

template <class Child>
Branch await_into(Place<Child>& place, Child child) {
  if constexpr (has_result<Child>) {
    place.emplace(co_await std::move(child));
  } else {
    co_await std::move(child);
    place.emplace();
  }
}

template <class... Children>
[[nodiscard]] std::vector<Branch> branches_of(std::tuple<Place<Children>...>& places, Children&... children) {
  std::vector<Branch> branches;
  branches.reserve(sizeof...(Children));
  std::apply([&](auto&... place) { (branches.push_back(await_into(place, std::move(children))), ...); }, places);
  return branches;
}

template <class Child>
[[nodiscard]] std::vector<Branch> branches_in(std::vector<Place<Child>>& places, std::vector<Child> children) {
  std::vector<Branch> branches;
  branches.reserve(children.size());
  for (Child& child : children) branches.push_back(await_into(places[branches.size()], std::move(child)));
  return branches;
}

/// Reads the range now, because what a view refers to may be gone when the children start.
template <class Range>
[[nodiscard]] auto take_children(Range&& range) {
  constexpr bool is_owned = !std::is_reference_v<Range> && !std::ranges::view<std::remove_cvref_t<Range>>;
  static_assert(is_owned || !std::is_lvalue_reference_v<std::ranges::range_reference_t<Range>>,
                "when_all and when_any take their children over: pass the container with std::move");
  std::vector<std::ranges::range_value_t<Range>> children;
  if constexpr (std::ranges::sized_range<Range>) children.reserve(std::ranges::size(range));
  for (auto&& child : range) children.push_back(std::move(child));
  return children;
}

template <class Child>
[[nodiscard]] std::remove_cvref_t<Child> take_child(Child&& child) {
  static_assert(!std::is_lvalue_reference_v<Child>,
                "when_all and when_any take their children over: pass each variable with std::move");
  return std::move(child);  // NOLINT(bugprone-move-forwarding-reference)
}

template <class Variant, std::size_t index = 0, class Places>
[[nodiscard]] Variant take_alternative(Places& places, std::size_t wanted) {
  if constexpr (index + 1 < std::variant_size_v<Variant>) {
    if (index != wanted) return take_alternative<Variant, index + 1>(places, wanted);
  }
  return Variant{std::in_place_index<index>, std::move(*std::get<index>(places))};
}

template <class... Children>
Task<std::conditional_t<(has_result<Children> || ...), std::tuple<ValueOf<Children>...>, void>> all_of(
    Client& client, Children... children) {
  std::tuple<Place<Children>...> places;
  static_cast<void>(co_await run_branches(client, branches_of(places, children...), Until::all_have_ended));
  if constexpr ((has_result<Children> || ...))
    co_return std::apply([](auto&... place) { return std::tuple<ValueOf<Children>...>{std::move(*place)...}; }, places);
}

template <class Child>
Task<std::conditional_t<has_result<Child>, std::vector<ValueOf<Child>>, void>> all_in(Client& client,
                                                                                      std::vector<Child> children) {
  std::vector<Place<Child>> places(children.size());
  static_cast<void>(co_await run_branches(client, branches_in(places, std::move(children)), Until::all_have_ended));
  if constexpr (has_result<Child>) {
    std::vector<ValueOf<Child>> results;
    results.reserve(places.size());
    for (Place<Child>& place : places) results.push_back(std::move(*place));
    co_return results;
  }
}

template <class... Children>
Task<std::variant<ValueOf<Children>...>> first_of(Client& client, Children... children) {
  std::tuple<Place<Children>...> places;
  const std::size_t index = co_await run_branches(client, branches_of(places, children...), Until::one_has_ended);
  co_return take_alternative<std::variant<ValueOf<Children>...>>(places, index);
}

template <class Child>
Task<First<ValueOf<Child>>> first_in(Client& client, std::vector<Child> children) {
  std::vector<Place<Child>> places(children.size());
  const std::size_t index =
      co_await run_branches(client, branches_in(places, std::move(children)), Until::one_has_ended);
  co_return First<ValueOf<Child>>{index, std::move(*places[index])};
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

}  // namespace detail

/// Runs its *children* concurrently, and yields a tuple of their results, in the order of the arguments. A child is an
/// operation, a `Task` or `Events::next()`. An error in a `Result` is a result like any other, and cancels nothing. A
/// child without a result gives a `std::monostate`; if no child has one, nothing is yielded.
///
/// - It returns a `Task`, which owns the children and can be the child of another call. Nothing starts until that does.
/// - The children start in their order, on the thread of the client's loop, and the caller resumes there. So it may be
///   awaited on any thread. On another thread, and before the loop's first turn, they start in a later turn; `client`
///   must not be moved or destroyed until then. If the client has closed, they start on the calling thread.
/// - The first exception of a child cancels and destroys the others, and then reaches the caller. Destroying the caller
///   cancels all children. A cancelled write may still be applied.
/// - Children must resume on that loop's thread, so they can use other clients only if those share the loop. One that
///   ends on another thread terminates the process.
/// - A child must not resume another child inside its own call, as a simple channel would, because that can destroy it
///   while it runs. Use `Client::post` there.
template <detail::CanBeAwaited Child, detail::CanBeAwaited... Others>
[[nodiscard]] auto when_all(Client& client, Child&& child, Others&&... others) {
  return detail::all_of(client, detail::take_child(std::forward<Child>(child)),
                        detail::take_child(std::forward<Others>(others))...);
}

/// The same for a container that is moved in, or a view that makes the children. The range is read during this call,
/// and may be empty. Yields a vector of the results, or nothing if the children have none. All children start at once,
/// so operations beyond `LimitOptions::operations` fail with `overloaded`, unlike the keys of `get_many`.
template <detail::RangeOfChildren Range>
[[nodiscard]] auto when_all(Client& client, Range&& children) {
  return detail::all_in(client, detail::take_children(std::forward<Range>(children)));
}

/// Runs its children concurrently until one of them ends, also with an error or an exception. Yields its result as a
/// `std::variant`, whose `index()` is the position of that child. The others are cancelled and destroyed before the
/// caller continues, and their results are lost: **a cancelled write may still be applied**. If a child ends at once,
/// those after it do not start. Otherwise the rules of `when_all` apply.
template <detail::CanBeAwaited Child, detail::CanBeAwaited... Others>
[[nodiscard]] auto when_any(Client& client, Child&& child, Others&&... others) {
  return detail::first_of(client, detail::take_child(std::forward<Child>(child)),
                          detail::take_child(std::forward<Others>(others))...);
}

/// The same for a range, as in `when_all`. Yields a `First`. An empty range terminates the process.
template <detail::RangeOfChildren Range>
[[nodiscard]] auto when_any(Client& client, Range&& children) {
  auto taken = detail::take_children(std::forward<Range>(children));
  if (taken.empty()) detail::terminate_for("when_any was given an empty range, so it would never end");
  return detail::first_in(client, std::move(taken));
}

}  // namespace norikv::coro
