// The arithmetic of Acks: how they combine, and how a default becomes a definite Ack.
//
//   the call ─▶ Resolve() ─▶ [forwarded] ─▶ Settle() ─▶ the wait
//               on the caller's node        on the master
//
// Resolve() applies the caller's default_ack. The result may still ask for "what the group offers",
// because only the master knows that. Settle() replaces this part with the master's *offer*, which
// is the Ack of a default write (vigil/ack.h).
//
// Pure.
#ifndef VIGIL_ENGINE_COMMAND_ACKS_H_
#define VIGIL_ENGINE_COMMAND_ACKS_H_

#include <algorithm>
#include <cstdint>

#include "vigil/ack.h"

namespace vigil::internal {

struct AckAccess {
  static constexpr int kNodesInSync = Ack::kNodesInSync;
  static constexpr int kAllOffered = Ack::kAllOffered;
  static constexpr int kOfferedDisks = Ack::kOfferedDisks;
  static constexpr int kDisksIfAny = Ack::kDisksIfAny;
  static constexpr int kResolvedWaits = kNodesInSync | kAllOffered | kOfferedDisks;

  static constexpr Ack Make(Ack::Level durability, int replicas, int waits) {
    Ack ack(durability, waits);
    if (durability != Ack::kMemory) ack.replicas_ = replicas;
    return ack;
  }
  static constexpr Ack::Level Durability(Ack ack) { return ack.durability_; }
  static constexpr int Waits(Ack ack) { return ack.waits_; }
};

// Returns the level of `ack` without its waits for the nodes in sync and for the offer: kMemory to
// kQuorumDurable. Messages and records carry this level, and the other parts beside it.
constexpr Ack::Level DurabilityOf(Ack ack) { return AckAccess::Durability(ack); }
constexpr Ack AckOf(Ack::Level durability, int replicas) {
  return AckAccess::Make(durability, replicas, 0);
}

constexpr Ack WithWait(Ack ack, int wait, bool awaits) {
  const int others = AckAccess::Waits(ack) & ~wait;
  return AckAccess::Make(DurabilityOf(ack), ack.replicas(), awaits ? others | wait : others);
}

// These get and set whether a write also waits until every in-sync replica has applied it
// (replication/core/in_sync_replicas.h). In the available mode, a cache's write does so without a
// quorum, which no public level expresses.
constexpr bool AwaitsInSync(Ack ack) {
  return (AckAccess::Waits(ack) & AckAccess::kNodesInSync) != 0;
}
constexpr Ack WithInSync(Ack ack, bool awaits = true) {
  return WithWait(ack, AckAccess::kNodesInSync, awaits);
}

// These get and set whether a member with a directory counts towards the write's quorum only once it
// has synced the write. Only a master's offer asks for that, and no receipt reports it.
constexpr bool AwaitsDisksIfAny(Ack ack) {
  return (AckAccess::Waits(ack) & AckAccess::kDisksIfAny) != 0;
}
constexpr Ack WithDisksIfAny(Ack ack, bool awaits = true) {
  return WithWait(ack, AckAccess::kDisksIfAny, awaits);
}

constexpr bool AwaitsDisk(Ack ack) {
  return DurabilityOf(ack) == Ack::kDisk || DurabilityOf(ack) == Ack::kQuorumDurable;
}

// Returns true if `ack` asks for a number of replicas in addition to another level.
constexpr bool IsCombined(Ack ack) {
  return ack.replicas() != 0 && DurabilityOf(ack) != Ack::kReplicas &&
         DurabilityOf(ack) != Ack::kMemory;
}

// Returns the weakest Ack that promises all that `a` and `b` do. REQUIRES: neither is kDefault.
constexpr Ack AckForBoth(Ack a, Ack b) {
  if (a == b || b == Ack::kMemory) return a;
  if (a == Ack::kMemory) return b;
  Ack::Level level = DurabilityOf(a);
  const Ack::Level other = DurabilityOf(b) == Ack::kMemory ? level : DurabilityOf(b);
  if (level == Ack::kMemory || level == Ack::kReplicas) {
    level = other;
  } else if (other != Ack::kReplicas && other != level) {
    // The two levels differ, and each is kDisk, kQuorum or kQuorumDurable. Only kQuorumDurable
    // satisfies both.
    level = Ack::kQuorumDurable;
  }
  return AckAccess::Make(level, std::max(a.replicas(), b.replicas()),
                         AckAccess::Waits(a) | AckAccess::Waits(b));
}

// --- Defaults

// The default of an ordinary write: all that the group offers.
inline constexpr Ack kOfferedAck = AckAccess::Make(Ack::kMemory, 0, AckAccess::kAllOffered);
// The default of locks and queues. Without a quorum, a failover could lose a job or grant a lock
// twice, and without the disks a power cut could. They decide on the master, so they need not wait
// for the nodes in sync.
inline constexpr Ack kRecipeAck = AckAccess::Make(Ack::kQuorum, 0, AckAccess::kOfferedDisks);

constexpr bool DependsOnOffer(Ack ack) {
  return (AckAccess::Waits(ack) & (AckAccess::kAllOffered | AckAccess::kOfferedDisks)) != 0;
}
// Returns true if `ack` is the default of an ordinary write, alone or together with a named Ack.
constexpr bool AwaitsAllOffered(Ack ack) {
  return (AckAccess::Waits(ack) & AckAccess::kAllOffered) != 0;
}
// Returns what `ack` waits for in every group.
constexpr Ack WithoutOffer(Ack ack) {
  return AckAccess::Make(
      DurabilityOf(ack), ack.replicas(),
      AckAccess::Waits(ack) & (AckAccess::kNodesInSync | AckAccess::kDisksIfAny));
}

// Returns the Ack that a call waits for. This is `ack`, unless `ack` is kDefault. The result is then
// `of_call`, the default of this kind of call. A `default_ack` that the user has named takes the
// place of the offer in `of_call`.
//
// This is the only place that replaces Ack::kDefault. The entry points of the API call it, so the
// layers behind them never see that value.
constexpr Ack Resolve(Ack ack, Ack default_ack, Ack of_call = kOfferedAck) {
  if (ack != Ack::kDefault) return ack;
  if (!DependsOnOffer(default_ack)) return AckForBoth(default_ack, WithoutOffer(of_call));
  return AckForBoth(WithoutOffer(default_ack), of_call);
}

// Returns the definite Ack that `ack` means in a group whose default writes wait for `offer`.
constexpr Ack Settle(Ack ack, Ack offer) {
  if (AwaitsAllOffered(ack)) return AckForBoth(WithoutOffer(ack), offer);
  if (!DependsOnOffer(ack)) return WithoutOffer(ack);
  if (AwaitsDisksIfAny(offer)) return WithDisksIfAny(WithoutOffer(ack));
  return AckForBoth(WithoutOffer(ack), AwaitsDisk(offer) ? Ack::kDisk : Ack::kMemory);
}

}  // namespace vigil::internal

#endif  // VIGIL_ENGINE_COMMAND_ACKS_H_
