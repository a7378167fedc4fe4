// ReadPath: lookups by key. Most lock one shard, for a lookup and a copy.
//
// Reads never wait for the disk or the network, and do not find expired keys. For a collection, the
// value returned is its head (the encoded root of the collection). VisitMany skips collections.
// `database` is the logical database number, below EngineOptions::databases.
//
// Thread-safety: thread-safe. Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_TRANSACTION_READ_PATH_H_
#define VIGIL_ENGINE_TRANSACTION_READ_PATH_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "engine/concurrency/clock.h"
#include "engine/keyspace/cell_heap.h"
#include "engine/record/entry.h"
#include "engine/stats/operation_timer.h"
#include "vigil/operation.h"

namespace vigil::engine {

class DataSet;
class Shard;

// A view of an entry in the store, valid during the callback that gets it.
struct EntryView {
  std::string_view value;
  uint64_t version = 0;
  WallTime expires_at;  // Zero if the key never expires.
  ValueType type = ValueType::kString;
};

// An entry whose value is not copied if it is large: the reader shares it with the store. Short
// values are copied, which costs less than counting readers.
// Lifetime: independent of the key and of the engine.
class PinnedEntry {
 public:
  PinnedEntry() = default;
  PinnedEntry(CellPin pin, Entry entry) : pin_(std::move(pin)), entry_(std::move(entry)) {}

  std::string_view value() const {
    return pin_.get() != nullptr ? pin_.get()->value() : std::string_view(entry_.value);
  }
  uint64_t version() const { return entry_.version; }
  WallTime expires_at() const { return entry_.expires_at; }
  ValueType type() const { return entry_.type; }

 private:
  CellPin pin_;
  Entry entry_;  // its value is empty if pin_ is set
};

KeyInfo InfoOf(const KeyState& key, size_t cell_bytes);
KeyInfo InfoOf(const Shard& shard, const Cell& cell);

class ReadPath {
 public:
  ReadPath(const DataSet& data, Stats& stats, const Clock& clock)
      : data_(data), stats_(stats), clock_(clock) {}

  std::optional<Entry> Get(std::string_view key, int database = 0) const;
  std::optional<PinnedEntry> GetPinned(std::string_view key, int database = 0) const;
  // Calls found(i, entry) for each keys[i] that exists, in any order, all from the same moment: a
  // batch is seen whole or not at all. The cache misses of the keys overlap. `found` usually runs
  // under the locks of all these keys, so it must only copy what it needs and return.
  void VisitMany(absl::Span<const std::string_view> keys, int database,
                 absl::FunctionRef<void(size_t, const EntryView&)> found) const;
  // Inspect and Exists do not count as accesses for the eviction policy.
  std::optional<KeyInfo> Inspect(std::string_view key, int database = 0) const;
  bool Exists(std::string_view key, int database = 0) const;
  // Like Exists, but counts as an access.
  bool Touch(std::string_view key, int database = 0) const;
  // Like Touch, but is not counted in the statistics. Used for a read that another node has served.
  void MarkUsed(const KeyName& key) const;
  // Returns the internal entry that detects a repeated write (dedup_entry.h), unless it has
  // expired.
  std::optional<Entry> ReadDedupEntry(std::string_view key) const;
  // Serves the keys that a replica needs to undo its diverged records. `keys` holds encoded
  // kDeletes, as Resyncer::BeginRewind returns them. Calls send(records) with the entries as
  // encoded kSets, about `bytes_max` at a time, until send() returns false. Missing keys are left
  // out. Returns kDataLoss if `keys` is not valid.
  absl::Status LookUp(std::string_view keys, size_t bytes_max,
                      absl::FunctionRef<bool(std::string records)> send) const;

 private:
  template <typename Use>
  auto WithCell(OperationTimer& timer, OperationKind kind, std::string_view key, int database,
                Use use) const;
  template <typename Use>
  auto WithCell(OperationKind kind, std::string_view key, int database, Use use) const;

  const DataSet& data_;
  Stats& stats_;
  const Clock& clock_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_READ_PATH_H_
