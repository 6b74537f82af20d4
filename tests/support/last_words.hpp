#pragma once

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <functional>
#include <string>
#include <tuple>

#include "support/catch.hpp"

namespace norikv::test {

/// Makes the call in a child process. Returns what it has printed if it aborts, and otherwise "no abort".
[[nodiscard]] inline std::string last_words(const std::function<void()>& call) {
  std::array<int, 2> ends{};
  REQUIRE(pipe(ends.data()) == 0);
  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    const rlimit no_core_file{0, 0};
    setrlimit(RLIMIT_CORE, &no_core_file);
    std::ignore = std::signal(SIGABRT, SIG_DFL);  // Catch2 would report the signal
    std::set_terminate([] { std::abort(); });     // the usual handler adds a line of its own
    dup2(ends[1], STDERR_FILENO);
    alarm(10);  // A call that goes on may wait for threads that the child lacks.
    call();
    _exit(0);
  }
  close(ends[1]);
  std::string printed;
  for (char letter = 0; read(ends[0], &letter, 1) == 1;) printed += letter;
  close(ends[0]);
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  return WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT ? printed : "no abort";
}

}  // namespace norikv::test
