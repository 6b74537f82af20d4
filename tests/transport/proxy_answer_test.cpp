#include <algorithm>
#include <string>

#include "support/catch.hpp"
#include "transport/raw_peer.hpp"
#include "transport/test_client.hpp"

// Answers without grpc-status. With gRPC, `http_status_in` relies on the texts that they provoke.
namespace norikv::test::proxy_answer_test {
namespace {

namespace status = core::grpc_status;

bool holds(const std::string& text, const std::string& words) { return text.contains(words); }

bool is_empty(const wire::LeaderView& view) { return view.epoch == 0 && view.nodes.empty() && view.shards.empty(); }

struct Row {
  int http_status;
  int status;
  const char* cause;
};

TEST_CASE("an answer without grpc-status is a proxy's, and its message names status and cause") {
  const TransportKind kind = each_kind();
  const std::string page = GENERATE("", "<html>An error page</html>");
  for (const Row& row : {Row{200, status::unavailable, "no gRPC status"},
                         {302, status::unavailable, "not forward gRPC"},
                         {400, status::unavailable, "client certificate"},
                         {401, status::unauthenticated, "token"},
                         {403, status::permission_denied, "not allow"},
                         {404, status::unavailable, "no route"},
                         {413, status::unavailable, "size limit"},
                         {429, status::resource_exhausted, "rate limit"},
                         {500, status::unavailable, "down"},
                         {503, status::unavailable, "down"},
                         {504, status::unavailable, "timeout"}}) {
    const std::string number = std::to_string(row.http_status);
    RawPeer proxy(Form::ipv4, answering({{":status", number}, {"content-type", "text/html"}}, page));
    TestClient client(kind, {proxy.address()});
    const core::Reply reply = client.call(proxy.address());
    CAPTURE(kind.name, number, page, reply.message);
    CHECK(reply.http_status == row.http_status);
    CHECK(reply.status == row.status);
    CHECK(reply.sent == core::Sent::unknown);
    CHECK(holds(reply.message, "proxy answered with HTTP status " + number));
    CHECK(holds(reply.message, row.cause));
    CHECK(reply.message.size() <= 200);  // what an error quotes
    const core::WatchId stream = client.watch(proxy.address());
    const core::StreamEnd end = client.end_of(stream);
    CHECK(end.sent == core::Sent::unknown);
    CHECK(end.status == row.status);
    CHECK(end.http_status == row.http_status);
    CHECK(end.message == reply.message);
    CHECK(std::ranges::all_of(client.views[stream], is_empty));
  }
}

// gRPC reports a page as an empty message if it arrives before the stream's first read. The client drops that message
// without an event, as "An empty topology message is no view" shows. It is a race, so the test opens many streams.
TEST_CASE("a proxy's page is never a view") {
  const TransportKind kind = each_kind();
  std::size_t empty_messages = 0;
  for (const int http_status : {200, 401, 502}) {
    RawPeer proxy(Form::ipv4, answering({{":status", std::to_string(http_status)}, {"content-type", "text/html"}},
                                        "<html>Down</html>"));
    TestClient client(kind, {proxy.address()});
    for (int i = 0; i < 200; ++i) {
      const core::WatchId stream = client.watch(proxy.address());
      REQUIRE(client.end_of(stream).http_status == http_status);
      REQUIRE(std::ranges::all_of(client.views[stream], is_empty));
      empty_messages += client.views[stream].size();
    }
  }
  // Corked headers make the race very rare. Without them, more than one stream in a hundred loses it.
  CHECK(empty_messages <= (is_grpc(kind) ? 2U : 0U));
}

TEST_CASE("an answer with grpc-status keeps it, whatever its HTTP status") {
  RawPeer peer(Form::ipv4,
               answering({{":status", "404"}, {"content-type", "application/grpc"}, {"grpc-status", "12"}}));
  TestClient client(each_kind(), {peer.address()});
  const core::Reply reply = client.call(peer.address());
  CHECK(reply.status == status::unimplemented);
  CHECK(reply.http_status == 0);
}

TEST_CASE("an answer in HTTP/1 is explained by missing TLS or a wrong port") {
  RawPeer peer(Form::ipv4, [](RawConnection& connection) {
    connection.write("HTTP/1.1 400 Bad Request\r\n\r\n");
    connection.read_to_end();
  });
  TestClient client(each_kind(), {peer.address()});
  const std::string quoted = client.call(peer.address()).message.substr(0, 200);
  CAPTURE(quoted);
  CHECK(holds(quoted, "the client has TLS off"));
  CHECK(holds(quoted, "gRPC port"));
}

}  // namespace
}  // namespace norikv::test::proxy_answer_test
