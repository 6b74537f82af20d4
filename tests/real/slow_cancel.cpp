// Makes gRPC's use after free certain (src/transport/grpc/kept_calls.hpp). A program that exports this function delays
// gRPC's last step after an error page, as if that thread had lost the CPU. The first delay creates the file that
// NORIKV_TEST_DELAYED names. A gRPC that does not call the function, such as Debian's 1.51, runs unchanged.
#include <dlfcn.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <string_view>
#include <thread>

// The linker's name of grpc_core::CallCombiner::Stop(const char*).
#define NORIKV_COMBINER_STOP "_ZN9grpc_core12CallCombiner4StopEPKc"

[[gnu::visibility("default")]] void stop_slowly(void* combiner, const char* reason) asm(NORIKV_COMBINER_STOP);

void stop_slowly(void* combiner, const char* reason) {
  static const auto stop = reinterpret_cast<decltype(&stop_slowly)>(dlsym(RTLD_NEXT, NORIKV_COMBINER_STOP));
  if (std::string_view{reason} == "finish_cancel") {
    static const char* const path = std::getenv("NORIKV_TEST_DELAYED");
    [[maybe_unused]] static const bool is_recorded = path != nullptr && std::ofstream{path}.good();
    // Far longer than the client needs to destroy a call, and far shorter than the grace period.
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
  }
  stop(combiner, reason);
}
