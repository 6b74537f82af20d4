#include "cli/commands/commands.hpp"

namespace norikv::cli {

Outcome<void> run(const Serve&, Format) {
  return tl::unexpected(Failure{ExitCode::other, "not_supported",
                                "this build has no `serve`: it needs norikv-testing (Meson options testing and grpc)"});
}

}  // namespace norikv::cli
