#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "simulation/host.hpp"

namespace norikv::simulation {

/// Injects random faults into nodes, links, leaders, streams and loops, and repairs them later.
class Chaos {
 public:
  Chaos(const Scenario& scenario, Agenda& agenda, Servers& servers, std::vector<std::unique_ptr<Host>>& hosts);

  void start();
  /// Stops injecting faults and repairs the current ones.
  void end();

 private:
  void every(Duration mean, std::function<void()> event);
  void break_node();
  void heal_node(std::size_t node);
  void cut_link();
  void change_nodes();
  void publish_views();
  [[nodiscard]] std::size_t some_node() { return dice_.below(scenario_.cluster.nodes); }
  [[nodiscard]] Host& some_host() { return *hosts_[dice_.below(hosts_.size())]; }

  const Scenario& scenario_;
  Agenda& agenda_;
  Servers& servers_;
  std::vector<std::unique_ptr<Host>>& hosts_;
  Dice dice_;
  bool over_ = false;
};

}  // namespace norikv::simulation
