#include "platform/authorities.hpp"

namespace norikv::platform {

std::vector<std::string> stored_authorities() { return {}; }

}  // namespace norikv::platform
