#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <norikv/security.hpp>

namespace norikv::core {

/// Identifies one request to the token source.
enum class AskId : std::uint64_t {};

/// Holds the current token and decides when to ask the source for another: before a token in use expires, after a
/// refusal, and with backoff after failures. At most one request is outstanding. The session holds the waiting
/// operations and passes the requests to the driver.
class TokenCache {
 public:
  explicit TokenCache(TokenOptions options) : options_(std::move(options)) {}

  /// Whether requests carry tokens at all.
  [[nodiscard]] bool enabled() const { return static_cast<bool>(options_.source); }

  struct Usable {
    std::string value;             ///< The metadata value: prefix and token.
    std::uint64_t generation = 0;  ///< Numbers the tokens, from 1.
  };
  /// Returns the token to send, and starts a request to the source if one is due. On null, wait for `on_answer` or
  /// `next_step`. `refused`: the generation that was refused for this caller; 0 = none. Other callers keep using a
  /// refused token until its renewal if some node has accepted it, so that one node cannot block requests to the
  /// others. While the source fails, that includes a node that accepted the token before the source repeated it, unless
  /// that node has refused it since.
  [[nodiscard]] const Usable* use(TimePoint now, std::uint64_t refused = 0);
  [[nodiscard]] bool is_replaced(std::uint64_t generation) const { return generation != generation_; }
  [[nodiscard]] const std::string& metadata_key() const { return options_.metadata_key; }

  /// The latest token, without its prefix; empty if there has been none.
  [[nodiscard]] std::string last() const { return recent_.empty() ? std::string{} : recent_.back(); }

  /// A request for the source. `take_ask` returns each one once.
  struct Ask {
    AskId id{};
    TokenReason reason{};
  };
  [[nodiscard]] std::optional<Ask> take_ask() { return std::exchange(pending_, std::nullopt); }
  /// Whether this is the outstanding request.
  [[nodiscard]] bool asking(AskId id) const { return asked_ && asked_->id == id; }
  /// When a waiting caller must call `use` again if the source has not answered.
  [[nodiscard]] TimePoint next_step() const;

  enum class Step : std::uint8_t {
    ignored,  ///< The source was asked again meanwhile.
    renewed,  ///< There is a new token: resume the waiting operations.
    failed,   ///< There is no new token: fail the waiting operations that `use` gives none, with `failure`.
    kept,     ///< Renewal failed, but the current token is valid, so nothing is waiting.
  };
  /// Handles the source's reply. `fraction` is a random number in (0, 1].
  [[nodiscard]] Step on_answer(AskId id, tl::expected<Token, std::string> answer, TimePoint now, double fraction);
  /// The node accepted a request with this token.
  void on_accepted(std::uint64_t generation, std::size_t node);
  /// The node refused a request or a stream because of this token. If it `is_untried` by the operations that wait,
  /// `use` still returns it until it is renewed or refused again. A newer token that the cache already has is kept.
  void on_refused(std::uint64_t generation, std::size_t node, TimePoint now, double fraction, bool is_untried = false);

  /// Replaces the current and recent tokens in a server's or transport's text with a placeholder.
  void redact(std::string& text) const;

  /// Why the last request to the source failed; empty if it succeeded or there was none. If the source then only
  /// repeats the refused token, its failure still stands until a server accepts that token.
  [[nodiscard]] const std::string& failure() const {
    return failure_.empty() && current_ && !current_->accepted ? current_->earlier_failure : failure_;
  }

 private:
  struct Current {
    Usable usable;
    TimePoint refresh_at;
    TimePoint ends;
    bool accepted = false;              // by some node
    bool refused = false;               // by some node
    bool is_untried = false;            // See `on_refused`.
    std::set<std::size_t> accepting{};  // the nodes whose latest answer accepted it; kept if the source repeats it
    std::string earlier_failure{};      // of the source, just before it repeated this token
  };
  struct Asked {
    AskId id{};
    TimePoint since;
  };

  void ask(TokenReason reason, TimePoint now);
  void pause(std::uint32_t retry, TimePoint now, double fraction);
  [[nodiscard]] std::string why_invalid(const Token& token, TimePoint now) const;

  const TokenOptions options_;
  std::optional<Current> current_;
  std::deque<std::string> recent_;  // the latest tokens, without prefix
  std::optional<Asked> asked_;
  std::optional<Ask> pending_;
  std::string failure_;
  std::uint32_t failures_ = 0;  // consecutive: no token, or one that no server accepted
  std::uint32_t refusals_ = 0;  // tokens refused in quick succession
  TimePoint latest_refusal_{};
  TimePoint not_before_{};  // the end of the backoff
  std::uint64_t generation_ = 0;
  std::uint64_t next_ask_ = 1;
};

}  // namespace norikv::core
