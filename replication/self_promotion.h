// SelfPromotion: makes a member master that is the only node of its group.
//
// It needs no sentinel: its own vote is the majority, and its own promise the
// fence quorum. The member is fenced and promoted as in any failover
// (protocol.md), and records its present name and address on the way.
//
// Thread-compatible. Lifetime: `member` must outlive it.
#ifndef VIGIL_REPLICATION_SELF_PROMOTION_H_
#define VIGIL_REPLICATION_SELF_PROMOTION_H_

#include <algorithm>

#include "replication/protocol/member.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

class SelfPromotion {
 public:
  // REQUIRES: the member is alone (identity.h).
  explicit SelfPromotion(MemberPort& member) : member_(member) {}

  // Begins a promotion, unless the member is master, cannot be, or is about to
  // be. Does not block; call it with each new view of the member.
  void Advance(const MemberView& view) {
    // A member whose disk fails may never answer.
    if (view.role == Role::kMaster || !view.healthy || !view.exact) {
      under_way_ = {};
      return;
    }
    if (under_way_) return;
    // Always a new epoch: the promised one may have had records that are lost.
    under_way_ = {view.promise.number + 1, view.id};
    member_.Fence({under_way_}, [&member = member_](const FenceReply& reply) {
      if (reply.promised) member.Promote(PromotionOf(reply.view), [](const PromoteReply&) {});
    });
  }

 private:
  static PromoteRequest PromotionOf(const MemberView& fenced) {
    return {.epoch = fenced.promise,
            .position = fenced.position,
            .nonce = fenced.nonce,
            .all_members = true,
            .configuration = {.version = std::max<uint64_t>(fenced.configuration.version, 1),
                              .members = {{fenced.name, fenced.address, fenced.id}}}};
  }

  MemberPort& member_;
  Epoch under_way_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_SELF_PROMOTION_H_
