// Who takes part in a promotion when the recorded members cannot make one, and what
// it may lose: pure functions of the members' answers.
//
// A member is *wiped* if another identity answers under its name and address: it
// has a new disk, or has restarted without a directory. Two processes cannot share
// an address, so the old identity is gone, and to wait for it saves nothing.
//
//   consent    who must answer
//   none       all N. Wiped ones count beside F members that kept their
//              identities: only those can tell that the members have not changed.
//              Or they vouch for the members themselves, by having been opened
//              with that very list. But not if a majority has lost its
//              directories: that may be a wrong mount, and the data may exist
//   witnesses  one of two members, if it has lost nothing: it has every quorum write
//   option     all N; or a majority, if no kQuorumDurable write can be lost while
//              a majority has its directories (Kafka's unclean leader election)
//   operator   anybody. The others are members no more (a forced recovery)
//   takeover, provisional: one node alone (witness/takeover.h)
//
// All that answer take part: each must vote and promise, and the one with the
// greatest position is promoted. protocol.md says why that is safe.
#ifndef VIGIL_SENTINEL_FAILOVER_UNCLEAN_PLAN_H_
#define VIGIL_SENTINEL_FAILOVER_UNCLEAN_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/concurrency/clock.h"
#include "replication/protocol/member_messages.h"

namespace vigil::sentinel {

enum class Consent { kNone, kWitnesses, kOption, kOperator, kTakeover, kProvisional };

struct UncleanPlan {
  Consent consent = Consent::kNone;
  replication::Configuration recorded;
  // One list, with the identities that they have now.
  replication::Configuration participants;
  // The greatest of the participants.
  Position position;
  Epoch promise;
  // See PromoteRequest::leap. Absent members may have been in epochs that the
  // participants know nothing of. With a greater position, one of them would win the next
  // election when it returns, and undo all that is written from now on. So the epoch leaps.
  bool leap = false;

  bool is_solo() const { return consent == Consent::kTakeover || consent == Consent::kProvisional; }
  // The new epoch must have a greater number.
  uint64_t EpochFloor(WallTime now) const;
  // What the master of `epoch` records; nullopt: the members stay as they are.
  std::optional<replication::Configuration> Next(const Epoch& epoch) const;
  // Whether the answers to the fence still allow to promote `chosen`.
  bool Allows(const replication::MemberView& chosen,
              const std::vector<replication::MemberView>& promised) const;
  // The participants that `master` must finish copying its data to, before a new
  // master could commit. Empty: enough have them, or waiting would not help.
  std::vector<std::string> StillCopying(const replication::MemberView& master,
                                        const std::vector<replication::MemberView>& views) const;
  // "all members answer: a b c"
  std::string ToString() const;
};

// nullopt: those that answer are not enough. REQUIRES: `recorded` is recorded.
std::optional<UncleanPlan> PlanUnclean(const replication::Configuration& recorded,
                                       const std::vector<replication::MemberView>& views,
                                       Consent consent);

// The names of the voters that do not answer, or cannot take part.
std::vector<std::string> AbsentMembers(const replication::Configuration& recorded,
                                       const std::vector<replication::MemberView>& views);

// Which acknowledged writes a master at `position`, the greatest of `views`, may
// lack, and why. Empty: none that a quorum held.
std::string DescribeLoss(const replication::Configuration& recorded,
                         const std::vector<replication::MemberView>& views,
                         const Position& position);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_UNCLEAN_PLAN_H_
