// CacheCore: decides what each read of a cache gets, and what is sent to the master. There is one
// for all caches of a node or client. README.md has the rules, and the comments refer to them by
// number.
//
//   a read           Prepare ─▶ the caller observes the stored data ─▶ Decide
//   a load           Decide ─▶ the caller runs the loader ─▶ Finish or Abandon
//   its fill         TakeFills ─▶ the master ─▶ OnFillsAnswered ─▶ OnLogEnd
//   an invalidation  Invalidate ─▶ the master ─▶ OnInvalidationAnswered ─▶ OnLogEnd
//
// An optional LogEnd is the end of this node's log. A client has none.
//
// Pure: no thread, lock or clock. Time: passed by the caller. Thread-safety: thread-compatible.
// Lifetime: a NamedCache outlives its reads, loads, fills and invalidations.
#ifndef VIGIL_INTERNAL_CACHE_CACHE_CORE_H_
#define VIGIL_INTERNAL_CACHE_CACHE_CORE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/draft/limits.h"
#include "vigil/cache_options.h"
#include "vigil/internal/cache/load.h"
#include "vigil/internal/cache/local_invalidations.h"
#include "vigil/internal/cache/observation.h"
#include "vigil/internal/cache/pending_fills.h"
#include "vigil/internal/write/cache_fills.h"

namespace vigil {

// What the group and the options allow at present.
struct CacheLimits {
  // A batch of fills delays the application's forwarded writes, so it is small.
  static constexpr size_t kBatchBytesMax = 256 << 10;

  static CacheLimits OfNode(const engine::WriteLimits& limits, size_t max_memory);
  // `key` is one of kCacheDatabase.
  absl::Status CheckKey(std::string_view key) const;

  // False while the group has the protocol of version 0.4. Then nothing is sent, no other node can
  // invalidate a value, and each lives for CacheCore::kUnsharedTtlMax at most.
  bool is_shared = true;
  size_t pending_bytes_max = 16 << 20;
  size_t batch_bytes_max = kBatchBytesMax;  // a larger fill goes alone
  size_t max_key_bytes = engine::WriteLimits().max_key_bytes;
  size_t max_value_bytes = engine::WriteLimits().max_value_bytes;
};

// One key of a call.
struct KeyRead {
  NamedCache& cache;
  const CacheOptions& options;
  CacheQuery query;
  uint64_t caller = 0;  // for Load::callers
  bool may_load = true;
  // The entries whose values the caller could not parse. The read treats these values as missing.
  std::vector<SharedEntry> unparsable = {};

  // These belong to the core: its sequence at the first Prepare and at the last one, and how often
  // it has asked for another observation.
  uint64_t began = 0;
  uint64_t prepared = 0;
  int repeats = 0;
};

struct CacheDecision {
  enum Kind {
    kObserveAgain,
    kFresh,  // serve `entry`
    kStale,  // likewise
    kMiss,   // and the caller may not load
    kLoad,   // the caller must run `load`, and end it
    kWait,   // for `load`
  };
  Kind kind = kMiss;
  // With kLoad and kWait: the stale value to serve if the load fails, or null.
  SharedEntry entry = nullptr;
  bool is_pending = false;  // otherwise `entry` is stored
  std::shared_ptr<Load> load = nullptr;
};

class CacheCore {
 public:
  static constexpr absl::Duration kUnsharedTtlMax = absl::Seconds(5);

  explicit CacheCore(uint64_t seed) : pending_(seed) {}

  // --- Reads.
  void Prepare(KeyRead& read);
  CacheDecision Decide(KeyRead& read, Observation seen, WallTime now, MonoTime mono);
  // Returns whether a caller of `load` may take its result. If not, the caller reads again.
  // REQUIRES: the load has ended.
  static bool MayTake(const KeyRead& read, const Load& load);

  // --- Loads. The caller then wakes Load::callers. Both do nothing if the load has ended.
  void Finish(Load& load, absl::StatusOr<engine::CacheEntry> loaded, const CacheLimits& limits,
              WallTime now, MonoTime mono);
  void Abandon(Load& load);
  // Another process is loading the key, so a stale value is served without a load for a moment.
  void PostponeReload(const Load& load, MonoTime mono);
  // The running loads that have a claim, and do not count as hung.
  std::vector<std::shared_ptr<Load>> ClaimedLoads(MonoTime mono) const;

  // --- Fills. One batch is in flight at a time.
  // Returns the next batch, whose loads began in one epoch. Unless it is empty, call OnFillsAnswered.
  std::vector<Fill> TakeFills(size_t bytes_max, const std::optional<LogEnd>& end, MonoTime mono);
  bool HasFillsToSend(MonoTime mono) const {
    return pending_.has_unsent() && fills_in_flight_.empty() && mono >= fills_paused_until_;
  }
  // `results` may be fewer than the fills. The others are sent again after a pause.
  void OnFillsAnswered(absl::Span<const FillResult> results, uint64_t record, MonoTime mono);

  // --- Invalidations.
  Invalidation Invalidate(NamedCache& cache, std::string key);
  // `record` is nullopt after an error.
  void OnInvalidationAnswered(const Invalidation& invalidation, std::optional<Position> record,
                              const std::optional<LogEnd>& end);
  bool has_invalidations() const { return !invalidations_.empty(); }
  // Returns some of those that must be sent again. Call OnInvalidationAnswered for each.
  std::vector<Invalidation> TakeUndelivered(size_t bytes_max) {
    return invalidations_.TakeUndelivered(bytes_max);
  }

  // Removes the fills whose records have arrived. Call it after OnFillsAnswered.
  void RemoveArrivedFills(const std::optional<LogEnd>& end);
  // Removes all that is no longer needed. Call it regularly, unless idle().
  void Sweep(const std::optional<LogEnd>& end, WallTime now);
  bool idle() const { return pending_.empty() && invalidations_.empty() && loads_.empty(); }

 private:
  // After failures of a key's loader, while there is a stale value.
  struct Backoff {
    int failures = 0;
    MonoTime until;
  };
  // The marks that concern an entry: those of its key, its cache and its tags.
  struct Marks {
    bool AnyOf(absl::FunctionRef<bool(uint64_t hash)> test) const;

    uint64_t key;
    uint64_t cache;
    absl::Span<const uint64_t> tags = {};
  };

  CacheDecision FindEntry(const KeyRead& read, uint64_t hash, Observation& seen, WallTime now);
  bool HasChangedSince(const Marks& marks, uint64_t sequence) const;
  bool IsCurrent(const LoadStamp& stamp, const Marks& marks, const Observation& seen) const;
  void NoteChange(uint64_t hash) { changed_at_[hash % changed_at_.size()] = ++sequence_; }
  Backoff& BackoffOf(uint64_t hash);
  void AddFill(const Load& load, SharedEntry entry, const CacheLimits& limits, WallTime now);

  uint64_t sequence_ = 1;  // orders loads, invalidations and changes
  PendingFills pending_;
  LocalInvalidations invalidations_;
  std::map<std::string, std::shared_ptr<Load>, std::less<>> loads_;  // the newest of each key
  std::map<uint64_t, Backoff> backoffs_;                             // by the hash of the key
  // By hash: when a fill came or went, or an invalidation went. An observation from before that
  // time may lack what the core no longer has, or the tags of a new fill.
  std::array<uint64_t, 1024> changed_at_ = {};
  std::vector<uint64_t> fills_in_flight_;  // their sequences
  MonoTime fills_paused_until_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_CACHE_CORE_H_
