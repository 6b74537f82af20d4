// Runs the client inside GLib's main loop, on one thread: a GSource drives the libuv loop.
#include <iostream>

#include <norikv/norikv.hpp>
#include <norikv/testing/cluster.hpp>

#include <glib.h>
#include <uv.h>

#include "glib_source.hpp"

// Stands for the rest of a program. It waits for an idle handler, which GLib runs only if no other source is ready.
void run_until_idle(GMainLoop* main_loop) {
  const auto quit = [](gpointer running) -> gboolean {
    g_main_loop_quit(static_cast<GMainLoop*>(running));
    return G_SOURCE_REMOVE;
  };
  g_idle_add(quit, main_loop);
  g_main_loop_run(main_loop);
  std::cout << "idle\n";
}

int main() {
  auto cluster = norikv::testing::Cluster::start({});
  if (!cluster) return 1;
  GMainLoop* main_loop = g_main_loop_new(nullptr, FALSE);
  GSource* source = attach_libuv();
  run_until_idle(main_loop);

  auto client = norikv::Client::from_url(uv_default_loop(), cluster->plain_url());
  if (!client) return 1;
  client->put("user:alice", "hello", [&](const norikv::Result<norikv::Written>& written) {
    std::cout << (written ? "stored" : written.error().describe()) << '\n';
    client->close([&] { g_main_loop_quit(main_loop); });
  });
  g_main_loop_run(main_loop);
  run_until_idle(main_loop);

  g_source_destroy(source);
  g_source_unref(source);
  g_main_loop_unref(main_loop);
  return uv_loop_close(uv_default_loop()) == 0 ? 0 : 1;
}
