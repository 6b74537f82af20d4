#include "client/connections/tls_files.hpp"

#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <utility>

#include "client/connections/tls.hpp"
#include "client/requests/validation.hpp"
#include "loop/thread.hpp"
#include "platform/files.hpp"
#include "transport/tls/lifetime.hpp"
#include "util/make_error.hpp"

namespace norikv::client {
namespace {

// A renewal needs two reads, so it is in use after a second.
constexpr auto between_reads = std::chrono::milliseconds{500};
// A renewal replaces one file after the other, so a problem counts only when it has lasted for two seconds.
constexpr std::uint64_t lasting_reads = 4;

// The names of the three files in C++ and in the log.
constexpr std::array<std::string_view, 3> options_of_files{"TlsOptions::ca", "TlsOptions::certificate",
                                                           "TlsOptions::key"};
constexpr std::array<std::string_view, 3> names_of_files{"the CA setting ", "the certificate setting ",
                                                         "the key setting "};

std::string in_plain_words(const Error& error) {
  for (std::size_t i = 0; i < options_of_files.size(); ++i) {
    if (error.option == options_of_files[i]) return std::string{names_of_files[i]} + error.problem;
  }
  return error.message;
}

// Absolute, because the process may change its directory. Links stay unresolved: renewals replace them.
std::string path_to_watch(const Pem& pem) {
  std::error_code error;
  return std::filesystem::is_regular_file(platform::to_path(pem.file), error) ? platform::absolute_path(pem.file) : "";
}

}  // namespace

TlsFiles::TlsFiles(const TlsOptions& options, const core::TlsMaterial& loaded)
    : paths_{path_to_watch(options.ca), path_to_watch(options.certificate), path_to_watch(options.key)},
      read_{loaded.ca, loaded.certificate, loaded.key},
      checked_(read_),
      server_name_(loaded.server_name),
      default_ca_(loaded.default_ca) {}

bool TlsFiles::any() const noexcept { return paths_ != Texts{}; }

std::optional<core::TlsMaterial> TlsFiles::take_renewed() {
  Texts texts = read_;
  for (std::size_t i = 0; i < paths_.size(); ++i) {
    if (paths_[i].empty()) continue;
    const transport::Checked<std::string> text = transport::read_pem_file(paths_[i]);
    texts[i] = text.value_or("");
    if (!texts[i].empty()) continue;  // an empty text would mean "not set"
    count_problem(std::string{names_of_files[i]} + (text ? "names an empty file" : text.error()));
    return std::nullopt;
  }
  if (std::exchange(read_, texts) != texts) return std::nullopt;
  std::optional<core::TlsMaterial> renewed;
  if (std::exchange(checked_, texts) != texts) renewed = check(texts);
  count_problem(checked_problem_);
  return renewed;
}

std::optional<core::TlsMaterial> TlsFiles::check(const Texts& texts) {
  const transport::OpensslUse openssl;
  Result<core::TlsMaterial> material = load_given({{texts[0]}, {texts[1]}, {texts[2]}, server_name_});
  openssl.release_thread();
  checked_problem_ = material ? "" : in_plain_words(material.error());
  if (!material) return std::nullopt;
  material->default_ca = default_ca_;
  return std::move(*material);
}

void TlsFiles::count_problem(const std::string& text) {
  if (problem_.text != text) problem_ = {text};
  ++problem_.reads;
}

std::optional<std::string> TlsFiles::take_problem() {
  if (problem_.text.empty() || problem_.reads < lasting_reads || std::exchange(problem_.taken, true))
    return std::nullopt;
  return problem_.text;
}

struct TlsWatcher::Shared {
  std::mutex mutex;
  std::condition_variable changed;
  OnRenewed on_renewed;
  bool reading = false;
  bool stopped = false;
};

TlsWatcher::TlsWatcher() : shared_(std::make_shared<Shared>()) {}

Result<std::unique_ptr<TlsWatcher>> TlsWatcher::start(TlsFiles files) {
  if (!files.any()) return nullptr;
  std::unique_ptr<TlsWatcher> watcher{new TlsWatcher};
  auto thread = loop::start_thread(
      [shared = watcher->shared_, files = std::move(files)]() mutable { run(shared, std::move(files)); });
  if (!thread) {
    return tl::unexpected(util::make_error(ErrorCode::unavailable,
                                           "can't start a thread for the TLS files: " + thread.error().message()));
  }
  watcher->thread_ = std::move(*thread);
  return watcher;
}

TlsWatcher::~TlsWatcher() {
  std::unique_lock lock(shared_->mutex);
  shared_->stopped = true;
  if (shared_->reading) thread_.detach();
  lock.unlock();
  shared_->changed.notify_one();
  if (thread_.joinable()) thread_.join();
}

void TlsWatcher::report_to(OnRenewed on_renewed) {
  const std::lock_guard lock(shared_->mutex);
  shared_->on_renewed = std::move(on_renewed);
}

void TlsWatcher::run(const std::shared_ptr<Shared>& shared, TlsFiles files) {
  std::unique_lock lock(shared->mutex);
  while (!shared->changed.wait_for(lock, between_reads, [&] { return shared->stopped; })) {
    if (!shared->on_renewed) continue;
    shared->reading = true;
    lock.unlock();
    std::optional<core::TlsMaterial> renewed = files.take_renewed();
    lock.lock();
    shared->reading = false;
    if (shared->stopped) return;
    if (renewed) shared->on_renewed(std::move(*renewed));
    if (auto problem = files.take_problem()) shared->on_renewed(tl::unexpected(std::move(*problem)));
  }
}

}  // namespace norikv::client
