#include "support/paths.hpp"

// Only this file contains the paths, so that ccache can share all other objects between checkouts.
namespace norikv::tests {

std::string data_folder() { return NORIKV_TEST_DATA; }
std::string proto_descriptors() { return NORIKV_DESCRIPTORS; }

}  // namespace norikv::tests
