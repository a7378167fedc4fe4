// PendingFills: the loaded values ("fills") that have not reached this node's stored data yet. Each
// version of a key has at most one fill.
//
//   Add ─▶ unsent ─▶ the master has answered ─▶ this node's log has that record ─▶ removed
//            ├──▶ local: it is never sent, or the master has refused it
//            └──▶ retained: the master has answered a contested fill (rule 9 in README.md)
//
// A fill is also removed when it expires or a newer fill replaces it. When the fills exceed their
// memory limit, the least recently used fills are evicted, retained ones first. One fill is always kept.
//
// A removed fill counts in CacheStatus::dropped_fills unless the master may have stored it. So a
// fill that is removed while its batch is in flight counts as pending until the master answers. A
// retained fill counts only in CacheStatus::pending_bytes.
//
// Pure. Thread-safety: thread-compatible. A pointer to a fill is valid until the next change.
#ifndef VIGIL_INTERNAL_CACHE_PENDING_FILLS_H_
#define VIGIL_INTERNAL_CACHE_PENDING_FILLS_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "engine/record/hash.h"
#include "vigil/internal/cache/load.h"
#include "vigil/internal/write/cache_fills.h"

namespace vigil {

struct Fill {
  VersionedKey name() const { return {key, entry->version}; }

  NamedCache* cache = nullptr;
  std::string key;  // The full key in kCacheDatabase.
  LoadStamp stamp;  // stamp.sequence identifies the fill.
  SharedEntry entry;
  bool ends_claim = false;
  MonoTime loaded_at = {};    // The end of the load.
  bool is_stopgap = false;    // See Load::is_stopgap.
  bool is_contested = false;  // See Load::is_contested.
};

class PendingFills {
 public:
  // `seed` seeds the hash table. It must be secret, because an attacker may choose the keys.
  explicit PendingFills(uint64_t seed) : by_key_(0, SeededHash{seed}) {}

  const Fill* Find(VersionedKey key) const;
  // Makes the fill of `key` the most recently used. REQUIRES: there is a fill of `key`.
  void Touch(VersionedKey key);
  // Does nothing if the key has a fill of a later load.
  void Add(Fill fill, bool is_local, size_t bytes_max);

  // Returns true if the fill of `key` is unsent and not in flight. The caller then sends a copy outside
  // the batches. The fill stays unsent, because that copy may get lost. REQUIRES: `key` has a fill.
  bool BeginCopy(VersionedKey key);
  // An unsent fill is urgent if it ends a claim, because other processes may wait for it.
  bool has_urgent() const { return !urgent_.empty(); }

  // VisitUnsent() calls `visit` for each unsent fill, oldest load first. A fill stays unsent until
  // `visit` returns kKeepLocal, or EndBatch() has a result for the fill.
  enum class Visit { kNext, kKeepLocal, kStop };
  void VisitUnsent(bool only_urgent, absl::FunctionRef<Visit(const Fill&)> visit);
  // Notes that `fills` are in flight. A fill with another entry than the pending one is a
  // placeholder for an oversized value, which becomes local at the master's answer.
  // REQUIRES: the fills are in the order of VisitUnsent(), and no other batch is in flight.
  void BeginBatch(absl::Span<const Fill> fills);
  // Takes the results of the batch's first fills. Such a fill then waits for the log index `record`,
  // or becomes local if the master has refused it. A fill that was oversized stays unsent, because it
  // may have a claim to end. `is_in_doubt` is true if the master may have stored the other fills.
  void EndBatch(const FillsAnswer& answer, uint64_t record, bool is_in_doubt);
  size_t in_flight() const { return batch_.size(); }

  // Removes the fills that wait for a record at or before `index`. Calls `removed` just before
  // removing each fill.
  void RemoveUpTo(uint64_t index, absl::FunctionRef<void(const Fill&)> removed);
  // Removes fills, least recently used first, until `is_useless` returns false. Does so separately
  // for the retained fills, which may stay unused for long, and must not shield the others.
  void RemoveWhile(absl::FunctionRef<bool(const Fill&)> is_useless);
  // Evicts the least recently used fills until the rest fit into `bytes_max`, or one is left.
  void EvictDownTo(size_t bytes_max);

  LostFills& lost() { return lost_; }
  bool empty() const { return by_key_.empty(); }
  bool has_unsent() const { return !unsent_.empty(); }

 private:
  struct Slot {
    Fill fill;
    size_t bytes = 0;
    uint64_t record = 0;  // The awaited log index, or 0 if the slot is not in awaiting_.
    bool may_be_stored = false;
    bool is_retained = false;
  };
  struct Sent {
    uint64_t sequence = 0;
    bool is_placeholder = false;
    NamedCache* counted_in = nullptr;  // Set if the answer decides whether a removed fill counts.
  };
  using Slots = std::list<Slot>;
  struct SeededHash {
    size_t operator()(const VersionedKey& name) const { return engine::HashKey(0, name.key, seed); }
    uint64_t seed;
  };

  Slots& ListOf(const Slot& slot) { return slot.is_retained ? retained_ : slots_; }
  void Retain(Slots::iterator slot);
  void Remove(Slots::iterator slot, bool counts_as_dropped);
  void AssertInvariants(const Slot& slot) const;

  // Each fill is in one of these lists. Both are ordered from least to most recently used.
  Slots slots_;
  Slots retained_;
  std::unordered_map<VersionedKey, Slots::iterator, SeededHash> by_key_;
  std::map<uint64_t, Slots::iterator> unsent_;  // Indexed by sequence number.
  std::map<uint64_t, Slots::iterator> urgent_;  // A part of unsent_.
  // The fills that the master has answered, ordered by log index and sequence number.
  std::map<std::pair<uint64_t, uint64_t>, Slots::iterator> awaiting_;
  std::vector<Sent> batch_;  // The fills in flight, ordered by sequence number.
  LostFills lost_;
  size_t bytes_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_PENDING_FILLS_H_
