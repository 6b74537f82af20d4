#pragma once

#include <cstdio>
#include <memory>

namespace norikv::cli {

struct CloseFile {
  void operator()(std::FILE* file) const { (void)std::fclose(file); }
};
using File = std::unique_ptr<std::FILE, CloseFile>;

}  // namespace norikv::cli
