#include "collector.hpp"

#include <iostream>
#include <sstream>

#include <norikv/testing/cluster.hpp>
#include <norikv/testing/loop_runner.hpp>

int main() {
  using namespace norikv::testing;
  Cluster cluster = Cluster::start({.nodes = 3, .profile = Profile::replicated}).value();
  LoopRunner runner;
  std::ostringstream log;
  Collector collector{norikv::Client::from_url(runner.loop(), cluster.plain_url()).value(), log};

  cluster.stop(2);
  bool passed = runner.run_until([&] { return log.str().find("node2 failed") != std::string::npos; });

  for (int i = 0; i < 100; ++i) collector.add(std::to_string(i) + "=21.5");
  collector.stop();
  passed &= runner.run_until_idle();
  for (int i = 0; i < 100; ++i) passed &= cluster.stored("sensor:" + std::to_string(i)) == "21.5";

  std::cout << log.str();
  return passed ? 0 : 1;
}
