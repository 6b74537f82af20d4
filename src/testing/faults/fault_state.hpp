#pragma once

#include <norikv/testing/faults.hpp>
#include <norikv/unique_function.hpp>

#include "testing/faults/fault_book.hpp"

namespace norikv::testing {

/// A fault's hit counter and undo action. It holds only a weak reference to its cluster or proxy.
struct Fault::State {
  FaultBook::Hits hits;  ///< Null for faults that count no hits.
  UniqueFunction<void()> undo;
};

}  // namespace norikv::testing
