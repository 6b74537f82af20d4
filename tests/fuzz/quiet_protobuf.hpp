#pragma once

#include <google/protobuf/stubs/common.h>
#if GOOGLE_PROTOBUF_VERSION < 4022000
#include <google/protobuf/stubs/logging.h>

namespace norikv::fuzz {

/// Silences protobuf, which would log thousands of lines about invalid UTF-8.
inline const auto former_log_handler = google::protobuf::SetLogHandler(nullptr);

}  // namespace norikv::fuzz
#endif
