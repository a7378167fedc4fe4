// PendingFills: the loaded values ("fills") that have not reached this node's stored data yet. Each
// key has at most one fill.
//
//   Add ─▶ unsent ─▶ the master has answered ─▶ this node's log has that record ─▶ removed
//            └──▶ local: it is never sent
//
// A fill is also removed when it expires or a newer fill replaces it. When the fills exceed their
// memory limit, the least recently used fills are evicted. The newest fill is always kept.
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

#include "absl/functional/function_ref.h"
#include "engine/record/hash.h"
#include "vigil/internal/cache/load.h"

namespace vigil {

struct Fill {
  NamedCache* cache = nullptr;
  std::string key;  // The full key in kCacheDatabase.
  LoadStamp stamp;  // stamp.sequence identifies the fill.
  SharedEntry entry;
  bool ends_claim = false;
  MonoTime loaded_at = {};  // The end of the load.
  bool is_stopgap = false;  // See Load::is_stopgap.
};

class PendingFills {
 public:
  // `seed` seeds the hash table. It must be secret, because an attacker may choose the keys.
  explicit PendingFills(uint64_t seed) : by_key_(0, SeededHash{seed}) {}

  const Fill* Find(std::string_view key) const;
  // Makes the fill of `key` the most recently used. REQUIRES: there is a fill of `key`.
  void Touch(std::string_view key);
  // Does nothing if the key has a fill of a later load.
  void Add(Fill fill, bool is_local, size_t bytes_max);

  // VisitUnsent() calls `visit` for each unsent fill, oldest load first. A fill stays unsent until
  // `visit` returns kKeepLocal, or KeepLocal() or AwaitRecord() is called for the fill.
  enum class Visit { kNext, kKeepLocal, kStop };
  void VisitUnsent(absl::FunctionRef<Visit(const Fill&)> visit);
  // KeepLocal() stops a fill from being sent. AwaitRecord() makes a fill wait for the log index
  // `record`. Both do nothing if the fill with this sequence number has been removed.
  void KeepLocal(uint64_t sequence);
  void AwaitRecord(uint64_t sequence, uint64_t record, bool is_stored);

  // Removes the fills that wait for a record at or before `index`. Calls `removed` just before
  // removing each fill.
  void RemoveUpTo(uint64_t index, absl::FunctionRef<void(const Fill&)> removed);
  // Removes fills, least recently used first, until `is_useless` returns false.
  void RemoveWhile(absl::FunctionRef<bool(const Fill&)> is_useless);
  // Evicts the least recently used fills until the rest fit into `bytes_max`, or one is left.
  void EvictDownTo(size_t bytes_max);

  LostFills& lost() { return lost_; }
  bool empty() const { return slots_.empty(); }
  bool has_unsent() const { return !unsent_.empty(); }

 private:
  struct Slot {
    Fill fill;
    size_t bytes = 0;
    uint64_t record = 0;  // The awaited log index, or 0 if the slot is not in awaiting_.
    bool is_stored = false;
  };
  using Slots = std::list<Slot>;
  struct SeededHash {
    size_t operator()(std::string_view key) const { return engine::HashKey(0, key, seed); }
    uint64_t seed;
  };

  void Remove(Slots::iterator slot, bool counts_as_dropped);
  void AssertInvariants(const Slot& slot) const;

  Slots slots_;  // Ordered from least to most recently used.
  std::unordered_map<std::string_view, Slots::iterator, SeededHash> by_key_;
  std::map<uint64_t, Slots::iterator> unsent_;  // Indexed by sequence number.
  // The fills that the master has answered, ordered by log index and sequence number.
  std::map<std::pair<uint64_t, uint64_t>, Slots::iterator> awaiting_;
  LostFills lost_;
  size_t bytes_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_PENDING_FILLS_H_
