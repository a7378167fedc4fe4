// OperationStats: how often each kind of operation was called, and its times.
//
// Calls, hits and misses are exact, and so are the times of writes and of long
// reads. The times of short reads are sampled (base/sampling.h), because
// reading the clock twice costs more than such a read.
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

#include "engine/base/striped_counters.h"
#include "engine/mutation/mutation.h"
#include "engine/stats/histogram.h"
#include "vigil/status.h"

namespace vigil::engine {

// Short reads come first: IsShortRead() relies on it.
enum class OperationKind : uint8_t {
  kGet,  // also pinned reads, and reads of a range
  kExists,
  kTtl,  // and other questions about a key
  // Long reads.
  kGetMany,
  kScan,
  kRandomKey,
  // Writes. First one for each of kMutationNames: see KindOf().
  kSet,
  kTouch = kSet + std::size(kMutationNames),
  kBatch,
  kFlush,
  kSwap,
};
inline constexpr size_t kOperationKinds =
    static_cast<size_t>(OperationKind::kSwap) + 1;

inline OperationKind KindOf(const Mutation& mutation) {
  const bool persists = mutation.kind == Mutation::Kind::kExpire &&
                        mutation.expires_at == WallTime{};
  auto kind = static_cast<size_t>(OperationKind::kSet);
  for (const MutationName& each : kMutationNames) {
    if (each.kind == mutation.kind)
      return static_cast<OperationKind>(kind + persists);
    ++kind;
  }
  return OperationKind::kBatch;  // a check or a message
}

// Names as in Redis' commandstats: "get", "mget", "del", "incrby", "exec"
// for a batch, ...
std::string_view NameOf(OperationKind kind);

// RecordTime() gets its time only if the call is sampled.
constexpr bool IsShortRead(OperationKind kind) {
  return kind <= OperationKind::kTtl;
}

class OperationStats {
 public:
  void CountCall(OperationKind kind) { counts_.Add(static_cast<size_t>(kind)); }
  // Hits and misses count keys: a GetMany adds one for each key that it asked
  // for.
  void CountHits(uint64_t n = 1) { counts_.Add(kHits, n); }
  void CountMisses(uint64_t n = 1) { counts_.Add(kMisses, n); }
  void RecordTime(OperationKind kind, int64_t ns) {
    times_[static_cast<size_t>(kind)].Record(ns);
  }

  uint64_t calls(OperationKind kind) const {
    return counts_.Sum(static_cast<size_t>(kind));
  }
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
