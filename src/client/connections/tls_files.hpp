#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include <norikv/error.hpp>
#include <norikv/security.hpp>

#include "core/transport.hpp"
#include "transport/tls/certificates.hpp"

namespace norikv::client {

/// Finds out whether the files of `TlsOptions` have been renewed. Only regular files count: a pipe can be read once.
class TlsFiles {
 public:
  /// `loaded` is what `load` has made of `options`.
  TlsFiles(const TlsOptions& options, const core::TlsMaterial& loaded);

  [[nodiscard]] bool any() const noexcept;
  /// Reads the files. Returns their content if it is new, valid, and the same as in the previous call: a chain that is
  /// still being written can be valid.
  [[nodiscard]] std::optional<core::TlsMaterial> take_renewed();
  /// Why the files can't be used, if that has lasted for several reads. Returns it once.
  [[nodiscard]] std::optional<std::string> take_problem();

 private:
  using Texts = std::array<std::string, 3>;  // for ca, certificate and key
  struct Problem {
    std::string text;  // empty = none
    std::uint64_t reads = 0;
    bool taken = false;
  };

  [[nodiscard]] std::optional<core::TlsMaterial> check(const Texts& texts);
  void count_problem(const std::string& text);

  Texts paths_;    // empty = not read again
  Texts read_;     // by the previous call
  Texts checked_;  // in use, or found invalid
  std::string checked_problem_;
  Problem problem_;
  std::string server_name_;
  std::string default_ca_;
};

/// Polls `TlsFiles` on a thread of its own, because a file system can block. Owned by the client core.
class TlsWatcher {
 public:
  /// Gets renewed files, or a lasting problem.
  /// Called on the watcher's thread, never after the watcher's destruction. Must not block.
  using OnRenewed = std::function<void(transport::Checked<core::TlsMaterial>)>;

  /// Null if there are no files. Error: `unavailable`, if the thread can't be started.
  [[nodiscard]] static Result<std::unique_ptr<TlsWatcher>> start(TlsFiles files);
  /// Does not wait for a read in progress.
  ~TlsWatcher();

  /// The files are not read before this call.
  void report_to(OnRenewed on_renewed);

 private:
  struct Shared;
  TlsWatcher();
  static void run(const std::shared_ptr<Shared>& shared, TlsFiles files);

  std::shared_ptr<Shared> shared_;
  std::thread thread_;
};

}  // namespace norikv::client
