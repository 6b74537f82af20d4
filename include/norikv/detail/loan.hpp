#pragma once

#include <memory>
#include <optional>
#include <utility>

#include <norikv/bulk.hpp>
#include <norikv/detail/failed.hpp>
#include <norikv/update.hpp>

namespace norikv::detail {

/// Takes a user's function back from the client. A cancelled operation ends in a later turn, but its functions may
/// refer to a coroutine that is being destroyed now. So the client gets a wrapper, and destroying the loan destroys the
/// function in it. One that is running lives until it returns. [loop thread, or while the loop does not run]
class Loan {
 public:
  /// Each of these replaces its argument with the wrapper.
  template <class T>
  [[nodiscard]] static Loan of(Source<T>& source) {
    if (source.ask_) return Loan{source.ask_, [] {}};  // A supply that is not called ends the source.
    return Loan{source.next_, [] { return discarded<Result<std::optional<T>>>(1); }};
  }
  [[nodiscard]] static Loan of(BulkOptions& options) {
    return Loan{options.progress, [] {}};
  }
  [[nodiscard]] static Loan of(UpdateFunction& function) {
    return Loan{function, [] { return Change::keep(); }};
  }

  Loan(Loan&&) noexcept = default;
  Loan& operator=(Loan&&) = delete;
  ~Loan() {
    if (const std::shared_ptr<Holder> holder = holder_.lock()) holder->reset();
  }

 private:
  using Holder = std::shared_ptr<void>;

  /// After the end of the loan, the wrapper returns `instead()`.
  template <class Function, class Instead>
  Loan(Function& function, Instead instead) {
    if (!function) return;
    auto holder = std::make_shared<Holder>(std::make_shared<Function>(std::move(function)));
    holder_ = holder;
    function = [holder = std::move(holder), instead]<class... Arguments>(Arguments&&... arguments) {
      const auto lent = std::static_pointer_cast<Function>(*holder);
      if (lent == nullptr) return instead();
      return (*lent)(std::forward<Arguments>(arguments)...);
    };
  }

  std::weak_ptr<Holder> holder_;  // The wrapper owns it, so an operation that ends destroys the function as usual.
};

}  // namespace norikv::detail
