// SelfPromotion: promotes a member that is the only node of its group.
//
// No sentinel is needed, because the member is a majority by itself. As in any failover, it first
// promises to reject older epochs (Fence), and is then promoted (protocol.md). The promotion also
// records the member's current name and address.
//
// Thread-compatible. Lifetime: `member` must outlive this object.
#ifndef VIGIL_REPLICATION_SELF_PROMOTION_H_
#define VIGIL_REPLICATION_SELF_PROMOTION_H_

#include <algorithm>

#include "replication/protocol/member.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

class SelfPromotion {
 public:
  // REQUIRES: the member is the only node of its group.
  explicit SelfPromotion(MemberPort& member) : member_(member) {}

  // Starts a promotion, unless the member is already master, is not eligible, or is being promoted.
  // Does not block. Call this with each new view of the member.
  void Advance(const MemberView& view) {
    // Stop if the member is master, unhealthy, or still syncing or loading. Forget any promotion in
    // progress, because a member whose disk fails may never reply.
    if (view.role == Role::kMaster || !view.healthy || !view.exact) {
      pending_epoch_ = {};
      return;
    }
    if (pending_epoch_) return;
    // Always use a new epoch, because records of the promised epoch may have been written and then
    // lost.
    pending_epoch_ = {view.promise.number + 1, view.id};
    member_.Fence({pending_epoch_}, [&member = member_](const FenceReply& reply) {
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
  Epoch pending_epoch_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_SELF_PROMOTION_H_
