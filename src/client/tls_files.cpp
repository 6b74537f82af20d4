#include "client/tls_files.hpp"

#include <pthread.h>
#include <signal.h>

#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <utility>

#include "client/tls.hpp"
#include "client/validation.hpp"

namespace norikv::client {
namespace {

// A renewal needs two reads, so it is in use after a second.
constexpr auto between_reads = std::chrono::milliseconds{500};

// Absolute, because the process may change its directory. Links stay unresolved: renewals replace them.
std::string path_to_watch(const Pem& pem) {
  std::error_code error;
  return std::filesystem::is_regular_file(pem.file, error) ? std::filesystem::absolute(pem.file, error).string() : "";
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
    texts[i] = read_pem_file(paths_[i]).value_or("");
    if (texts[i].empty()) return std::nullopt;  // as a text it would mean "not set"
  }
  if (std::exchange(read_, texts) != texts || std::exchange(checked_, texts) == texts) return std::nullopt;
  Result<core::TlsMaterial> material = load_given({{texts[0]}, {texts[1]}, {texts[2]}, server_name_});
  if (!material) return std::nullopt;
  material->default_ca = default_ca_;
  return std::move(*material);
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
  Result<std::unique_ptr<TlsWatcher>> watcher{std::unique_ptr<TlsWatcher>(new TlsWatcher)};
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);  // the thread inherits the mask, so it takes no signals
  try {
    (*watcher)->thread_ = std::thread(run, (*watcher)->shared_, std::move(files));
  } catch (const std::system_error& error) {
    watcher = tl::unexpected(make_error(ErrorCode::unavailable,
                                        "can't start a thread for the files of TlsOptions: " + error.code().message()));
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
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
    if (renewed && !shared->stopped) shared->on_renewed(std::move(*renewed));
  }
}

}  // namespace norikv::client
