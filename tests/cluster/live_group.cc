#include "tests/cluster/live_group.h"

#include <gtest/gtest.h>

#include "vigil/internal/hooks.h"

namespace vigil::test {

LiveGroup::LiveGroup(int members, const Change& change)
    : options_(OptionsOfGroup(members, folder_.path())) {
  for (size_t i = 0; i < options_.size(); ++i) {
    if (change) change(options_[i]);
    nodes_.emplace_back();
    Open(i);
  }
  master_ = AwaitGroup(nodes_);
  EXPECT_GE(master_, 0) << live(0).LogText();
}

void LiveGroup::Open(size_t i) {
  nodes_[i] = std::make_unique<LiveNode>(options_[i]);
  EXPECT_TRUE(nodes_[i]->status().ok()) << nodes_[i]->status();
}

void LiveGroup::CloseReplicas() {
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (i != master_index()) Close(i);
  }
}

void LiveGroup::OpenReplicas() {
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (i != master_index()) Open(i);
  }
}

Node& LiveGroup::master() { return **nodes_[static_cast<size_t>(master_)]; }

std::vector<Node*> LiveGroup::replicas() {
  std::vector<Node*> replicas;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (static_cast<int>(i) != master_) replicas.push_back(&**nodes_[i]);
  }
  return replicas;
}

int AwaitGroup(std::vector<std::unique_ptr<LiveNode>>& nodes) {
  int master = -1;
  const bool complete = Eventually([&] {
    master = AwaitMaster(nodes);
    if (master < 0) return false;
    Node& node = **nodes[static_cast<size_t>(master)];
    auto end = node.Read(Freshness::Local(), [] {});
    if (!end.ok()) return false;
    end->index = node.status().last_index;  // also what reads do not see yet
    return Hooks(node).CountReplicas(*end) + 1 == std::ssize(nodes);
  });
  return complete ? master : -1;
}

}  // namespace vigil::test
