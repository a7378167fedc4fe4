// OperationStats holds the call count and the latency histogram of each kind of operation.
//
// Calls, hits and misses are counted exactly, and every long operation is timed. Short operations
// are timed only when sampled (base/sampling.h), because reading the clock twice costs more than a
// read, and a quarter as much as a write.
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
  kGet,  // Includes pinned reads, range reads, and reads of collections.
  kExists,
  kTtl,  // Includes other queries of a key's metadata.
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
// The name of each OperationKind, in order. The names follow Redis' commandstats.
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
// Returns true for the kinds whose latency is recorded only for sampled calls.
constexpr bool IsShort(OperationKind kind) {
  return IsShortRead(kind) || (kind >= OperationKind::kSet && kind < OperationKind::kBatch);
}

class OperationStats {
 public:
  void CountCall(OperationKind kind) { counts_.Add(static_cast<size_t>(kind)); }
  // Hits and misses count keys: a GetMany adds one for each key that it asked for.
  void CountHits(uint64_t n = 1) { counts_.Add(kHits, n); }
  void CountMisses(uint64_t n = 1) { counts_.Add(kMisses, n); }
  void RecordTime(OperationKind kind, int64_t ns) { times_[static_cast<size_t>(kind)].Record(ns); }

  uint64_t calls(OperationKind kind) const { return counts_.Sum(static_cast<size_t>(kind)); }
  uint64_t hits() const { return counts_.Sum(kHits); }
  uint64_t misses() const { return counts_.Sum(kMisses); }
  Histogram::Snapshot times(OperationKind kind) const {
    return times_[static_cast<size_t>(kind)].snapshot();
  }
  // Returns the statistics of each kind that was called. Takes about 10 microseconds per kind.
  std::vector<OperationStatus> status() const;

 private:
  static constexpr size_t kHits = kOperationKinds;
  static constexpr size_t kMisses = kOperationKinds + 1;

  StripedCounters<kOperationKinds + 2> counts_;
  std::array<Histogram, kOperationKinds> times_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_OPERATION_STATS_H_
