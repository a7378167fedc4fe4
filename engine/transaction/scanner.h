// Scanner: the reads that concern a whole database: SCAN, RANDOMKEY, DBSIZE.
//
// Except in KeyCount(), a shard is locked for one segment of its table at a time. `database` is the
// logical database number, as the application knows it.
//
// Thread-safety: thread-safe. Lifetime: the constructor's arguments must outlive the Scanner.
#ifndef VIGIL_ENGINE_TRANSACTION_SCANNER_H_
#define VIGIL_ENGINE_TRANSACTION_SCANNER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/clock.h"
#include "engine/record/entry.h"
#include "engine/record/glob.h"
#include "engine/stats/operation_timer.h"
#include "engine/transaction/read_path.h"
#include "vigil/operation.h"

namespace vigil::engine {

class DataSet;
class Shard;

// The prefix and the pattern of a scan. Lifetime: the prefix outlives it.
class KeyPattern {
 public:
  explicit KeyPattern(const ScanOptions& options);
  bool Matches(std::string_view key) {
    return key.starts_with(prefix_) && (!glob_ || glob_->Matches(key));
  }

 private:
  const std::string_view prefix_;
  std::optional<Glob> glob_;
};

// Stands in for the DataSet, for a caller that has locked all shards.
struct LockedShards {
  size_t shards() const { return count; }
  template <typename Use>
  auto Read(size_t shard_id, Use use) const {
    return use(at(shard_id));
  }

  size_t count;
  absl::FunctionRef<const Shard&(size_t)> at;
};
// Like Scanner::Scan and Scanner::RandomKey, for a caller that has locked all shards.
ScanPage ScanLocked(const LockedShards& shards, const ScanOptions& options, uint8_t physical,
                    WallTime now);
std::optional<std::string> RandomKeyLocked(const LockedShards& shards, uint8_t physical,
                                           WallTime now);

class Scanner {
 public:
  Scanner(const DataSet& data, Stats& stats, const Clock& clock)
      : data_(data), stats_(stats), clock_(clock) {}

  // Returns some keys and a cursor for the next call. A key that exists during the whole scan is
  // returned, perhaps twice. A cursor is only valid on the node that returned it.
  ScanPage Scan(const ScanOptions& options) const;
  // Like Scan, but visits the stored entries, including expired ones that are not deleted yet. Does
  // not count as an access for the eviction policy. Returns the next cursor.
  using Visitor = absl::FunctionRef<void(std::string key, const EntryView&)>;
  uint64_t ScanStored(const ScanOptions& options, Visitor visit) const;
  std::optional<std::string> RandomKey(int database = 0) const;
  // Returns the number of keys, including expired keys that are not deleted yet.
  uint64_t KeyCount(int database = 0) const;
  // Visits every live entry, a few hundred at a time. While there are writes, the entries are not
  // all from the same moment.
  void ForEach(absl::FunctionRef<void(std::string_view key, const Entry&)> visit,
               int database = 0) const;

 private:
  const DataSet& data_;
  Stats& stats_;
  const Clock& clock_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_SCANNER_H_
