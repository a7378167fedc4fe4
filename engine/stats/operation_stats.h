// OperationStats: how often each kind of operation was called, and its times.
//
// Calls, hits and misses are exact, and so are the times of long operations.
// Those of short ones are sampled (base/sampling.h), because reading the clock
// twice costs more than a read, and a quarter of a write.
//
// Thread-safety: thread-safe, no lock. Memory: 0.4 MB, most of it histograms.
#ifndef VIGIL_ENGINE_STATS_OPERATION_STATS_H_
#define VIGIL_ENGINE_STATS_OPERATION_STATS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>
#include <vector>

#include "engine/concurrency/striped_counters.h"
#include "engine/stats/histogram.h"
#include "vigil/status.h"

namespace vigil::engine {

enum class OperationKind : uint8_t {
  // Short reads.
  kGet,  // also pinned reads, reads of a range, and those of collections
  kExists,
  kTtl,  // and other questions about a key
  // Long reads.
  kGetMany,
  kScan,
  kRandomKey,
  // Short writes.
  kSet,
  kDelete,
  kIncrement,
  kIncrementFloat,
  kAppend,
  kSetRange,
  kExpire,
  kPersist,
  kRename,
  kCollection,
  kTouch,
  // Long writes.
  kBatch,
  kFlush,
  kSwap,
};
// As in Redis' commandstats, in the order above.
inline constexpr std::string_view kOperationNames[] = {
    "get",    "exists",     "pttl",        "mget",   "scan",     "randomkey", "set",
    "del",    "incrby",     "incrbyfloat", "append", "setrange", "pexpire",   "persist",
    "rename", "collection", "touch",       "exec",   "flushdb",  "swapdb"};
inline constexpr size_t kOperationKinds = std::size(kOperationNames);
static_assert(kOperationKinds == static_cast<size_t>(OperationKind::kSwap) + 1);

inline std::string_view NameOf(OperationKind kind) {
  return kOperationNames[static_cast<size_t>(kind)];
}
constexpr bool IsShortRead(OperationKind kind) { return kind <= OperationKind::kTtl; }
// RecordTime() gets its time only if the call is sampled.
constexpr bool IsShort(OperationKind kind) {
  return IsShortRead(kind) || (kind >= OperationKind::kSet && kind < OperationKind::kBatch);
}

class OperationStats {
 public:
  void CountCall(OperationKind kind) { counts_.Add(static_cast<size_t>(kind)); }
  // Hits and misses count keys: a GetMany adds one for each key that it asked
  // for.
  void CountHits(uint64_t n = 1) { counts_.Add(kHits, n); }
  void CountMisses(uint64_t n = 1) { counts_.Add(kMisses, n); }
  void RecordTime(OperationKind kind, int64_t ns) { times_[static_cast<size_t>(kind)].Record(ns); }

  uint64_t calls(OperationKind kind) const { return counts_.Sum(static_cast<size_t>(kind)); }
  uint64_t hits() const { return counts_.Sum(kHits); }
  uint64_t misses() const { return counts_.Sum(kMisses); }
  Histogram::Snapshot times(OperationKind kind) const {
    return times_[static_cast<size_t>(kind)].snapshot();
  }
  // The kinds that were called. Takes some 10 microseconds for each.
  std::vector<OperationStatus> status() const;

 private:
  static constexpr size_t kHits = kOperationKinds;
  static constexpr size_t kMisses = kOperationKinds + 1;

  StripedCounters<kOperationKinds + 2> counts_;
  std::array<Histogram, kOperationKinds> times_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_OPERATION_STATS_H_
