// PeerSurvey: one round of probes to the addresses that CacheNodeOptions::peers lists, and what
// follows from the answers.
//
// A probe is a sentinel's ping, so only an authenticated CacheNode of the same group can answer.
// An address is *vacant* if it has refused connections for kVacantAfter, or if it is a loopback
// address that refuses. Any other address that gives no answer is *silent*: a node may live there.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_NODE_PEER_SURVEY_H_
#define VIGIL_INTERNAL_CACHE_NODE_PEER_SURVEY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/position.h"
#include "sentinel/protocol/transport.h"

namespace vigil {

// What a CacheNode says about itself in Pong::note.
struct PeerNote {
  // The text is "cache-node" and the four fields in decimal. A later version may append words.
  std::string Encode() const;
  static std::optional<PeerNote> Decode(const std::string& text);
  friend bool operator==(const PeerNote&, const PeerNote&) = default;

  // A node without a group sets these bits in its id while it is not a candidate. That puts it
  // behind all candidates, even for release 0.6, which votes for the lowest id of any node.
  static constexpr uint64_t kNoCandidate = 0xffff'ffff'0000'0000;

  uint64_t id = 0;  // Random. Apart from kNoCandidate, it lasts as long as the CacheNode.
  bool has_group = false;
  Lineage lineage = {};  // Zero unless the group has a quorum and can be joined through this node.
  // The id of the node that may found a group with this node's support, or zero.
  uint64_t vote = 0;
};

// The result of resolving CacheNodeOptions::peers.
struct PeerListing {
  size_t own = 0;                     // How many of the addresses are this node's own.
  std::set<std::string> others = {};  // The other addresses.
  // The error of each name that has not resolved. Such a name counts as one silent address.
  std::vector<std::string> failures = {};
  bool is_resolving = false;  // True if one of these names still awaits its first answer.
};

class PeerSurvey {
 public:
  // Maps each address that refuses connections to the time for which it has done so.
  using Refusals = std::map<std::string, absl::Duration>;

  static constexpr absl::Duration kProbeTimeout = absl::Seconds(1);
  // Behind a service mesh, all connections of a living node are refused while its proxy does not
  // run. This is Kubernetes' default for the time that a pod may take to end.
  static constexpr absl::Duration kVacantAfter = absl::Seconds(30);

  static sentinel::Question Probe(const std::string& group);

  // `id` is this node's id as a candidate. `earlier` is what the previous surveys have found.
  PeerSurvey(uint64_t id, PeerListing listing, Refusals earlier, MonoTime now);

  void OnProbed(const std::string& address, const sentinel::AskResult& result);
  bool HasEnded(MonoTime now) const { return awaited_.empty() || now >= deadline_; }

  // Returns the addresses that have refused this survey's probe, with their times in `so_far`.
  Refusals ContinuedRefusals(const Refusals& so_far) const;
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
  // Returns why this node must not found a group (rule 2), or an empty string if it may. The result
  // assumes that this node votes for Candidate().
  std::string ObstacleToFounding() const;
  // Returns one silent address, with the reason, or an empty string if no address is silent.
  std::string SilentExample() const;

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
  MonoTime deadline_;
  bool has_unresolved_;
  Refusals earlier_;
  std::set<std::string> awaited_;
  std::set<std::string> refusing_;
  std::vector<std::string> failures_;      // One for each silent address that is not awaited.
  std::map<std::string, Answer> answers_;  // Keyed by the listed address.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_PEER_SURVEY_H_
