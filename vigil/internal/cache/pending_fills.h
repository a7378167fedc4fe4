// PendingFills: the loaded values that this node's stored data do not have yet, one for each key.
//
//   Add ─▶ unsent ─▶ the master has answered ─▶ this node's log has that record ─▶ removed
//            └──▶ local: it is never sent
//
// A fill also goes when it expires, when a newer one replaces it, and when all fills together
// exceed their bound. Then the one used longest ago goes first, but never the newest.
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
  std::string key;  // in kCacheDatabase
  LoadStamp stamp;  // its sequence identifies the fill
  SharedEntry entry;
  bool ends_claim = false;
};

class PendingFills {
 public:
  // `seed` must be secret, because outsiders may choose the keys.
  explicit PendingFills(uint64_t seed) : by_key_(0, SeededHash{seed}) {}

  const Fill* Find(std::string_view key) const;
  // Counts as a use. REQUIRES: there is a fill of `key`.
  void Touch(std::string_view key);
  // Does nothing if the key has a fill of a later load.
  void Add(Fill fill, bool is_local, size_t bytes_max);

  // Calls `visit` with the unsent fills, the oldest load first. They stay unsent until one of the
  // next two calls.
  enum class Visit { kNext, kKeepLocal, kStop };
  void VisitUnsent(absl::FunctionRef<Visit(const Fill&)> visit);
  // Both do nothing if the fill of the load with this sequence has gone.
  void KeepLocal(uint64_t sequence);
  void AwaitRecord(uint64_t sequence, uint64_t record, bool is_stored);

  // Removes the fills that wait for a record up to `index`. Calls `removed` for each before.
  void RemoveUpTo(uint64_t index, absl::FunctionRef<void(const Fill&)> removed);
  // Removes fills, the one used longest ago first, for as long as `is_useless` says so.
  void RemoveWhile(absl::FunctionRef<bool(const Fill&)> is_useless);

  bool empty() const { return slots_.empty(); }
  bool has_unsent() const { return !unsent_.empty(); }

 private:
  struct Slot {
    Fill fill;
    size_t bytes = 0;
    uint64_t record = 0;  // unless 0, it is in awaiting_
    bool is_stored = false;
  };
  using Slots = std::list<Slot>;
  struct SeededHash {
    size_t operator()(std::string_view key) const { return engine::HashKey(0, key, seed); }
    uint64_t seed;
  };

  void Remove(Slots::iterator slot, bool counts_as_dropped);

  Slots slots_;  // the one used longest ago first
  std::unordered_map<std::string_view, Slots::iterator, SeededHash> by_key_;
  std::map<uint64_t, Slots::iterator> unsent_;  // by sequence
  // By record and sequence.
  std::map<std::pair<uint64_t, uint64_t>, Slots::iterator> awaiting_;
  size_t bytes_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_PENDING_FILLS_H_
