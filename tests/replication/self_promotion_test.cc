#include "replication/self_promotion.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <vector>

namespace vigil::replication {
namespace {

// Never answers, like a member whose disk has failed.
struct SilentMember final : MemberPort {
  MemberView view() const override { return {}; }
  void Fence(const FenceRequest& request, std::function<void(FenceReply)>) override {
    fenced.push_back(request.epoch.number);
  }
  void Promote(const PromoteRequest&, std::function<void(PromoteReply)>) override {}
  void ReplicaOf(const ReplicaOfRequest&, std::function<void(ReplicaOfReply)>) override {}
  void Drain(const DrainRequest&) override {}

  std::vector<uint64_t> fenced;
};

TEST(SelfPromotion, BeginsOneNewEpochEachTimeTheMemberCanBeMasterAgain) {
  SilentMember member;
  SelfPromotion promotion(member);
  MemberView view{.id = NodeId{1}, .promise = {4, NodeId{1}}, .exact = true};
  promotion.Advance(view);
  view.promise.number = 5;
  promotion.Advance(view);
  view.healthy = false;
  promotion.Advance(view);
  EXPECT_THAT(member.fenced, testing::ElementsAre(5));

  view.healthy = true;
  promotion.Advance(view);
  view.promise.number = 6;
  view.role = Role::kMaster;
  promotion.Advance(view);
  EXPECT_THAT(member.fenced, testing::ElementsAre(5, 6));
}

}  // namespace
}  // namespace vigil::replication
