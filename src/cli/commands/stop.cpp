#include "cli/commands/stop.hpp"

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <initializer_list>

#include "platform/posix/descriptors.hpp"

namespace norikv::cli {
namespace {

// Global because the signal handler uses them.
std::array<int, 2> wake_pipe{-1, -1};
volatile std::sig_atomic_t stop_signal = 0;

bool stops_on_hangup = false;

// Programs such as npx and timeout pass on a signal that the whole process group has got, so it arrives twice.
constexpr std::int64_t duplicate_ms = 500;
// When SIGINT and SIGTERM first came, or 0.
std::atomic<std::int64_t> first_interrupt_ms{0};
std::atomic<std::int64_t> first_terminate_ms{0};

/// Whether the user insists. It uses `clock_gettime`, because a signal handler may call that.
bool is_repeated(int signal) {
  // A closed terminal sends SIGHUP twice, from the shell and from the kernel, so the second must not terminate.
  if (signal == SIGHUP) return false;
  timespec time{};
  (void)::clock_gettime(CLOCK_MONOTONIC, &time);
  const std::int64_t now = std::int64_t{time.tv_sec} * 1000 + time.tv_nsec / 1'000'000;
  std::int64_t first = 0;
  return !(signal == SIGINT ? first_interrupt_ms : first_terminate_ms).compare_exchange_strong(first, now) &&
         now - first > duplicate_ms;
}

void poke() {
  const int saved = errno;
  const char byte = 0;
  (void)!::write(wake_pipe[1], &byte, 1);  // if the pipe is full, a wake-up is already pending
  errno = saved;
}

void terminate_by(int signal) {
  (void)std::signal(signal, SIG_DFL);
  (void)std::raise(signal);
}

bool is_ignored(int signal) {
  struct sigaction inherited {};
  return sigaction(signal, nullptr, &inherited) == 0 && inherited.sa_handler == SIG_IGN;
}

extern "C" void on_stop_signal(int signal) {
  if (is_repeated(signal)) terminate_by(signal);
  stop_signal = signal;
  poke();
}

constexpr std::initializer_list<int> stop_signals{SIGINT, SIGTERM};

void mask_stop_signals(int how) {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : stop_signals) sigaddset(&set, signal);
  if (stops_on_hangup) sigaddset(&set, SIGHUP);
  (void)pthread_sigmask(how, &set, nullptr);
}

/// The events to request in order to learn that stdout is closed. Linux needs none. macOS needs POLLHUP, but then also
/// wakes up for unread input, which a terminal or a socket can have.
short closing_events() {
  struct stat output {};
  return ::fstat(STDOUT_FILENO, &output) == 0 && S_ISFIFO(output.st_mode) ? POLLHUP : 0;
}

}  // namespace

Stop::Stop(Hangup hangup, Ignored ignored) {
  stops_on_hangup = hangup == Hangup::stops && !is_ignored(SIGHUP);
  mask_stop_signals(SIG_BLOCK);
  if (::pipe(wake_pipe.data()) == 0) {
    for (const int end : wake_pipe) platform::prepare_descriptor(end);
  }
  struct sigaction action {};
  action.sa_handler = on_stop_signal;  // no SA_RESTART: the signal must interrupt a blocked write
  for (const int signal : stop_signals) {
    if (ignored == Ignored::are_handled || !is_ignored(signal)) (void)sigaction(signal, &action, nullptr);
  }
  if (stops_on_hangup) (void)sigaction(SIGHUP, &action, nullptr);
}

Stop::~Stop() {
  if (requested()) return;  // the process is ending, and a duplicate of the signal must not change its exit code
  for (const int signal : stop_signals) (void)std::signal(signal, SIG_DFL);
  if (stops_on_hangup) (void)std::signal(SIGHUP, SIG_DFL);
  for (int& end : wake_pipe) {
    (void)::close(end);
    end = -1;
  }
}

void Stop::listen() { mask_stop_signals(SIG_UNBLOCK); }

bool Stop::requested() const { return stop_signal != 0; }

void Stop::terminate_if_requested() const {
  if (requested()) terminate_by(stop_signal);
}

void Stop::wake() const { poke(); }

void Stop::wait() { (void)wait_for(false); }

bool Stop::wait_with_reader(TimePoint end) { return wait_for(true, end); }

void Stop::wait_until(TimePoint end) { (void)wait_for(false, end); }

bool Stop::wait_for(bool reader, TimePoint end) {
  std::array<pollfd, 2> watched{pollfd{wake_pipe[0], POLLIN, 0}, pollfd{-1, 0, 0}};
  if (reader) watched[1] = {STDOUT_FILENO, closing_events(), 0};
  if (platform::poll_until(watched, end) < 0) return true;  // interrupted: the handler has run
  std::array<char, 64> bytes{};
  while (::read(wake_pipe[0], bytes.data(), bytes.size()) > 0) {
  }
  return (watched[1].revents & (POLLERR | POLLHUP | POLLNVAL)) == 0;
}

}  // namespace norikv::cli
