#include "platform/thread.hpp"

#include <process.h>
#include <uv.h>

#include "platform/windows/text.hpp"

namespace norikv::platform {
namespace {

unsigned __stdcall run_body(void* body) {
  static_cast<Thread::Body*>(body)->run();
  return 0;
}

}  // namespace

// Windows delivers no signals to threads.
SignalsBlocked::SignalsBlocked(Which /*which*/) noexcept {}
SignalsBlocked::~SignalsBlocked() = default;

int Thread::start(Body& body) noexcept {
  handle_ = _beginthreadex(nullptr, 0, run_body, &body, 0, nullptr);
  return handle_ != 0 ? 0 : UV_EAGAIN;
}

void Thread::join() noexcept {
  const auto thread = reinterpret_cast<HANDLE>(handle_);  // NOLINT(performance-no-int-to-ptr)
  if (GetThreadId(thread) != GetCurrentThreadId()) WaitForSingleObject(thread, INFINITE);
  CloseHandle(thread);
}

void name_this_thread(const char* name) {
  // Early versions of Windows 10 lack the function.
  using Describe = HRESULT(WINAPI*)(HANDLE, PCWSTR);
  const FARPROC found = GetProcAddress(GetModuleHandleW(L"kernel32.dll"), "SetThreadDescription");
  const auto describe = reinterpret_cast<Describe>(reinterpret_cast<void (*)()>(found));
  if (describe != nullptr) describe(GetCurrentThread(), to_utf16(name).c_str());
}

}  // namespace norikv::platform
