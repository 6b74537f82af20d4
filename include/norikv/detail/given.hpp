#pragma once

#include <concepts>
#include <type_traits>
#include <utility>

#include <norikv/bulk.hpp>
#include <norikv/update.hpp>

// How coro.hpp takes options and functions. Before version 13 g++ destroys the members of a temporary object twice if
// its expression awaits, unless they are trivial (GCC bug 99576). There these arguments have to be variables:
// temporaries do not compile.
namespace norikv::coro::detail {

#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13

template <class Options>
class Given {
 public:
  Given() noexcept = default;
  Given(const Options& variable) noexcept : variable_(&variable) {}  // NOLINT(google-explicit-constructor)
  Given(const Options&& temporary) = delete;                         // see above: give the options a name
  operator Options() const { return variable_ != nullptr ? *variable_ : Options{}; }  // NOLINT

 private:
  const Options* variable_ = nullptr;
};

class GivenFunction {
 public:
  template <class F>
  requires(std::is_lvalue_reference_v<F> || std::is_trivially_copyable_v<F> || std::same_as<F, UpdateFunction>)
      GivenFunction(F&& function)  // NOLINT(google-explicit-constructor)
      : function_(std::forward<F>(function)) {}
  operator UpdateFunction() && noexcept { return std::move(function_); }  // NOLINT(google-explicit-constructor)

 private:
  UpdateFunction function_;
};

template <class T>
class GivenSource : public Source<T> {
 public:
  template <class S>
  requires(std::is_lvalue_reference_v<S> || std::is_trivially_copyable_v<S> || std::same_as<S, Source<T>> ||
           std::same_as<S, std::vector<T>>) GivenSource(S&& source)  // NOLINT(google-explicit-constructor)
      : Source<T>(std::forward<S>(source)) {}
};

#else

template <class Options>
using Given = Options;
using GivenFunction = UpdateFunction;
template <class T>
using GivenSource = Source<T>;

#endif

}  // namespace norikv::coro::detail
