#include "sentinel/failover/rejoin.h"

#include <gtest/gtest.h>

#include <functional>

#include "tests/replication/core/core_test_values.h"

namespace vigil::replication::rejoin_test {
namespace {

using Views = std::vector<MemberView>;

// Whether c may give up its directory, if the master a and its replica b are as `change` makes
// them.
bool MayRejoin(const std::function<void(Views&)>& change) {
  Views views(2);
  for (MemberView& view : views) {
    view.id = IdOf(&view == &views[0] ? "a" : "b");
    view.epoch = view.promise = E(2);
    view.formed = true;
    view.commit = 5;
    view.configuration = Group(3);
  }
  views[0].role = Role::kMaster;
  views[1].linked = true;
  change(views);
  return sentinel::HasQuorumWithout("c", views);
}

TEST(Rejoin, NeedsAMasterThatHasCommittedAndAQuorumThatFollowsIt) {
  EXPECT_TRUE(MayRejoin([](Views&) {}));
  EXPECT_FALSE(MayRejoin([](Views& v) { v.pop_back(); }));
  EXPECT_FALSE(MayRejoin([](Views& v) { v[0].role = Role::kReplica; }));
  EXPECT_FALSE(MayRejoin([](Views& v) { v[0].commit = 0; }));
  EXPECT_FALSE(MayRejoin([](Views& v) { v[0].configuration = Group(4); }));
  EXPECT_FALSE(MayRejoin([](Views& v) { v[1].formed = false; }));
  EXPECT_FALSE(MayRejoin([](Views& v) { v[1].healthy = false; }));
  EXPECT_FALSE(MayRejoin([](Views& v) { v[1].linked = false; }));
  EXPECT_FALSE(MayRejoin([](Views& v) { v[1].promise = E(3); }));
  EXPECT_FALSE(MayRejoin([](Views& v) { v[1].id = IdOf("c"); }));
}

}  // namespace
}  // namespace vigil::replication::rejoin_test
