#include <norikv/detail/thread_check.hpp>

#include "client/client_core.hpp"

namespace norikv::detail {

bool ThreadCheck::is_on_other_thread() const noexcept {
  if (std::this_thread::get_id() == maker_) return false;
  const std::shared_ptr<ClientCore> core = core_.lock();
  return core != nullptr && !core->on_loop_thread();
}

}  // namespace norikv::detail
