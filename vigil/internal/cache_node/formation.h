// Formation: decides when the inner node of a CacheNode is replaced, and which group the new node
// joins. README.md lists the five rules, which comments cite by number.
//
//   kLocal     The inner node has no group, and only answers probes.
//   kJoining   The inner node joins or founds a group. No quorum has confirmed its data yet.
//   kClearing  The inner node is in another lineage than the last one that the caches have used. It
//              waits for its clear of all caches, which it has already sent in kJoining.
//   kMember    The caches read the inner node's data. In all other states their reads are local.
//
//   From       Event                                                         To         Rule
//   kLocal     A survey finds a group with a quorum.                         kJoining   1
//   kLocal     The node has a majority of the votes in two surveys in a row, kJoining   2
//              and every address answers or the FoundingWait is over.
//   kJoining   The node is confirmed, in its first or its last lineage.      kMember
//   kJoining   The node is confirmed in another lineage, and has its clear.  kMember    4
//   kJoining   The node is confirmed in another lineage, but owes the clear. kClearing  4
//   kClearing  The group has acknowledged the clear, and this node has it.   kMember    4
//   not kLocal The node has had no quorum for kOutageMax.                    kLocal     3
//   not kLocal The group's lease has ended (group_lease.h).                  kLocal     3
//   kMember    Several nodes keep failing to copy from this only voter.      kLocal     3
//   kLocal     The node could not be opened, and kOutageMax has passed.      kLocal     3
//   not kLocal A survey finds a lower lineage with a quorum.                 kJoining   4
//
// With a registry, Registration decides when the node joins or founds a group, in the place of the
// surveys. It can also make the node start over.
//
// Each transition to kLocal or kJoining replaces the inner node. Invalidations go through the inner
// node in every state but kLocal.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_NODE_FORMATION_H_
#define VIGIL_INTERNAL_CACHE_NODE_FORMATION_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/logger.h"
#include "replication/status_snapshot.h"
#include "vigil/internal/cache_node/group_lease.h"
#include "vigil/internal/cache_node/peer_survey.h"
#include "vigil/internal/cache_node/registration.h"
#include "vigil/internal/cache_node/unlisted_peers.h"

namespace vigil {

// What Formation needs to know about the inner node.
struct InnerNodeFacts {
  // `reaches_quorum` is the verdict of the node's sentinel.
  static InnerNodeFacts Of(const replication::ReplicatorStatus& status, MonoTime confirmed_at,
                           bool reaches_quorum);

  bool is_open = false;  // False if the node could not be opened.
  Lineage lineage = {};
  Epoch epoch = {};
  bool is_master = false;
  bool is_voter = false;
  // True if the node is a master with a quorum, or has a stream from one, even for a full sync.
  bool follows_quorum = false;
  bool is_catching_up =
      false;  // True if the node has a stream, and lacks some of the master's data.
  MonoTime confirmed_at = {};           // Replicator::confirmed_at(), or {} if the node has failed.
  std::set<std::string> replicas = {};  // The addresses of the nodes that follow this node.
  size_t starved_replicas = 0;          // How many of those nodes report ReplicaAck::starved.
  bool has_heir = false;                // True if one of those nodes has copied the data.
  std::string refusal = {};             // Why the master refuses this node, or empty.
  std::string master_address = {};      // Empty if unknown.
  std::string address = {};             // The node's own.
  std::map<std::string, std::string> voter_names = {};  // Those of `voters`, by address.
  std::set<std::string> voters = {};                    // The addresses of the other voters.
  uint64_t last_index = 0;
};

class Formation {
 public:
  static constexpr absl::Duration kTick = absl::Milliseconds(100);
  static constexpr absl::Duration kOutageMax = absl::Seconds(10);
  // A candidate acts on a survey within this time, or not at all. So a node that withdraws its vote
  // waits this long, and would then see a group that was founded with that vote. A node that starts
  // waits, too, because a candidate may have counted the votes without it.
  static constexpr absl::Duration kVoteValidity = absl::Milliseconds(1500);
  // A probe of a new address costs a connection and a login. So a large fleet takes samples, which
  // add up to this many probes. Up to 17 nodes always ask each other.
  static constexpr size_t kFleetProbesMax = 256;

  // Pings `address`, and calls OnProbed().
  struct SendProbe {
    uint64_t request;
    std::string address;
  };
  // Detaches the caches, ends the inner node as a crash would, and opens a node with a new name.
  // The new node founds a group, or joins through `seeds`, or else does neither.
  // If it has a group, the writes of the caches use it at once.
  struct ReplaceNode {
    bool has_group() const { return founds || !seeds.empty(); }

    bool founds = false;
    std::vector<std::string> seeds = {};
    MonoTime lease_end = {};  // As in ExtendLease, for the new node.
    Lineage lineage = {};     // The lineage of the group behind `seeds`.
    MonoTime registry_lease_end = MonoTime::InfiniteFuture();  // As in SetRegistryLease.
    LockTerms lock_terms = {};                                 // A founder knows them at once.
  };
  // Lets the caches use the inner node until `end`. They must read the clock themselves, because a
  // process that wakes from a pause may take a request before its next Tick().
  struct ExtendLease {
    MonoTime end;
  };
  // Like ExtendLease, but after `end` the caches keep the node's data, and count them as unconfirmed.
  struct SetRegistryLease {
    MonoTime end;
  };
  // Asks the inner node to hand its role over to the voter `successor`.
  struct HandOver {
    std::string successor;
  };
  // Sends ClearAllCommand() through the inner node, and calls OnCleared().
  struct ClearCaches {
    uint64_t request;
  };
  // Lets the reads of the caches use the inner node.
  struct AttachCaches {
    bool is_new_group = false;  // True if the caches have last used another group.
  };
  struct Log {
    LogSeverity severity;
    std::string text;
  };
  // LockTerms go to the inner node's Writer.
  using Action = std::variant<SendProbe, ReplaceNode, ExtendLease, ClearCaches, AttachCaches, Log,
                              RegistryCall, SetRegistryLease, HandOver, LockTerms>;
  using ListPeers = absl::FunctionRef<PeerListing(const PeerQuery&)>;

  // Begins in kLocal. `id` must be random.
  Formation(uint64_t id, MonoTime now, size_t fleet_probes_max = kFleetProbesMax,
            const std::optional<Registration::Options>& registry = std::nullopt);

  // Call this every tick_period(), and execute the actions in order. `list` is called when a survey begins.
  std::vector<Action> Tick(const InnerNodeFacts& node, ListPeers list, MonoTime now);
  // A node that is ready only watches deadlines that are seconds away.
  absl::Duration tick_period() const { return ready() && !is_closing_ ? 2 * kTick : kTick; }
  void OnProbed(uint64_t request, const std::string& address, const sentinel::AskResult& result);
  // See Registration::OnAnswered(). REQUIRES: the node has a registry.
  void OnRegistryAnswered(uint64_t request, const absl::StatusOr<RegistryCall::Answer>& answer,
                          MonoTime now) {
    registration_->OnAnswered(request, answer, now);
  }
  // `acknowledged_in` is the epoch of the clear's receipt, or nullopt if the clear has failed.
  void OnCleared(uint64_t request, std::optional<Epoch> acknowledged_in, MonoTime now);

  // Begins rule 5. From now on, the node neither joins a group nor invites others into its own.
  void Close() { is_closing_ = true; }
  // Returns true if a closing node should run a little longer before its inner node leaves: either
  // the node owes_clear(), or it is the only voter and its replicas are still copying.
  bool DelaysClose(const InnerNodeFacts& node) const;
  // Returns the group that ends with the closed inner node `node`, or {} if the group goes on.
  ValueOwner GroupEndingWith(const InnerNodeFacts& node) const;
  // Returns true if the group that this node joins may lack invalidations of its former group.
  bool owes_clear() const;

  // Returns true if a write that finds no inner node with a group should wait for one: until the
  // first survey has ended, and while one such node replaces another.
  bool ExpectsGroup() const;

  // Returns this node's answer to a probe. After a pause, a probe may arrive before the next Tick().
  PeerNote note(MonoTime now) const;
  // Returns why the caches are local, or an empty string in kMember.
  std::string WhyLocal() const;
  // Returns why the node has no lease in its registry, or an empty string if it has or needs none.
  std::string WhyUntrusted() const;
  // Returns true if the caches use a group that has a quorum, and its leases.
  bool ready() const { return state_ == State::kMember && HasQuorum() && WhyUntrusted().empty(); }
  // Returns the id that this node has as a candidate.
  uint64_t id() const { return id_; }
  const FormationCounters& counters() const { return counters_; }

 private:
  enum class State { kLocal, kJoining, kClearing, kMember };

  void Follow(const InnerNodeFacts& node, MonoTime now);
  void Arrive(const InnerNodeFacts& node);
  void FollowRegistry(const InnerNodeFacts& node, MonoTime now);
  void Survey(const InnerNodeFacts& node, ListPeers list, MonoTime now);
  void BeginSurvey(const InnerNodeFacts& node, PeerListing listing, MonoTime now);
  void ForgetDoubtfulPeers(const InnerNodeFacts& node, const PeerListing& listing, MonoTime now);
  bool KeepSample(std::set<std::string>& addresses);
  absl::Duration SurveyPeriod() const;
  void Conclude(const PeerSurvey& survey, MonoTime now);
  void RenewLease(const PeerSurvey& survey, MonoTime now);
  void Join(const PeerSurvey& survey, Lineage lineage, Log log);
  void Elect(const PeerSurvey& survey, MonoTime now);
  size_t CountClosed(const PeerSurvey& survey, MonoTime now);
  void JudgeOwnChances(const PeerSurvey& survey, bool must_wait, MonoTime now);
  void Vote(uint64_t candidate, MonoTime now);
  void NoteStarvedReplicas(const InnerNodeFacts& node, absl::Duration elapsed);
  void StartOver(const std::string& reason);
  void Replace(ReplaceNode next, Lineage lineage, GroupLease lease, Log log,
               const RegistryLease& registry_lease = {});
  void WarnIfLocal(MonoTime now);
  bool HasQuorum() const;
  bool HasLostQuorum() const;
  bool HasLostLease(MonoTime now) const;
  bool IsCandidate() const;

  const uint64_t id_;
  const size_t fleet_probes_max_;
  const bool has_peers_;
  std::optional<Registration> registration_;
  State state_ = State::kLocal;
  bool is_closing_ = false;
  bool has_surveyed_ = false;  // True once a survey has asked all that `peers` stands for.
  Lineage last_lineage_;       // The lineage of the last kMember, or zero.
  // The last acknowledged clear since the last kMember. It outlives the inner node, so that a node
  // which keeps failing to join does not keep emptying the group.
  struct Clear {
    Lineage lineage;
    Epoch epoch;
    MonoTime acknowledged_at;
  };
  std::optional<Clear> clear_;
  // The state that ends with the inner node.
  struct Inner {
    Lineage lineage;  // In kJoining, this may be the lineage that the node expects.
    GroupLease lease;
    MonoTime registry_lease_end;  // As the caches know it.
    LockTerms lock_terms;         // As the inner node knows them.
    Epoch epoch;
    MonoTime confirmed_at;
    absl::Duration outage;
    absl::Duration unconfirmed;  // How long a caught-up node without a vote has been unconfirmed.
    bool is_missing = false;     // True if the node could not be opened.
    std::string refusal;         // InnerNodeFacts::refusal
    uint64_t clear_request = 0;  // The clear that is in flight, or 0.
    // Maps each listed address that has answered for this group in `epoch` to the address that the
    // node there advertises.
    std::map<std::string, std::string> known_peers;
    std::optional<PeerSurvey> survey;
    uint64_t survey_request = 0;
    bool is_resolving = false;  // PeerListing::is_resolving of the last survey.
    size_t listed = 0;          // How many other addresses were listed for the last survey.
    size_t sample = 0;          // How many addresses that survey has asked.
    bool is_complete = false;   // False if that survey has left out an address.
    bool backs_off = false;     // True if an answer has missed its survey, which shows an overload.
    std::optional<MonoTime> surveyed_at;  // The beginning of the last survey.
    // Set if the node was master when that survey began: the followers that it has not asked.
    std::optional<size_t> followers;
    std::string silence;  // PeerSurvey::DescribeSilent() of the master's last survey, or empty.
    std::optional<LeaseProbation> probation;  // Set while the node is master.
    bool has_warned_of_name = false;          // True until the name resolves again.
    FoundingWait wait;
    std::map<std::string, MonoTime> closing_since;  // For each of PeerSurvey::closing().
    bool is_refused = false;                        // PeerNote::is_refused
    bool is_founder = false;
    absl::Duration starvation;      // See NoteStarvedReplicas().
    bool could_be_elected = true;   // True unless the recent surveys have shown otherwise.
    bool reached_majority = false;  // PeerSurvey::ReachesMajority() of the last complete survey.
    std::optional<MonoTime> hindered_since;  // Since when the node is passed over or must wait.
    uint64_t vote = 0;
    bool was_elected = false;  // True if the last survey allowed a founding.
    std::string obstacle;      // Why the last survey allowed no founding.
  } inner_;
  UnlistedPeers unlisted_;
  std::vector<std::string> passed_on_;  // PeerNote::listed
  uint64_t last_request_ = 0;
  MonoTime ticked_at_;
  MonoTime votes_from_;  // Only a survey that begins at this time or later can lead to a new vote.
  MonoTime candidate_from_ = {};  // After a pause or a failed founding, the others get their turn.
  MonoTime warn_at_;
  FormationCounters counters_;
  std::vector<Action> actions_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_FORMATION_H_
