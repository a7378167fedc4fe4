// LocalInvalidations: the invalidations of this process that its stored data may not show yet, the
// latest one for each key, tag or cache. A Set is an invalidation of its key.
//
//   Add ─▶ sending ─ acknowledged ─▶ delivered ─ this node's log has the record ─▶ removed
//           │   ▲                        │
//     error ▼   │ TakeUndelivered        │ this node follows another epoch
//         undelivered ◀──────────────────┘
//
// Once one is removed, its mark in the stored data has the same effect. Those that have outlived
// their call are bounded: when they take too much memory, they become one Clear for each cache.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_LOCAL_INVALIDATIONS_H_
#define VIGIL_INTERNAL_CACHE_LOCAL_INVALIDATIONS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "replication/protocol/position.h"
#include "vigil/internal/cache/named_cache.h"

namespace vigil {

// Names one of them.
struct Invalidation {
  std::string key;  // in kCacheDatabase
  uint64_t sequence = 0;
};

class LocalInvalidations {
 public:
  // Enough for some 5,000 short keys.
  static constexpr size_t kKeptBytesMax = 1 << 20;
  // Gets the MarkId::hash of each invalidation that is removed.
  using Removed = absl::FunctionRef<void(uint64_t hash)>;

  void Add(NamedCache& cache, const Invalidation& invalidation);
  // `record` is that of the write, if it has reached its Ack. `end` is the end of this node's log;
  // a client has none, and reads from the master. Does nothing if a later one has replaced it.
  void OnAnswer(const Invalidation& invalidation, std::optional<Position> record,
                const std::optional<LogEnd>& end, Removed removed);
  void OnLogEnd(const LogEnd& end, Removed removed);
  // Returns as many as fit into a record of `bytes_max`, but at least one if there is any. Call
  // OnAnswer() for each.
  std::vector<Invalidation> TakeUndelivered(size_t bytes_max);

  // Whether an invalidation of `hash` is later than the load with this sequence.
  bool IsLaterThan(uint64_t hash, uint64_t sequence) const;
  // Whether data that end at `end` may lack an invalidation of `hash`.
  bool IsMissingAt(uint64_t hash, const LogEnd& end) const;
  bool empty() const { return items_.empty(); }

 private:
  enum class State { kSending, kUndelivered, kDelivered };
  struct Item {
    bool IsIn(const LogEnd& end) const {
      return state == State::kDelivered && end.epoch == record.epoch && end.index >= record.index;
    }

    NamedCache* cache = nullptr;
    uint64_t sequence = 0;
    State state = State::kSending;
    bool is_kept = false;  // it has outlived its call
    bool has_failed = false;
    Position record = {};  // if kDelivered
    Epoch followed = {};   // likewise: the earlier epoch that this node was still in
  };
  // By hash and key.
  using Items = std::map<std::pair<uint64_t, std::string>, Item>;

  Items::iterator Put(NamedCache& cache, const Invalidation& invalidation);
  bool AnyOf(uint64_t hash, absl::FunctionRef<bool(const Item&)> test) const;
  void Keep(Items::iterator it, State state);
  Items::iterator Remove(Items::iterator it);
  void Collapse();

  Items items_;
  size_t kept_bytes_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_LOCAL_INVALIDATIONS_H_
