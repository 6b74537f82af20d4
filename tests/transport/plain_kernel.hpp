#pragma once

namespace norikv::test {

/// While it exists, `getsockopt` of this process refuses TCP_INFO and SO_COOKIE, which only Linux has.
class PlainKernel {
 public:
  PlainKernel();
  ~PlainKernel();
  PlainKernel(const PlainKernel&) = delete;
  PlainKernel& operator=(const PlainKernel&) = delete;
};

}  // namespace norikv::test
