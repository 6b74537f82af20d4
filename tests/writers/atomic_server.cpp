// A server for writers.py with the slow commits of NoriKV 0.1.0, which appends a write as soon as it has compared the
// version. So no commit falls in between, and no two writes take the same index. It prints its address as
// `norikv serve` does, and runs until its standard input is closed.
#include <iostream>
#include <limits>

#include <norikv/testing/cluster.hpp>

int main() {
  const auto cluster = norikv::testing::Cluster::start({.total_shards = 4, .commit_delay = true, .overlap_window = {}});
  if (!cluster) {
    std::cerr << cluster.error().describe() << '\n';
    return 1;
  }
  std::cout << "listening " << cluster->addresses().front() << '\n' << std::flush;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
}
