#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/testing/proxy.hpp>

#include "testing/faults/fault_book.hpp"
#include "testing/proxy/proxy_http2.hpp"

namespace norikv::testing {

/// Answers requests in the server's place.
struct AnswerPlan {
  std::optional<std::uint16_t> http_status;  ///< None = REFUSED_STREAM.
  Interception requests;
  FaultBook::Hits hits;  ///< Also identifies the plan.
};

/// Ends streams of one plaintext HTTP/2 connection by inserting frames; other protocols pass unchanged. It removes no
/// frame, so header compression and flow control stay consistent, and the peers ignore the rest of an ended stream.
/// Does no I/O. Owner: the relay.
class Interceptor {
 public:
  /// Both return the bytes to forward.
  [[nodiscard]] std::string from_client(std::string_view bytes, std::vector<AnswerPlan>& plans);
  [[nodiscard]] std::string from_server(std::string_view bytes);
  /// Answers for the client to requests that were not forwarded; empty while they would interrupt the server.
  [[nodiscard]] std::string take_answers();

 private:
  struct Side {
    FrameHeaders frames;
    std::string held;                              ///< An incomplete header: a frame may have to go before it.
    std::map<std::uint32_t, std::string> answers;  ///< By stream: those that wait for a frame of this peer.
    std::set<std::uint32_t> undecided;             ///< Streams that get an answer or not when their message comes.
  };

  /// Copies `bytes`, with the result of `before(header, rest)` in front of each frame.
  template <class Before>
  std::string copy(Side& side, std::string_view bytes, Before before);
  void on_request(std::uint32_t stream, std::string_view message, std::vector<AnswerPlan>& plans);

  std::string preface_;  ///< The client's first bytes.
  Side client_;
  Side server_;
  std::uint32_t last_stream_ = 0;
  bool may_insert_ = false;  ///< The server has sent its SETTINGS, and is not inside a block of headers.
  std::string due_;
};

}  // namespace norikv::testing
