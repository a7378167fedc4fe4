#include "replication/self_promotion.h"

#include <algorithm>

namespace vigil::replication {
namespace {

PromoteRequest PromotionOf(const MemberView& fenced) {
  return {.epoch = fenced.promise,
          .position = fenced.position,
          .nonce = fenced.nonce,
          .all_members = true,
          .configuration = {
              .version = std::max<uint64_t>(fenced.configuration.version, 1),
              .members = {{fenced.name, fenced.address, fenced.id}}}};
}

}  // namespace

void SelfPromotion::Advance(const MemberView& view) {
  // A member whose disk fails may never answer.
  if (view.role == Role::kMaster || !view.healthy || !view.exact) {
    under_way_ = {};
    return;
  }
  if (under_way_) return;
  // Always a new epoch: the promised one may have had records that are lost.
  under_way_ = {view.promise.number + 1, view.id};
  member_.Fence({under_way_}, [&member = member_](const FenceReply& reply) {
    if (reply.promised)
      member.Promote(PromotionOf(reply.view), [](const PromoteReply&) {});
  });
}

}  // namespace vigil::replication
