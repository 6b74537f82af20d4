// A GSource that drives libuv's default loop from GLib's main loop. glib_loop.cpp shows its use.
//
// Attach one source for all clients. It keeps libuv's loop alive, so destroy and unreference it before you call
// `uv_run` with `UV_RUN_DEFAULT`, or `uv_loop_close`.
//
// If you adapt this to another event loop, follow these rules:
// - Query the timeout before every wait, because any call to the client can shorten it. If your loop has no hook that
//   runs before it waits, query the timeout after each handler that uses the client.
// - If a second thread waits on `uv_backend_fd` for your loop, wake it after you call the client, for example with
//   `uv_async_send`. Otherwise the operation can be delayed until that wait ends.
#pragma once

#include <glib.h>
#include <uv.h>

inline GSource* attach_libuv() {
  // Without an active handle, libuv reports a timeout of 0 and reads no events, so GLib would spin.
  static uv_async_t keep_alive;
  uv_async_init(uv_default_loop(), &keep_alive, nullptr);
  uv_run(uv_default_loop(), UV_RUN_NOWAIT);  // registers libuv's descriptors

  static GSourceFuncs functions{};
  functions.prepare = [](GSource*, gint* timeout) -> gboolean {  // before each wait
    uv_update_time(uv_default_loop());
    *timeout = uv_backend_timeout(uv_default_loop());
    return *timeout == 0;
  };
  functions.dispatch = [](GSource*, GSourceFunc, gpointer) -> gboolean {
    uv_run(uv_default_loop(), UV_RUN_NOWAIT);
    return G_SOURCE_CONTINUE;
  };
  functions.finalize = [](GSource*) {
    auto* handle = reinterpret_cast<uv_handle_t*>(&keep_alive);
    if (!uv_is_closing(handle)) uv_close(handle, nullptr);  // a uv_walk may have closed it
    uv_run(uv_default_loop(), UV_RUN_NOWAIT);               // completes the close
  };
  GSource* source = g_source_new(&functions, sizeof(GSource));
  g_source_add_unix_fd(source, uv_backend_fd(uv_default_loop()), G_IO_IN);
  g_source_attach(source, nullptr);
  return source;
}
