#include "replication/core/handshake.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::replication {
namespace {

// True if the sender has data of another lineage (Redis' replication ID). A node with an empty log
// may switch to another lineage.
bool HoldsOtherData(const Hello& hello, const MemberState& mine) {
  return hello.lineage && hello.position.index > 0 && hello.lineage != mine.lineage;
}

// Returns the reason to refuse the replica, or "" if it may follow.
std::string RefusalOf(const Hello& hello, const HandshakeFacts& facts) {
  const MemberState& mine = facts.state;
  if (std::string why = ProtocolRefusal(hello.protocol); !why.empty()) return why;
  if (hello.group != mine.group) {
    return absl::StrCat("group '", hello.group, "' is not '", mine.group, "'");
  }
  if (hello.id == mine.id) {
    return "a node cannot follow itself (was the data directory copied?)";
  }
  const bool serves = facts.is_master || (facts.relays && hello.chained);
  if (!serves || hello.epoch != facts.epoch) {
    return absl::StrCat("'", mine.name, "' is not master of epoch ", hello.epoch.number,
                        hello.chained ? ", and has no stream from it" : "");
  }
  if (std::string why = TooOld(hello.name, hello.protocol, mine.configurations.newest().protocol);
      !why.empty())
    return why;
  // A relaying replica refuses a sender that may have lost records. The sender may have been a
  // member, and have acknowledged more records than this replica could give back to it.
  if (!facts.is_master && !hello.formed)
    return absl::StrCat("'", hello.name, "' has to follow the master first");
  // Refuse a member that connects from an unexpected address, unless it is allowed to move. It may
  // run on a copy of the member's data directory, and must not acknowledge in the member's name.
  if (const Member* recorded = mine.configurations.newest().Find(hello.id);
      facts.is_master && recorded != nullptr && !hello.address.empty() &&
      hello.address != recorded->address && !facts.may_move) {
    return absl::StrCat("the group knows '", hello.name, "' at ", recorded->address, ", not at ",
                        hello.address, ": open it there, or call MoveMember");
  }
  if (!facts.refusal_when_alone.empty() && mine.configurations.newest().everybody().size() == 1)
    return std::string(facts.refusal_when_alone);
  const auto is_sender = [&](const Member& node) {
    return node.id == hello.id || (node.name == hello.name && node.address == hello.address);
  };
  const bool is_joining = std::ranges::none_of(mine.configurations.newest().everybody(), is_sender);
  if (facts.refuses_joining_nodes && is_joining) {
    return absl::StrCat("'", mine.name,
                        "' takes no new nodes until the other member is back. If that is gone for "
                        "good, call Recover");
  }
  if (HoldsOtherData(hello, mine)) {
    return absl::StrCat("'", hello.name, "' holds data of another lineage (",
                        ToString(hello.lineage), ", here ", ToString(mine.lineage),
                        "), which are never dropped for others: to have it join this group, give "
                        "it an empty data_dir");
  }
  // A node that has this group's data gets extra room. Otherwise a waiting node could take its place
  // after a failover or a broken stream.
  const bool returns = hello.lineage && hello.lineage == mine.lineage;
  const size_t nodes_max = facts.nodes_max + (returns ? facts.nodes_max / 8 : 0);
  if (facts.is_master && is_joining && facts.other_followers + 1 >= nodes_max) {
    return absl::StrCat("the group is full: it has ", facts.nodes_max, " nodes, which is the limit",
                        facts.nodes_max < kNodesMax
                            ? ". To allow more, raise the limit on open files (ulimit -n)"
                            : "");
  }
  return {};
}

}  // namespace

bool IsOfThisGroup(const Hello& hello, const MemberState& mine) {
  return hello.group == mine.group && !HoldsOtherData(hello, mine);
}

std::variant<Welcome, Refused> DecideHandshake(const Hello& hello, const HandshakeFacts& facts) {
  const MemberState& mine = facts.state;
  if (std::string why = RefusalOf(hello, facts); !why.empty()) {
    return Refused{.promise = IsOfThisGroup(hello, mine) ? mine.promise : Epoch{},
                   .why = std::move(why)};
  }
  // Detect an outdated copy of the data directory. A member that crashed may also have lost
  // acknowledged records, but it reports that with `formed` set to false.
  if (hello.formed && hello.position.index < facts.acknowledged) {
    return Refused{.promise = mine.promise,
                   .why = absl::StrCat("'", hello.name, "' ends at ", hello.position.index,
                                       " and had acknowledged ", facts.acknowledged,
                                       ": an old copy of its data_dir was put back"),
                   .old_copy = true};
  }
  const uint64_t common =
      CommonIndex(hello.history, hello.position.index, mine.history, facts.last_index);
  // A relaying replica normally refuses a sender that has records which the relay lacks, and leaves
  // it to the master to undo them. It offers a full sync instead if the sender has ruled out such a
  // rewind, for example because it cannot reach the master. The two logs must really conflict, that
  // is, the relay must also have records after the common prefix.
  const bool must_resync = hello.no_rewind && common < facts.last_index;
  if (!facts.is_master && common < hello.position.index && !must_resync) {
    return Refused{.promise = mine.promise,
                   .why = absl::StrCat("'", mine.name, "' has the log only up to ", common)};
  }
  const bool held = facts.log_holds_from <= common + 1 && !hello.damaged;
  const bool replays_much = hello.position.index == 0 && facts.last_index > kReplayedMax;
  const bool continues = held && common == hello.position.index && !replays_much;
  // A full sync resumes only with the same master in the same epoch, because the snapshot must
  // continue over the same data set.
  const bool resumed = facts.is_master && !continues && hello.staged.has_value() &&
                       hello.staged->epoch == facts.epoch &&
                       hello.staged->last <= facts.last_index && facts.log_follows_staged;
  // If the logs have nothing in common, a rewind would keep nothing, so use a full sync.
  const bool rewind = held && !continues && !resumed && common > 0 && !hello.no_rewind;
  const bool full = !continues && !rewind;
  return Welcome{.epoch = facts.epoch,
                 .lineage = mine.lineage,
                 .history = mine.history,
                 .configurations = mine.configurations,
                 .full = full,
                 .resumed = resumed,
                 .rewind = rewind,
                 .from = resumed ? hello.staged->last : common,
                 .target = facts.last_index,
                 .nonce = hello.nonce};
}

}  // namespace vigil::replication
