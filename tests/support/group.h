// vigil/testing.h for tests inside namespace vigil, where `testing::` would otherwise no longer
// find GoogleTest. Link vigil_test_group.
#ifndef VIGIL_TESTS_SUPPORT_GROUP_H_
#define VIGIL_TESTS_SUPPORT_GROUP_H_

#include <gtest/gtest.h>

#include <functional>
#include <string>

#include "tests/support/nodes.h"
#include "vigil/testing.h"

namespace vigil::testing {
using namespace ::testing;
}

namespace vigil::test {

using testing::Group;

inline testing::GroupOptions InMemory(const std::function<void(Options&)>& configure) {
  return {.configure = configure};
}
inline testing::GroupOptions OnDisk(const std::function<void(Options&)>& configure = {}) {
  return {.directories = true, .configure = configure};
}

// These go by the last WaitForMaster.
inline Node& Master(Group& group) { return group[group.master()]; }
inline Node& Replica(Group& group, size_t i = 0) { return group[group.replicas().at(i)]; }

inline bool Logs(const Group& group, int node, const std::string& text) {
  return Eventually([&] { return group.log(node).find(text) != std::string::npos; });
}
inline bool BecomesMaster(const Node& node) {
  return Eventually([&] { return node.role().role == NodeRole::kMaster; });
}

}  // namespace vigil::test

#endif  // VIGIL_TESTS_SUPPORT_GROUP_H_
