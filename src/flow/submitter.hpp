#pragma once

#include <functional>
#include <string>

#include "core/session.hpp"
#include "flow/admission.hpp"
#include "flow/clock.hpp"
#include "flow/combiner.hpp"

namespace norikv::flow {

/// The way of every operation into the session: through `Admission`, and through the `Combiner` if writes are
/// combined. [loop thread, except for `admit`]
class Submitter {
 public:
  Submitter(const WriteOptions& options, core::Session& session, Admission& admission, const Clock& clock);

  /// [any thread] Reserves capacity for the request; after an error nothing is reserved.
  [[nodiscard]] tl::expected<void, Admission::Full> admit(core::Request& request);
  /// Requires that the request was admitted.
  void submit(core::Request&& request, core::Callback&& callback, TimePoint now);
  void cancel(core::OpId id, TimePoint now);
  /// Returns the capacity of an operation, just before its callback.
  void release(const core::Ticket& ticket);

  /// What only the driver can do for an update.
  struct Updater {
    std::function<Result<Change>(core::Decide&)> run_function;
    std::function<std::string()> new_idempotency_key;
  };
  /// Carries out a `core::Decide`. Of a group of combined updates it runs one function, and queues the delivery again.
  void decide(core::Decide& decide, const Updater& updater);

  [[nodiscard]] Combiner& combiner() { return combiner_; }
  [[nodiscard]] const Combiner& combiner() const { return combiner_; }

 private:
  const bool combines_;
  core::Session& session_;
  Admission& admission_;
  const Clock& clock_;
  Combiner combiner_{session_};
};

}  // namespace norikv::flow
