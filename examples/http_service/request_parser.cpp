#include "request_parser.hpp"

namespace http {

#ifdef WITH_LLHTTP

RequestParser::RequestParser(const Callbacks& callbacks, void* data) : callbacks_(callbacks) {
  callbacks_.on_message_complete = [](State*) -> int { return HPE_PAUSED; };
  llhttp_init(&state_, HTTP_REQUEST, &callbacks_);
  state_.data = data;
}

RequestParser::Outcome RequestParser::parse(std::string& bytes) {
  const llhttp_errno_t result = llhttp_execute(&state_, bytes.data(), bytes.size());
  if (result == HPE_PAUSED) {
    bytes.erase(0, static_cast<std::size_t>(llhttp_get_error_pos(&state_) - bytes.data()));
    return Outcome::complete;
  }
  bytes.clear();
  return result == HPE_OK ? Outcome::incomplete : Outcome::malformed;
}

void RequestParser::resume() { llhttp_resume(&state_); }

std::string RequestParser::method() const { return llhttp_method_name(static_cast<llhttp_method_t>(state_.method)); }

bool RequestParser::is_last_request() const { return llhttp_should_keep_alive(&state_) == 0 || state_.upgrade != 0; }

#else

RequestParser::RequestParser(const Callbacks& callbacks, void* data) : callbacks_(callbacks) {
  callbacks_.on_message_complete = [](State* state) {
    http_parser_pause(state, 1);
    return 0;
  };
  http_parser_init(&state_, HTTP_REQUEST);
  state_.data = data;
}

RequestParser::Outcome RequestParser::parse(std::string& bytes) {
  bytes.erase(0, http_parser_execute(&state_, &callbacks_, bytes.data(), bytes.size()));
  if (state_.http_errno == HPE_PAUSED) return Outcome::complete;
  return state_.http_errno == HPE_OK ? Outcome::incomplete : Outcome::malformed;
}

void RequestParser::resume() { http_parser_pause(&state_, 0); }

std::string RequestParser::method() const { return http_method_str(static_cast<http_method>(state_.method)); }

bool RequestParser::is_last_request() const { return http_should_keep_alive(&state_) == 0 || state_.upgrade != 0; }

#endif

}  // namespace http
