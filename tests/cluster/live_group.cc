#include "tests/cluster/live_group.h"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "absl/strings/str_cat.h"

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

bool Eventually(const std::function<bool()>& condition) {
  const absl::Time deadline = absl::Now() + absl::Seconds(30);
  while (!condition()) {
    if (absl::Now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return true;
}

int AwaitGroup(std::vector<std::unique_ptr<LiveNode>>& nodes) {
  int master = -1;
  const bool complete = Eventually([&] {
    master = AwaitMaster(nodes);
    if (master < 0) return false;
    Node& node = **nodes[static_cast<size_t>(master)];
    const NodeStatus status = node.status();
    const Receipt end{.epoch = status.role.epoch, .index = status.last_index};
    return node.CountReplicas(end) + 1 == std::ssize(nodes);
  });
  return complete ? master : -1;
}

absl::Status SetKeys(Node& node, const std::string& prefix, int keys,
                     const std::string& value, const SetOptions& options) {
  absl::Status status;
  for (int i = 0; i < keys && status.ok(); ++i)
    status = node.Set(absl::StrCat(prefix, i), value, options).status();
  return status;
}

std::map<std::string, std::string> DataOf(const Node& node, int databases) {
  std::map<std::string, std::string> data;
  for (int database = 0; database < databases; ++database) {
    const absl::Status read = node.ForEach(
        [&](std::string_view key, const Value& value) {
          data[absl::StrCat(database, " ", std::string(key))] =
              absl::StrCat(value.data, " ", value.version, " ",
                           absl::FormatTime(value.expires_at));
        },
        {database});
    if (!read.ok()) data["error"] = read.ToString();
  }
  return data;
}

}  // namespace vigil::test
