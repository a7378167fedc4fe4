// SelfPromotion: makes a member master that is the only node of its group.
//
// It needs no sentinel: its own vote is the majority, and its own promise the
// fence quorum. The member is fenced and promoted as in any failover
// (protocol.md), and records its present name and address on the way.
//
// Thread-compatible. Lifetime: `member` must outlive it.
#ifndef VIGIL_REPLICATION_SELF_PROMOTION_H_
#define VIGIL_REPLICATION_SELF_PROMOTION_H_

#include "replication/protocol/member.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

class SelfPromotion {
 public:
  // REQUIRES: the member is alone (identity.h).
  explicit SelfPromotion(MemberPort& member) : member_(member) {}

  // Begins a promotion, unless the member is master, cannot be, or is about to
  // be. Does not block; call it with each new view of the member.
  void Advance(const MemberView& view);

 private:
  MemberPort& member_;
  Epoch under_way_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_SELF_PROMOTION_H_
