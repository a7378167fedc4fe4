// vigil/testing.h for tests inside namespace vigil, where `testing::` would otherwise no longer
// find GoogleTest. Link vigil_test_group.
#ifndef VIGIL_TESTS_SUPPORT_GROUP_H_
#define VIGIL_TESTS_SUPPORT_GROUP_H_

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>

#include "tests/support/nodes.h"
#include "vigil/testing.h"

namespace vigil::testing {
using namespace ::testing;
}

namespace vigil::test {

// The group for tests that are not about Acks. Its nodes and clients wait for no disk and no replica,
// unless a test names another Ack. testing::Group has the defaults of the product.
class Group : public testing::Group {
 public:
  explicit Group(int nodes = 3, testing::GroupOptions options = {})
      : testing::Group(nodes, WithMemoryAck(std::move(options))) {}

  Client& Connect(ClientOptions options = {}) {
    if (options.default_ack == Ack::kDefault) options.default_ack = Ack::kMemory;
    return testing::Group::Connect(std::move(options));
  }

 private:
  static testing::GroupOptions WithMemoryAck(testing::GroupOptions options) {
    options.configure = [configure = options.configure](Options& node) {
      node.default_ack = Ack::kMemory;
      if (configure) configure(node);
    };
    return options;
  }
};

inline testing::GroupOptions InMemory(const std::function<void(Options&)>& configure) {
  return {.configure = configure};
}
inline testing::GroupOptions OnDisk(const std::function<void(Options&)>& configure = {}) {
  return {.directories = true, .configure = configure};
}

// These go by the last WaitForMaster.
inline Node& Master(testing::Group& group) { return group[group.master()]; }
inline Node& Replica(testing::Group& group, size_t i = 0) { return group[group.replicas().at(i)]; }

inline bool Logs(const testing::Group& group, int node, const std::string& text) {
  return Eventually([&] { return group.log(node).find(text) != std::string::npos; });
}
inline bool BecomesMaster(const Node& node) {
  return Eventually([&] { return node.role().role == NodeRole::kMaster; });
}

}  // namespace vigil::test

#endif  // VIGIL_TESTS_SUPPORT_GROUP_H_
