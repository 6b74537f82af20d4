#include "core/writes/conditional.hpp"

namespace norikv::core {

std::optional<Error> check_condition(Conditional::Kind kind, const std::optional<Version>& expected,
                                     const std::optional<Entry>& found) {
  Error error;
  error.code = ErrorCode::precondition_failed;
  switch (kind) {
    case Conditional::Kind::update:
      return std::nullopt;
    case Conditional::Kind::absent:
      if (!found) return std::nullopt;
      error.message = "the key already exists";
      error.mismatch = VersionMismatch{std::nullopt, found->version};
      return error;
    case Conditional::Kind::unchanged:
      if (found && found->version == expected) return std::nullopt;
      error.message = found ? "the key has another version" : "the key is not there";
      error.mismatch = VersionMismatch{expected, found ? std::optional{found->version} : std::nullopt};
      return error;
  }
  return std::nullopt;
}

}  // namespace norikv::core
