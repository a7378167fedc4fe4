// Registration: decides, by one value in a Registry, which group a CacheNode joins, when it founds
// one, and how long its group may act. Formation carries these decisions out.
//
//   1. Renew.    A master that its quorum has just confirmed swaps the value for a new one, five times
//                in a lease. The lease counts from before that call, and the replicas copy it. A master
//                that has failed for half a lease hands over to another voter, in case only its own connection is broken.
//   2. Trust.    Without a lease a node says no OK, but keeps its entries and its vote. It starts over
//                only if it finds that the value is no longer its group's, or that rule 4 lets it found a new group.
//   3. Join.     A node without a group reads the value, asks the named addresses, and reads the value
//                again. It joins unless the group has written a later value. So a node on a copy of the
//                database stays out.
//   4. Found.    A node swaps in a claim if there is no value, if the value is released, or if the value
//                has stayed the same for its lease and a margin. A failed call begins that wait anew, so
//                that a warm group renews first after an outage.
//   5. Release.  The last voter of a group releases the value after it has closed (registry_value.h).
//
// Two groups never both have a lease. The writer counts from before its swap, and a founder from after
// its first read of that value, which the founder's own swap then proves to be the last one:
//
//   master    begins a swap ├────────── the lease ──────────┤
//   registry                    stores the value
//   founder                         has read it ├────────── the lease ──────────┼ margin ┤ swaps
//
// Each uses its own monotonic clock, and the margin allows their rates to differ by an eighth.
//
// Two groups never both have a holder of a lock. A lock is granted and renewed only within the lease,
// and the value records the longest ttl that the group allows. A founder grants no lock for that
// long, which is its *embargo*. The value also has the group's last fencing token, and a founder
// begins further above it than a group can write in one lease.
//
// A fleet that moves from `peers` to a registry has a group before it has a value. Such a group
// *adopts* the registry under the conditions of rule 4. While its master has no registry, the
// replicas that have one renew for themselves.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_NODE_REGISTRATION_H_
#define VIGIL_INTERNAL_CACHE_NODE_REGISTRATION_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "engine/base/random.h"
#include "vigil/internal/cache_node/peer_survey.h"
#include "vigil/internal/cache_node/registry_value.h"
#include "vigil/internal/write/cache_node_writes.h"

namespace vigil {

// One call of a Registry. Each but kDisconnect is answered with Registration::OnAnswered().
struct RegistryCall {
  static constexpr absl::Duration kTimeout = absl::Seconds(3);
  enum class Kind { kRead, kSwap, kDisconnect };
  struct Answer {
    std::optional<std::string> text = {};  // The result of a kRead.
    bool has_swapped = false;
  };

  Kind kind = Kind::kRead;
  uint64_t request = 0;
  std::optional<std::string> expected = {};
  std::string desired = {};
};

class Registration {
 public:
  struct Options {
    absl::Duration lease;
    // If true, the node founds no group by rule 4, and its group may adopt the registry.
    bool has_peers = false;
  };
  // What Formation knows about the inner node.
  struct Facts {
    bool has_group = false;
    Lineage lineage = {};  // While the node joins, the lineage that it expects.
    bool is_master = false;
    MonoTime confirmed_at = {};
    std::string address = {};
    std::string master_address = {};
    std::map<std::string, std::string> voters = {};  // The names of the other voters, by address.
    MonoTime candidate_from = {};  // A node that has failed as a founder lets the others go first.
    uint64_t last_index = 0;
  };
  // What the caller must do. A step has at most one of `join`, `found` and `start_over`, each of which replaces
  // the inner node.
  struct Step {
    std::optional<RegistryCall> call = {};
    std::set<std::string> probes = {};  // Ping these, and call OnProbed() with `probe_request`.
    uint64_t probe_request = 0;
    std::string successor = {};  // If not empty, hand over to the voter of this name.
    std::string warning = {};
    std::optional<PeerSurvey> join = {};  // Join PeerSurvey::LowestLineage().
    std::optional<RegistryLease> found = {};
    std::string start_over = {};  // The reason.
    LockTerms lock_terms = {};    // Those of the group that `found` begins.
  };

  // `id` is PeerNote::id, and must be random.
  Registration(const Options& options, uint64_t id, MonoTime now);

  Step Tick(const Facts& node, MonoTime now);
  // `now` must not be earlier than the end of the call.
  void OnAnswered(uint64_t request, const absl::StatusOr<RegistryCall::Answer>& answer,
                  MonoTime now);
  // Returns false if the probe was not one of this object.
  bool OnProbed(uint64_t request, const std::string& address, const sentinel::AskResult& result);
  // Call this whenever the inner node is replaced. `lease` is that of the group that the new node has.
  void OnReplaced(bool has_group, const RegistryLease& lease);

  const RegistryLease& lease() const { return member_.lease; }
  const LockTerms& lock_terms() const { return member_.lock_terms; }
  uint64_t claim() const { return member_.claim; }
  // Returns true while a new node may be about to have a group.
  bool IsStarting(MonoTime now) const;
  // These return the reasons, for an operator.
  std::string WhyWithoutGroup(MonoTime now) const;
  std::string WhyWithoutLease() const;

 private:
  // The value, as the last call has shown it.
  struct Seen {
    std::optional<std::string> text;
    RegistryValue value;       // Without a text, this is like a released value.
    MonoTime since;            // The end of the first call that has shown this text.
    MonoTime read_at;          // The beginning of the last one.
    bool has_changed = false;  // True if the call before that first one has shown another text.
  };
  struct Write {
    std::string text;
    RegistryValue value;
    MonoTime began;
    std::optional<std::string> expected;
    bool was_refused = false;  // True until the next read.
  };

  void Search(const Facts& node, MonoTime now, Step& step);
  void CheckOffer(MonoTime now, Step& step);
  void Serve(const Facts& node, MonoTime now, Step& step);
  void CopyLease(const Facts& node, MonoTime now, Step& step);
  void Renew(const Facts& node, MonoTime now, Step& step);
  void HandOverIfFailing(const Facts& node, MonoTime now, Step& step);
  void Read(MonoTime now, Step& step);
  void Swap(const Facts& node, const Seen& seen, MonoTime now, Step& step);
  void Probe(std::set<std::string> addresses, MonoTime now, Step& step);
  void OnSeen(const std::optional<std::string>& text, MonoTime began, MonoTime now);
  void OnFailed(std::string error, MonoTime now);
  void Extend(const RegistryLease& lease);
  void NoteLockTerms(const Seen& own);
  void RecordLockTerms(const Facts& node, const Seen& seen, MonoTime now,
                       RegistryValue& next) const;
  bool IsOwn(const RegistryValue& value, const Facts& node) const;
  // Returns the time from which rule 4 allows a swap.
  static MonoTime VacantAt(const Seen& seen, MonoTime candidate_from);

  const Options options_;
  const uint64_t id_;
  const MonoTime started_at_;
  Random nonces_;
  std::optional<Seen> seen_;  // Unset after a failed call, and while this node makes no calls.
  std::optional<Write>
      write_;  // The last swap, which may have happened even if its call has failed.
  struct {
    uint64_t last_request = 0;
    std::optional<RegistryCall::Kind> in_flight;
    MonoTime began;
    MonoTime read_due;
    bool is_connected = false;
    std::string error;  // That of the last call, or empty.
    MonoTime warn_at;
  } calls_;
  struct {
    uint64_t last_request = uint64_t{1} << 63;  // Formation's requests stay below these.
    std::optional<PeerSurvey> survey;
    MonoTime began;
    std::optional<MonoTime> ended;  // Set if a node without a group has been offered one.
    std::string obstacle;           // Why the last survey has offered none.
  } probes_;
  // The state that ends with the inner node.
  struct {
    RegistryLease lease;
    uint64_t claim = 0;  // On a founder, the nonce of its claim.
    LockTerms lock_terms;
    bool master_lacks_registry = false;
    // On a master, its last renewal or the time at which it became master.
    std::optional<MonoTime> succeeded_at;
    MonoTime renew_at;
    size_t handovers = 0;  // The attempts since the group's last renewal.
  } member_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_REGISTRATION_H_
