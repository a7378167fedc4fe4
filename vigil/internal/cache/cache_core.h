// CacheCore: decides the result of each cache read, and what is sent to the master. One CacheCore
// serves all caches of a node or client. README.md lists the consistency rules, which comments cite
// by number. A "fill" is the write that stores a loaded value.
//
//   a hit            HidesEntry or FindPending ─▶ the caller reads the stored data (hit_path.h)
//   a stale hit      the same, and ServesStale
//   any other read   Prepare ─▶ the caller observes the stored data ─▶ Decide
//   a load           Decide ─▶ the caller runs the loader ─▶ Finish or Abandon
//   its fill         TakeFills ─▶ the master ─▶ OnFillsAnswered ─▶ RemoveArrivedFills
//   an invalidation  Invalidate ─▶ the master ─▶ OnInvalidationAnswered ─▶ Sweep
//
// Each optional LogEnd parameter is the end of this node's log. A client passes nullopt.
//
// Invariants, which are asserted here, in PendingFills and in LocalInvalidations:
// - A load that callers can join has not ended, and a load gets at most one result.
// - A fill that is sent carries the log position at which its load began.
// - A version of a key has at most one pending fill. Each fill and invalidation is in exactly one
//   state, and is counted in its NamedCache.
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

// The limits that currently apply to caches, given the options.
struct CacheLimits {
  // Batches of fills are kept small, because they delay the application's forwarded writes.
  static constexpr size_t kBatchBytesMax = 256 << 10;

  static CacheLimits OfNode(const engine::WriteLimits& limits, size_t max_memory,
                            size_t free_memory, size_t max_object_memory = 0);
  // Returns an error if `key`, a full key in kCacheDatabase, is too long.
  absl::Status CheckKey(std::string_view key) const;

  size_t pending_bytes_max = 16 << 20;
  size_t invalidation_bytes_max = 16 << 20;  // For invalidations that have outlived their calls.
  size_t batch_bytes_max = kBatchBytesMax;   // A larger fill is sent in a batch of its own.
  size_t object_bytes_max = 0;               // For decoded objects. A client keeps none.
  size_t max_key_bytes = engine::WriteLimits().max_key_bytes;
  size_t max_value_bytes = engine::WriteLimits().max_value_bytes;
};

// The state of the read of one key in a CacheCall.
struct KeyRead {
  VersionedKey name() const { return {query.key, options.version}; }

  NamedCache& cache;
  const CacheOptions& options;
  CacheQuery query;
  uint64_t caller = 0;  // The number of the call, which is added to Load::callers.
  bool may_load = true;
  // The entries whose values the caller could not parse. The read treats these values as missing.
  std::vector<SharedEntry> unparsable = {};

  // The remaining fields are maintained by CacheCore. `began` and `prepared` are its sequence
  // numbers at the first and the latest Prepare(). `repeats` counts consecutive kObserveAgain
  // decisions.
  uint64_t began = 0;
  uint64_t prepared = 0;
  int repeats = 0;
};

struct CacheDecision {
  enum Kind {
    kObserveAgain,
    kFresh,  // Serve `entry`, which is fresh.
    kStale,  // Serve `entry`, although it is stale.
    kMiss,   // There is no fresh value, and the caller may not load one.
    kLoad,   // The caller must run `load`, and then call Finish() or Abandon().
    kWait,   // Wait for `load`, which another caller is running.
  };
  Kind kind = kMiss;
  // With kLoad and kWait: the stale value to serve if the load fails, or null.
  SharedEntry entry = nullptr;
  bool is_pending = false;   // True if `entry` comes from a pending fill, not from the stored data.
  bool revalidates = false;  // True if `entry` is within stale_while_revalidate.
  bool claims = false;       // With kLoad: true if the caller must first claim the key.
  // The time at which `entry` exceeds max_staleness. Afterwards only stale_if_error covers it.
  MonoTime trusted_until = {};
  WallTime stale_until = {};  // The time up to which `entry` may be served as a stale value.
  MissCause cause = MissCause::kOrdinary;  // Why `kind` is not kFresh.
  std::shared_ptr<Load> load = nullptr;
};

// The value of a pending fill, which a read has yet to check against the stored data.
struct PendingValue {
  // Returns true if the observed data have no invalidation later than the load (rule 4 in
  // README.md). REQUIRES: `seen` has the marks of the entry's tags.
  bool IsCurrentIn(const Observation& seen) const;
  // Returns the time at which the value exceeds `max_staleness` (rule 7 in README.md).
  MonoTime TrustedUntil(const Observation& seen, absl::Duration max_staleness) const;
  // Returns true if a stored entry of the same version, with this `load_index`, replaces the value.
  // Only a contested fill outlives the arrival of its record, and so can be the older of the two.
  bool YieldsTo(uint64_t load_index) const { return is_contested && began.index < load_index; }

  SharedEntry entry = nullptr;
  LogEnd began = {};  // The end of the log at the beginning of the load.
  MonoTime loaded_at = {};
  bool is_contested = false;  // See Load::is_contested.
};

// A value that has exceeded its TTL or max_staleness.
struct StaleValue {
  // Returns the time up to which a caller with these options may get the value.
  WallTime UsableUntil(const CacheOptions& options) const;
  // Returns true if the value is within stale_while_revalidate.
  bool Revalidates(const CacheOptions& options, WallTime now) const;

  EntryVersion version;
  bool is_trusted = false;  // False if the value has exceeded max_staleness.
};

class CacheCore {
 public:
  // The hashes of an entry's key, of its cache and of its tags. Invalidating any of these
  // invalidates the entry. For each hash, the stored data may hold a "mark": the log index of the
  // latest invalidation.
  struct Marks {
    bool AnyOf(absl::FunctionRef<bool(uint64_t hash)> test) const;

    uint64_t key;
    uint64_t cache;
    absl::Span<const uint64_t> tags = {};
  };

  explicit CacheCore(uint64_t seed) : pending_(seed) {}

  // --- Reads.
  // Returns true if this process has invalidated a stored entry, and a log that ends at `end` may
  // lack that invalidation (rule 6 in README.md).
  bool HidesEntry(const Marks& marks, const LogEnd& end) const;
  // Returns true if this process has invalidated the value of the load with this sequence number, and
  // the stored data may not show that yet (rule 6 in README.md).
  bool HasInvalidatedSince(const Marks& marks, uint64_t sequence) const;
  // Returns the value of the pending fill of `key`, and makes that fill the most recently used. The
  // result has no entry if there is no fill, if the fill has expired, or if this process has
  // invalidated the value.
  PendingValue FindPending(VersionedKey key, WallTime now);
  // Returns true if Decide() would answer a read that may load with `value`, and start no load.
  bool ServesStale(std::string_view key, const CacheOptions& options, const StaleValue& value,
                   const Observation& seen, WallTime now, MonoTime mono) const;
  void Prepare(KeyRead& read);
  CacheDecision Decide(KeyRead& read, Observation seen, WallTime now, MonoTime mono);
  // Returns whether a caller of `load` may take its result. If not, the caller reads again.
  // REQUIRES: the load has ended.
  static bool MayTake(const KeyRead& read, const Load& load);

  // --- Loads. Finish() and Abandon() end a load, and do nothing if it has already ended. The
  // caller must then wake Load::callers.
  void Finish(Load& load, absl::StatusOr<engine::CacheEntry> loaded, const CacheLimits& limits,
              WallTime now, MonoTime mono);
  void Abandon(Load& load);
  // Returns true if `thread` is in the loader of the newest running load of `key`.
  bool IsInLoaderOf(VersionedKey key, std::thread::id thread) const;
  // Records the cause of the key's next miss.
  void NoteLostFill(uint64_t hash, MissCause cause) { pending_.lost().Note(hash, cause); }
  // Briefly lets reads serve the key's stale value without starting a load. Call this when another
  // process is loading the key.
  void PostponeReload(const Load& load, MonoTime mono);
  // Returns the running loads that hold the group-wide right to load their key (Load::claim),
  // except loads that are considered hung.
  std::vector<std::shared_ptr<Load>> ClaimedLoads(MonoTime mono) const;

  // --- Fills. One batch is in flight at a time. The next batch is due `period` after this one, or as
  // soon as it is full or somebody waits for one of its fills. README.md describes the back-off.
  // Returns the next batch, or nullopt if there is nothing to send. All loads of a batch began in the
  // same epoch. An empty batch asks the master for its limit on the size of a fill. The caller must
  // call OnFillsAnswered() for each batch. `period` is zero if a fill needs no message.
  std::optional<std::vector<Fill>> TakeFills(size_t bytes_max, absl::Duration period,
                                             const std::optional<LogEnd>& end, MonoTime mono);
  // Returns when the next batch is due. Returns the infinite future if there is nothing to send, or
  // while a batch is in flight.
  MonoTime FillsDueAt() const;
  // Returns the fill of version 0 of `key` if the master may lack it, and could store it. The caller
  // sends it at once, and ignores the answer.
  std::optional<Fill> CopyUnsentFill(std::string_view key, const std::optional<LogEnd>& end);
  // Makes the next batch due at once, even during a back-off.
  void ExpediteFills() { next_batch_.due_at = pause_.until = pause_.urgent_at = {}; }
  // Records the master's answer to the batch in flight, or nullopt after an error. `record` is the log
  // index in that answer. Fills without a result are resent after a pause.
  // `is_in_doubt` is true if the master may have stored those fills nevertheless.
  void OnFillsAnswered(const std::optional<FillsAnswer>& answer, uint64_t record, bool is_in_doubt,
                       MonoTime mono);

  // --- Invalidations.
  Invalidation Invalidate(NamedCache& cache, std::string key, bool is_set);
  // Serves the value of a Set in this process, like the result of a load that is not sent.
  void KeepValueOfSet(Fill value, const CacheLimits& limits);
  // `record` is the log position of the invalidation, or nullopt if the write failed.
  void OnInvalidationAnswered(const Invalidation& invalidation, std::optional<Position> record,
                              const std::optional<LogEnd>& end);
  // Call this after OnInvalidationAnswered(). See LocalInvalidations::Shrink().
  std::optional<std::string> ShrinkInvalidations(size_t bytes_max) {
    return invalidations_.Shrink(bytes_max);
  }
  size_t ForgetOldestSets(size_t bytes_max) { return invalidations_.ForgetOldestSets(bytes_max); }
  const LocalInvalidations& invalidations() const { return invalidations_; }
  uint64_t last_sequence() const { return sequence_; }
  // See LocalInvalidations::HasUnacknowledged().
  bool HasUnacknowledged(uint64_t sequence) const {
    return invalidations_.HasUnacknowledged(sequence);
  }
  bool has_invalidations() const { return !invalidations_.empty(); }
  // Returns a batch of invalidations that must be resent. The caller must later call
  // OnInvalidationAnswered() for each.
  std::vector<Invalidation> TakeUndelivered(size_t bytes_max) {
    return invalidations_.TakeUndelivered(bytes_max);
  }

  // Removes the fills whose records have reached this node's log. Call this after
  // OnFillsAnswered().
  void RemoveArrivedFills(const std::optional<LogEnd>& end);
  // Removes fills and invalidations that are no longer needed, and fills whose memory the stored
  // data need. Call this regularly unless idle() is true.
  void Sweep(const std::optional<LogEnd>& end, MonoTime confirmed_at, const CacheLimits& limits,
             WallTime now);
  // Call this when a CacheNode gains or loses its stored data. Sweep() then frees the older fills.
  void OnDataReplaced() { replaced_at_ = sequence_; }
  // Call this when a CacheNode begins to write to a group that may have another lineage than before.
  void OnGroupReplaced() { invalidations_.ResendDelivered(); }
  bool idle() const { return pending_.empty() && invalidations_.empty() && loads_.empty(); }

 private:
  // Delays reloading a key whose loader has failed, as long as the same stale value can be served.
  // A newer entry, for example one that another node has loaded, ends the back-off.
  struct Backoff {
    EntryVersion stale_version;
    int failures = 0;
    MonoTime until = {};
  };

  CacheDecision FindEntry(const KeyRead& read, uint64_t hash, Observation& seen, WallTime now,
                          MonoTime mono);
  bool IsCurrent(const Load& load, const Observation& seen) const;
  bool SkipsLoad(uint64_t hash, const StaleValue& value, bool revalidates, bool may_join,
                 MonoTime mono) const;
  bool HasChangedSince(const Marks& marks, uint64_t sequence) const;
  void NoteChange(uint64_t hash) { changed_at_[hash % changed_at_.size()] = ++sequence_; }
  Backoff& BackoffOf(const Load& load);
  void AddFill(const Load& load, SharedEntry entry, const CacheLimits& limits, WallTime now,
               MonoTime mono);
  void PauseFills(bool has_failed, bool was_cut_short, MonoTime mono);

  uint64_t sequence_ = 1;     // A counter that orders loads, invalidations and changes.
  uint64_t replaced_at_ = 0;  // The value of `sequence_` at the last OnDataReplaced().
  PendingFills pending_;
  LocalInvalidations invalidations_;
  // The newest running load of each version of a key. The map's key points into that load.
  std::map<VersionedKey, std::shared_ptr<Load>> loads_;
  std::map<uint64_t, Backoff> backoffs_;  // Indexed by the hash of the key.
  // Detects a race between a read and a change to this object. A read looks at the stored data
  // without the lock, between Prepare() and Decide(). Meanwhile a pending fill or invalidation may
  // reach the stored data and be removed here, so that the read would see it in neither place. Or a
  // new fill may be added, whose tags the read has not checked.
  //
  // Each element holds the sequence number of the latest such change in its hash bucket. Decide()
  // makes the read start again if that change came after Prepare().
  std::array<uint64_t, 1024> changed_at_ = {};
  struct {
    absl::Duration length;  // Doubles if a whole batch fails, and otherwise shrinks.
    MonoTime until;
    MonoTime urgent_at;        // When the next urgent fills may leave.
    size_t urgent_bytes = 0;   // The size of the urgent fills that have left during this pause.
    bool is_bypassed = false;  // True if the last batch has left during this pause.
  } pause_;
  struct {
    MonoTime due_at;
    size_t bytes = 0;         // The size of the fills that were added since the last batch.
    bool is_overdue = false;  // True if urgent fills have left in its place.
  } next_batch_;
  // Even a batch that the master refuses delays this node's acknowledgements. So a batch has at most
  // twice the size of one that the master has taken since its last refusal, as in TCP's slow start.
  static constexpr size_t kFirstBatchBytesMax = 16 << 10;
  struct {
    size_t limit = kFirstBatchBytesMax;
    size_t last = 0;
  } batch_size_;
  // What the master's last answer has said about the size of a fill.
  struct {
    FillsAnswer answer;  // Has no results.
    MonoTime known_until{INT64_MIN};
    bool is_asked = false;  // True while an empty batch is in flight.
  } size_limit_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_CACHE_CORE_H_
