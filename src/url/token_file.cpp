#include <norikv/token_file.hpp>

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <string_view>
#include <utility>

#include "client/requests/validation.hpp"
#include "loop/thread.hpp"
#include "platform/errors.hpp"
#include "platform/files.hpp"
#include "url/token_lines.hpp"
#include "util/make_error.hpp"
#include "util/text.hpp"

namespace norikv {
namespace {

/// Far above the client's token limit. Needed because a device file may be endless.
constexpr std::size_t max_bytes = std::size_t{64} * 1024;

/// Whether the text contains a complete line that is not blank.
bool has_line(std::string_view text) {
  const std::string_view rest = util::trimmed(text);
  return !rest.empty() &&
         text.find('\n', static_cast<std::size_t>(rest.data() - text.data())) != std::string_view::npos;
}

/// An open token file.
class TokenFile {
 public:
  explicit TokenFile(const std::string& path) : file_(path, platform::InputFile::Opening::at_once) {}

  [[nodiscard]] bool is_regular() const { return file_.is_regular(); }

  [[nodiscard]] Result<url::TokenLines> read(Duration wait) const {
    const Result<std::string> text = read_line(wait);
    if (!text) return tl::make_unexpected(text.error());
    return url::parse_token_lines(*text).map_error(client::invalid);
  }

 private:
  static tl::unexpected<Error> unreadable(int error) {
    return tl::make_unexpected(client::invalid("can't read the file: " + platform::error_text(error)));
  }

  [[nodiscard]] Result<std::string> read_line(ClampedDuration wait) const {
    const TimePoint end = TimePoint::clock::now() + wait;
    std::string text;
    std::array<char, 4096> chunk{};
    while (!has_line(text) && text.size() < max_bytes) {
      const std::optional<std::ptrdiff_t> count = file_.read(chunk, end);
      if (!count) {
        return tl::make_unexpected(
            util::make_error(ErrorCode::deadline_exceeded, "no token was written within " + util::to_text(wait)));
      }
      if (*count == 0) break;
      if (*count < 0) return unreadable(static_cast<int>(*count));
      text.append(chunk.data(), static_cast<std::size_t>(*count));
    }
    return text;
  }

  const platform::InputFile file_;
};

/// Answers requests for tokens from a regular file. Shared by the copies of one source. [any thread]
class RenewedToken {
 public:
  RenewedToken(std::string path, std::string name, std::string token)
      : path_(std::move(path)), name_(std::move(name)), last_(std::move(token)) {}

  /// `has_failed` says whether the caller's previous answer was an error, and is updated.
  void answer(TokenReason reason, const TokenReply& reply, std::atomic<bool>& has_failed) {
    Result<url::TokenLines> lines = TokenFile{path_}.read(Duration{0});
    // A service may remove the file, or give up the right to read it, once it has created its client.
    if (!lines && reason == TokenReason::first) return reply.succeed({last()});
    if (!lines) return fail_or_repeat(reply, has_failed, lines.error().message);
    const bool is_same = exchange_last(lines->token) == lines->token;
    if (reason == TokenReason::refused && lines->has_more && is_same)
      return fail_or_repeat(reply, has_failed,
                            "the server refused the first line of the file, and a token is one line");
    has_failed = false;
    reply.succeed({std::move(lines->token)});
  }

  void fail(const TokenReply& reply, const std::string& why) const { reply.fail(name_ + ": " + why); }

 private:
  /// Answers with the error and with the last token in turn. The error tells the user what to repair, and the token is
  /// tried again because the server's refusal may be temporary.
  void fail_or_repeat(const TokenReply& reply, std::atomic<bool>& has_failed, const std::string& why) {
    if (!has_failed.exchange(true)) return fail(reply, why);
    has_failed = false;
    reply.succeed({last()});
  }

  std::string last() {
    const std::lock_guard lock(mutex_);
    return last_;
  }

  std::string exchange_last(const std::string& token) {
    const std::lock_guard lock(mutex_);
    return std::exchange(last_, token);
  }

  const std::string path_, name_;
  std::mutex mutex_;
  std::string last_;
};

/// The source for a regular file. Each client has a copy, and must get the error and the last token in turn whatever
/// other clients ask, so copies do not share `has_failed_`.
class FileSource {
 public:
  explicit FileSource(std::shared_ptr<RenewedToken> renewed) : renewed_(std::move(renewed)) {}
  FileSource(const FileSource& other) : renewed_(other.renewed_) {}
  FileSource& operator=(const FileSource&) = delete;

  void operator()(TokenReason reason, const TokenReply& reply) const {
    // A file system can block, and the loop must not.
    auto thread = loop::start_thread(
        [renewed = renewed_, has_failed = has_failed_, reason, reply] { renewed->answer(reason, reply, *has_failed); });
    if (!thread) return renewed_->fail(reply, "can't start a thread: " + thread.error().message());
    thread->detach();
  }

 private:
  const std::shared_ptr<RenewedToken> renewed_;
  const std::shared_ptr<std::atomic<bool>> has_failed_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace

Result<TokenSource> token_from_file(const std::string& path, const TokenFileOptions& options) {
  const TokenFile file{path};
  Result<url::TokenLines> lines = file.read(options.wait);
  if (!lines)
    return tl::make_unexpected(util::make_error(lines.error().code, options.name + ": " + lines.error().message));
  if (!file.is_regular())
    return [token = std::move(lines->token)](TokenReason, const TokenReply& reply) { reply.succeed({token}); };

  // Absolute, because the process may change its directory. Links stay unresolved: renewals replace them.
  return FileSource{
      std::make_shared<RenewedToken>(platform::absolute_path(path), options.name, std::move(lines->token))};
}

}  // namespace norikv
