#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace norikv::test {

/// Where a peer listens; each is dialled by a target of another form.
enum class Form { ipv4, ipv6, name, unix_path };

[[nodiscard]] std::string_view to_string(Form form) noexcept;
/// The forms that this machine supports.
[[nodiscard]] std::vector<Form> usable_forms();
/// The listen address for this form; "127.0.0.1:0" for a name.
[[nodiscard]] std::string listen_text(Form form);
/// The address to dial for a server that got this port (unused with a path).
[[nodiscard]] std::string dial_text(Form form, const std::string& listening, int port);

/// One accepted connection of a raw peer. [its thread]
class RawConnection {
 public:
  explicit RawConnection(int fd) : fd_(fd) {}

  void write(std::string_view bytes);
  /// One HTTP/2 frame, payload included.
  void write_frame(int type, int flags, unsigned stream, std::string_view payload = {});
  /// Sends all that `writes` writes with one system call, so that no pause of this thread can come in between.
  void write_together(const std::function<void()>& writes);
  /// Reads exactly one HTTP/1 header block. At EOF, returns the bytes read so far.
  std::string read_head();
  /// Reads a client's preface and frames until one of this type came whole (0 DATA, 1 HEADERS, 4 SETTINGS). False at
  /// the end of the connection.
  bool read_until_frame(int type);
  /// The type of the next frame, which was read whole. None at the end of the connection.
  std::optional<int> read_frame();
  /// Of the frame that was read last.
  [[nodiscard]] const std::string& payload() const noexcept { return payload_; }
  [[nodiscard]] unsigned stream() const noexcept { return stream_; }
  [[nodiscard]] int flags() const noexcept { return flags_; }
  /// Half-closes the connection; reading remains possible.
  void end_writing();
  /// On a Unix socket of Linux, the client's next write then fails, but its reads show nothing.
  void end_reading();
  /// Reads until the client closes.
  void read_to_end();
  /// Whether a read has failed with ECONNRESET.
  [[nodiscard]] bool was_reset() const noexcept { return was_reset_; }
  /// Waits, without reading, until the client resets the connection. False if it has not after `limit`.
  [[nodiscard]] bool wait_for_reset(std::chrono::milliseconds limit) const;
  /// Closes with RST instead of FIN.
  void reset();

 private:
  bool read(std::size_t count, std::string& into);

  int fd_;
  std::optional<std::string> collected_;  // during `write_together`
  bool preface_read_ = false;
  bool was_reset_ = false;
  std::string payload_;
  unsigned stream_ = 0;
  int flags_ = 0;
};

/// A scripted byte-level peer: accepts connections on loopback and runs the script on each.
class RawPeer {
 public:
  using Script = std::function<void(RawConnection&)>;

  /// Without a script it binds the port but does not listen, so connections are refused.
  explicit RawPeer(Form form, Script script = {});
  ~RawPeer();

  [[nodiscard]] const std::string& address() const noexcept { return address_; }
  /// Connections accepted so far. [any thread]
  [[nodiscard]] int accepted() const noexcept { return accepted_; }
  /// Connections whose script has run to its end. [any thread]
  [[nodiscard]] int finished() const noexcept { return finished_; }

 private:
  void accept_all();

  std::string address_;
  std::string path_;
  Script script_;
  int fd_ = -1;
  std::atomic<int> accepted_{0};
  std::atomic<int> finished_{0};
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;
  std::set<int> open_;
  std::thread thread_;
};

/// Encodes a header block as HPACK literals.
[[nodiscard]] std::string header_block(const std::vector<std::pair<std::string, std::string>>& headers);
/// The whole answer to a request: an empty message, and OK.
void answer_ok(RawConnection& connection, unsigned stream);

/// Sends the server's SETTINGS, then reads a request up to its first DATA frame.
bool take_request(RawConnection& connection);
/// Answers one request, then waits for the connection to close.
void answer_all(RawConnection& connection);
/// Answers every request with these headers and this body, and without trailers, as a proxy sends a page.
[[nodiscard]] RawPeer::Script answering(const std::vector<std::pair<std::string, std::string>>& headers,
                                        const std::string& page = {});

}  // namespace norikv::test
