// PeerSurvey: one round of probes to the addresses that CacheNodeOptions::peers lists, and what
// follows from the answers.
//
// A probe is a sentinel's ping, so only an authenticated CacheNode of the same group can answer.
// An address that gives no answer is *silent*: a node may live there. The exception is a loopback
// address that refuses connections, which does not count at all.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_NODE_PEER_SURVEY_H_
#define VIGIL_INTERNAL_CACHE_NODE_PEER_SURVEY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/position.h"
#include "sentinel/protocol/transport.h"
#include "vigil/internal/cache_node/group_lease.h"
#include "vigil/internal/cache_node/peer_note.h"

namespace vigil {

// How to resolve CacheNodeOptions::peers.
struct PeerQuery {
  bool keeps_last_answers = false;  // If true, a name that fails stands for its last answer.
  std::set<std::string> more = {};  // These addresses count as listed, too.
};

// The result of resolving CacheNodeOptions::peers.
struct PeerListing {
  size_t own = 0;                     // How many of the addresses are this node's own.
  std::set<std::string> others = {};  // The other addresses.
  // The error of each name that has not resolved. Such a name counts as one silent address.
  std::vector<std::string> failures = {};
  bool is_resolving = false;  // True if one of these names still awaits its first answer.
  // The addresses that the name server lists at present, apart from loopback addresses.
  std::set<std::string> answer = {};
  bool answer_has_own = false;
  // True if no name resolves at present, so that the list repeats the last answers.
  bool is_outdated = false;
};

// A node's copy of the lease that its group holds in the registry (registration.h).
struct RegistryLease {
  Lineage lineage = {};  // Zero on a founder, until its first renewal.
  MonoTime end = {};
  uint64_t sequence =
      0;  // RegistryValue::sequence of the group's last write, or 0 if none is known.
};

class PeerSurvey {
 public:
  // An address that has not answered within this time is silent in this survey.
  static constexpr absl::Duration kDuration = absl::Seconds(1);
  // A probe outlasts its survey, so that a busy peer can still complete the connection and the login
  // for the next survey. Repeating that work after each second would keep a large fleet overloaded.
  static constexpr absl::Duration kProbeTimeout = absl::Seconds(5);

  static sentinel::Question Probe(const std::string& group);

  // `id` is this node's id as a candidate.
  PeerSurvey(uint64_t id, PeerListing listing, MonoTime now);

  void OnProbed(const std::string& address, const sentinel::AskResult& result);
  bool HasEnded(MonoTime now) const { return awaited_.empty() || now >= began_ + kDuration; }

  // Returns the addresses that the peers' name servers list.
  std::set<std::string> Hearsay() const;
  // Returns the lowest lineage that has a quorum, or zero.
  Lineage LowestLineage() const;
  // Returns true if this node is listed, and the nodes that answer are enough to elect it.
  bool ReachesMajority() const;
  // Returns true if the nodes that vote for no higher id are too few to elect this node. If that
  // lasts, the other nodes do not see this one.
  bool IsPassedOver() const;
  // Returns the id that this node should vote for: the lowest one among the candidates that answer,
  // and this node if it `is_candidate`. Returns zero if there is none, or if any node has a group.
  uint64_t Candidate(bool is_candidate) const;
  // Maps the listed address of each node of `lineage` to the address that the node advertises.
  std::map<std::string, std::string> NodesOf(Lineage lineage) const;
  // Returns a value for Options::join.
  std::vector<std::string> SeedsOf(Lineage lineage) const;

  // --- Rule 2
  // Returns true if this node is listed, and the nodes without a group are a majority.
  bool FindsMajorityWithoutGroup() const;
  bool AllAnswer() const { return CountSilent() == 0; }
  bool HasRefusal() const { return refusing_ > 0; }
  // Returns true if a peer reports a refusal. A cut may drop on one link, and refuse on another.
  bool HasRefusedPeer() const;
  // Returns the silent addresses that have accepted the connection, and then closed it.
  const std::set<std::string>& closing() const { return closing_; }
  // Returns why this node must not found a group, or an empty string if it may. `wait` is the time
  // for which it still needs every address. The result assumes that this node votes for Candidate().
  std::string ObstacleToFounding(absl::Duration wait) const;
  // Names some of the silent addresses, with the reasons. REQUIRES: !AllAnswer().
  std::string DescribeSilent() const;

  // --- Rule 3
  // Returns the longest lease that a node of `lineage` reports.
  GroupLease LeaseOf(Lineage lineage) const;
  // Returns the lease that the master of `lineage` gains by this survey. `followers` is the number
  // of listed addresses that the master has not asked, because their nodes follow it. `closed` of
  // the closing() addresses count as refusing.
  GroupLease Renewal(Lineage lineage, size_t followers, size_t closed) const;
  // Returns true if the list is outdated and has a silent address. The replicas at such addresses may
  // have been replaced by any number of others, of which this node cannot learn.
  bool MayMissReplacements() const { return is_outdated_ && !AllAnswer(); }

  // --- With a registry
  // Returns the longest lease in the registry that a node of `lineage` reports.
  RegistryLease RegistryLeaseOf(Lineage lineage) const;
  // Returns true if the node at `address` has answered that it has no registry.
  bool LacksRegistry(const std::string& address) const;

 private:
  struct Answer {
    PeerNote note;
    std::string advertised;
  };

  // A node counts once, so that one with many addresses cannot found a group while it is cut off.
  struct Tally {
    size_t in_favor;  // Including this node.
    size_t against;
  };

  Tally Count(absl::FunctionRef<bool(uint64_t vote)> is_in_favor) const;
  size_t CountSilent() const;

  uint64_t id_;
  size_t own_;
  MonoTime began_;
  bool has_unresolved_;
  bool is_outdated_;
  std::set<std::string> awaited_;
  size_t refusing_ = 0;  // How many of the silent addresses refuse connections.
  std::set<std::string> closing_;
  std::vector<std::string> failures_;      // One for each silent address that is not awaited.
  std::map<std::string, Answer> answers_;  // Keyed by the listed address.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_PEER_SURVEY_H_
