#include "testing/process/workspace.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include <tl/expected.hpp>

#include <uv.h>

#include "platform/posix/descriptors.hpp"

namespace norikv::testing {
namespace {

// Each line of input names the current child, or none. A child that is still ending can make the first removal fail.
constexpr const char* cleaner_script = R"(
trap '' HUP INT TERM
child=
while read -r line; do child=$line; done
[ -z "$child" ] || kill -s KILL -- "-$child"
command -p rm -rf "$1" || { command -p sleep 1; command -p rm -rf "$1"; }
)";

std::error_code last_system_error() { return {errno, std::generic_category()}; }

/// Starts a process in a group of its own, so that a signal to the test's group does not end the cleaner.
tl::expected<pid_t, std::error_code> spawn(std::vector<std::string> command, std::optional<int> input,
                                           const std::string& output) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  if (input) {
    posix_spawn_file_actions_adddup2(&files, *input, STDIN_FILENO);
  } else {
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  }
  posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, output.c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600);
  posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);

  // The test may block or ignore SIGINT, and the child would inherit that.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGINT);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);

  std::vector<char*> arguments(command.size() + 1);
  for (std::size_t i = 0; i < command.size(); ++i) arguments[i] = command[i].data();
  pid_t process = 0;
  const int error =
      posix_spawnp(&process, command[0].c_str(), &files, &attributes, arguments.data(), platform::environment());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return tl::unexpected(std::error_code(error, std::generic_category()));
  return process;
}

void reap(pid_t process) {
  while (::waitpid(process, nullptr, 0) < 0 && errno == EINTR) continue;
}

}  // namespace

Workspace::~Workspace() {
  if (::getpid() != owner_) return;  // a forked copy must not end the server of its parent
  kill();
  if (to_cleaner_ >= 0) {
    ::shutdown(to_cleaner_, SHUT_WR);  // a forked process may have a copy of the descriptor
    ::close(to_cleaner_);
  }
  if (cleaner_) {
    reap(*cleaner_);
  } else if (!folder_.empty()) {
    ::rmdir(folder_.c_str());
  }
}

std::error_code Workspace::open() {
  owner_ = ::getpid();
  std::error_code error;
  std::filesystem::path parent = std::filesystem::temp_directory_path(error);
  if (!error) parent = std::filesystem::absolute(parent, error);
  if (error) return error;
  std::string pattern = parent / "norikv-server-XXXXXX";
  if (::mkdtemp(pattern.data()) == nullptr) return last_system_error();
  folder_ = std::move(pattern);

  int ends[2];
  if (const int failure = uv_socketpair(SOCK_STREAM, 0, ends, 0, 0)) return {-failure, std::generic_category()};
  to_cleaner_ = ends[0];
  platform::avoid_sigpipe(to_cleaner_);
  const auto cleaner = spawn({"/bin/sh", "-c", cleaner_script, "norikv-cleaner", folder_}, ends[1], "/dev/null");
  ::close(ends[1]);
  if (!cleaner) return cleaner.error();
  cleaner_ = *cleaner;
  return {};
}

std::error_code Workspace::start(std::vector<std::string> command, const std::string& log) {
  kill();
  const auto process = spawn(std::move(command), std::nullopt, log);
  if (!process) return process.error();
  set_child(*process);
  return {};
}

bool Workspace::running() const {
  // WNOWAIT keeps the child's number reserved until `kill`, so that no signal reaches another process.
  siginfo_t ended{};
  return child_ && ::waitid(P_PID, static_cast<id_t>(*child_), &ended, WEXITED | WNOHANG | WNOWAIT) == 0 &&
         ended.si_pid == 0;
}

void Workspace::signal(int number) const {
  if (child_) ::kill(-*child_, number);
}

void Workspace::kill() {
  if (!child_) return;
  const pid_t process = *child_;
  signal(SIGKILL);
  set_child(std::nullopt);
  reap(process);
}

void Workspace::set_child(std::optional<pid_t> child) {
  child_ = child;
  const std::string line = (child ? std::to_string(*child) : "") + "\n";
  ::send(to_cleaner_, line.data(), line.size(), platform::send_flags);
}

}  // namespace norikv::testing
