// LocalInvalidations: the invalidations made by this process that may not have reached its stored
// data yet. Only the latest invalidation of each key, tag or cache is kept. A Set counts as an
// invalidation of its key.
//
//   Add ─▶ sending ─ acknowledged ─▶ delivered ─ this node's log has the record ─▶ removed
//           │   ▲                        │
//     error ▼   │ TakeUndelivered        │ this node follows another epoch, or ResendDelivered
//         undelivered ◀──────────────────┘
//
// An invalidation can be removed once this node's log has its record, because the stored data then
// hides the old entries by itself. Until then it is kept, even after the application's call has
// returned. If such invalidations take too much memory, Shrink() replaces those of one cache
// with an invalidation of that whole cache. Failed Sets have a bound of their own, and are forgotten
// instead: an application that calls Set after each miss must not empty the group's cache.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_LOCAL_INVALIDATIONS_H_
#define VIGIL_INTERNAL_CACHE_LOCAL_INVALIDATIONS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "replication/protocol/position.h"
#include "vigil/internal/cache/named_cache.h"

namespace vigil {

// Identifies one local invalidation.
struct Invalidation {
  std::string key;  // The full key in kCacheDatabase.
  uint64_t sequence = 0;
  bool is_set = false;  // True if the invalidation stands only for Sets.
};

// Returns the most that the invalidation of `key` adds to a log record: the key, a bucket of marks, and
// an intent.
inline size_t RecordBytesOfInvalidation(std::string_view key) { return 2 * key.size() + 352; }

class LocalInvalidations {
 public:
  // A callback that receives the MarkId::hash of each removed invalidation.
  using Removed = absl::FunctionRef<void(uint64_t hash)>;

  void Add(NamedCache& cache, const Invalidation& invalidation);
  // Records the group's answer. `record` is the position of the write, or nullopt if the write did
  // not reach its Ack. `end` is the end of this node's log, or nullopt in a client, which reads
  // from the master. A later invalidation of the same key still awaits its own answer.
  void OnAnswer(const Invalidation& invalidation, std::optional<Position> record,
                const std::optional<LogEnd>& end, Removed removed);
  void OnLogEnd(const LogEnd& end, Removed removed);
  // Makes the acknowledged invalidations that this node's log has never had undelivered again.
  void ResendDelivered();
  // Returns as many undelivered invalidations as fit into a record of `bytes_max`, but at least one
  // if there are any. The caller must later call OnAnswer() for each.
  std::vector<Invalidation> TakeUndelivered(size_t bytes_max);
  // If the invalidations that have outlived their calls exceed `bytes_max`, first replaces the
  // acknowledged ones by clears of their caches that are not sent. If that is not enough, clears
  // the cache whose invalidations take the most memory on all nodes, and returns its name.
  std::optional<std::string> Shrink(size_t bytes_max);
  // If the failed Sets exceed `bytes_max`, forgets the oldest quarter. Returns their number.
  size_t ForgetOldestSets(size_t bytes_max);

  // Returns true if `hash` was invalidated after the load with this sequence number began.
  bool IsLaterThan(uint64_t hash, uint64_t sequence) const;
  // Returns true if a log that ends at `end` may lack an invalidation of `hash`.
  bool IsMissingAt(uint64_t hash, const LogEnd& end) const;
  // Returns true if the group has yet to acknowledge an invalidation that has failed before, or
  // whose sequence number is at most `sequence`.
  bool HasUnacknowledged(uint64_t sequence) const;
  // Returns true if an invalidation of `hash` has failed, and has not been delivered since.
  bool HasFailed(uint64_t hash) const;
  // Returns all such invalidations, in no particular order.
  std::vector<Invalidation> ListFailed() const;
  bool empty() const { return items_.empty(); }

 private:
  enum class State { kSending, kUndelivered, kDelivered };
  using Name = std::pair<uint64_t, std::string>;  // The hash of a key, and the key.
  using Names = std::list<const Name*>;
  struct Item {
    bool IsIn(const LogEnd& end) const {
      return state == State::kDelivered && end.epoch == record.epoch && end.index >= record.index;
    }

    NamedCache* cache = nullptr;
    Names::iterator place = {};  // The item's element in ListOf(item).
    uint64_t sequence = 0;
    State state = State::kSending;
    bool is_kept = false;  // True if the invalidation has outlived its call.
    bool has_failed = false;
    bool is_set = true;    // True if the item stands only for Sets, of which none was acknowledged.
    Position record = {};  // In kDelivered, the position of the write.
    // This node's epoch at the time of the master's answer, if that epoch was earlier than the
    // epoch of `record`. Otherwise unset. While the node stays in this epoch it is merely behind
    // the master, so the invalidation is not resent.
    Epoch followed = {};
  };
  using Items = std::map<Name, Item>;

  Items::iterator Put(NamedCache& cache, const Invalidation& invalidation);
  bool AnyOf(uint64_t hash, absl::FunctionRef<bool(const Item&)> test) const;
  Names& NamesIn(State state) { return by_state_[static_cast<size_t>(state)]; }
  const Names& NamesIn(State state) const { return by_state_[static_cast<size_t>(state)]; }
  Names& ListOf(const Item& item) { return item.is_kept ? NamesIn(item.state) : unkept_; }
  std::vector<Items::iterator> ListKept();
  void SetState(Item& item, State state);
  void Keep(Items::iterator it, State state);
  void NeverForget(Items::iterator it);
  size_t& KeptBytesLike(const Item& item) { return item.is_set ? set_bytes_ : kept_bytes_; }
  void Remove(Items::iterator it);
  void CollapseDelivered();
  void Collapse(NamedCache& cache);
  void AssertInvariants(Items::const_iterator it) const;

  Items items_;
  // The items with `is_kept` in each state, oldest first. There can be a million undelivered items,
  // so the periodic work must not visit them all.
  std::array<Names, 3> by_state_;
  // The other items. One call can add a million, so Shrink() must not visit them.
  Names unkept_;
  // The memory of the items with `is_kept`: of those without `is_set`, and of those with it.
  size_t kept_bytes_ = 0;
  size_t set_bytes_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_LOCAL_INVALIDATIONS_H_
