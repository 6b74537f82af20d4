#pragma once

namespace norikv::test {

/// While it exists, `getsockopt` of this process refuses TCP_INFO and SO_COOKIE, which only Linux has.
class PlainKernel {
 public:
  /// `unknown`: no socket can be identified either, as with a version of gRPC that does not show them.
  enum class Sockets { known, unknown };

  explicit PlainKernel(Sockets sockets = Sockets::known);
  ~PlainKernel();
  PlainKernel(const PlainKernel&) = delete;
  PlainKernel& operator=(const PlainKernel&) = delete;
};

}  // namespace norikv::test
