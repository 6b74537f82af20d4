#pragma once

#include <utility>

#include "client/requests/validation.hpp"
#include "util/make_error.hpp"

namespace norikv::detail {

inline Error closed() { return util::make_error(ErrorCode::closed, "the client is closed"); }

inline Error scope_ended() { return util::make_error(ErrorCode::cancelled, "the operation's scope has ended"); }

inline Error closed_by_fork() {
  return util::make_error(ErrorCode::closed,
                          "the process was forked after the client was created; create one in the child");
}

template <class Callback>
void fail(Callback& callback, Error error) {
  if (callback) callback(tl::make_unexpected(std::move(error)));
}

}  // namespace norikv::detail
