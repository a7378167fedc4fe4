// Plans a promotion for which the recorded members have no quorum: who takes part, and what may be
// lost. These are pure functions of the members' answers.
//
// A member is *wiped* if another identity answers under its name and address: it has a new disk, or
// has restarted without a directory. Two processes cannot share an address, so the old identity is
// gone, and to wait for it saves nothing.
//
// The *consent* says who has authorised the promotion: nobody, the witnesses, the option
// unclean_election_after, or the operator. Let N be the number of members, and F the size of a
// fence quorum, which overlaps every commit quorum. Each consent needs answers from these members:
//
//   none       All N. In addition, F members must have kept their identities, because only
//              they can confirm that the membership has not changed. Alternatively, the wiped
//              members were opened with exactly the recorded list. Neither suffices if a
//              majority has lost its directories: a mount may be wrong, and the data may exist.
//   witnesses  One of two members, if it has lost nothing. It has every committed write.
//   option     All N. Or a majority, if no kQuorumDurable write can be lost or no majority
//              has its directories (Kafka's unclean leader election).
//   operator   Any member with data. The absent members are removed (a forced recovery).
//
// With the two remaining consents, takeover and provisional, one node promotes itself and needs no
// answers (witness/takeover.h).
//
// All members that answer take part. Each is fenced, that is, promises to reject masters of older
// epochs. The member with the newest log is then promoted. protocol.md says why that is safe.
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
  // The members that take part, with their present identities. Never a joint configuration.
  replication::Configuration participants;
  // The greatest position and the highest promised epoch among the participants.
  Position position;
  Epoch promise;
  // True if the epoch number must jump far ahead (PromoteRequest::leap). Absent members may have
  // been in epochs that the participants know nothing of. With a greater position, such a member
  // would win the next election when it returns, and undo all writes from now on.
  bool leap = false;

  bool is_solo() const { return consent == Consent::kTakeover || consent == Consent::kProvisional; }
  // Returns the number that the new epoch must exceed.
  uint64_t EpochFloor(WallTime now) const;
  // Returns the configuration that the master of `epoch` records, or nullopt if it is unchanged.
  std::optional<replication::Configuration> Next(const Epoch& epoch) const;
  // Returns true if `chosen` may still be promoted, given the answers to the fence.
  bool Allows(const replication::MemberView& chosen,
              const std::vector<replication::MemberView>& promised) const;
  // Returns the participants that must finish copying the data of `master` before a new master
  // could commit. Empty if enough participants have the data, or if waiting would not help.
  std::vector<std::string> StillCopying(const replication::MemberView& master,
                                        const std::vector<replication::MemberView>& views) const;
  // Returns a summary such as "all members answer: a b c".
  std::string ToString() const;
};

// Returns nullopt if too few members answer for `consent`. REQUIRES: recorded.version > 0.
std::optional<UncleanPlan> PlanUnclean(const replication::Configuration& recorded,
                                       const std::vector<replication::MemberView>& views,
                                       Consent consent);

// The names of the voters that do not answer, or cannot take part.
std::vector<std::string> AbsentMembers(const replication::Configuration& recorded,
                                       const std::vector<replication::MemberView>& views);

// Describes which acknowledged writes a master at `position`, the greatest in `views`, may lack,
// and why. Returns an empty string if no committed write can be missing.
std::string DescribeLoss(const replication::Configuration& recorded,
                         const std::vector<replication::MemberView>& views,
                         const Position& position);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_UNCLEAN_PLAN_H_
