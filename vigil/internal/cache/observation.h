// Observation: what the stored data say about one key of a cache. A node reads its own data. A
// client sends its queries to the master, in a read that names kObserveRule.
//
// Thread-safety: the functions are thread-safe.
#ifndef VIGIL_INTERNAL_CACHE_OBSERVATION_H_
#define VIGIL_INTERNAL_CACHE_OBSERVATION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/command/command.h"
#include "engine/transaction/cache_reader.h"
#include "replication/protocol/position.h"

namespace vigil {

struct CacheQuery {
  static auto Members(auto& self) { return std::tie(self.key, self.tags); }

  std::string key;                  // in kCacheDatabase
  std::vector<uint64_t> tags = {};  // of the key's pending fill
};

struct Observation {
  static constexpr uint64_t kUnknownMark = engine::CacheReader::kUnknownMark;

  // Returns whether no invalidation in these data is later than a load that began at `began`.
  // `mark` is the last one that concerns the load.
  bool Allows(const LogEnd& began, uint64_t mark) const {
    if (!end.epoch || mark == kUnknownMark) return began == end;
    return began.SameEpochAs(end) && mark <= began.index;
  }

  // Read before the rest. Without an epoch the node has no position, and `index` is any number that
  // changes whenever the data may have changed.
  LogEnd end;
  uint64_t last_mark = kUnknownMark;      // of the key and of its cache
  uint64_t last_tag_mark = kUnknownMark;  // of the query's tags
  std::optional<engine::CacheEntry> stored = {};
};

// `end` must have been read before this call.
Observation Observe(const engine::CacheReader& data, const LogEnd& end, const CacheQuery& query,
                    WallTime now);

// The engine has no such rule. So a master of version 0.4 answers with kInvalidArgument.
inline constexpr internal::RuleId kObserveRule = "cache.observe";

// The `value` of that read, and its result, which may answer only the first queries. The decoders return kUnimplemented for bytes of
// another format.
std::string EncodeQueries(absl::Span<const CacheQuery> queries);
absl::StatusOr<std::vector<CacheQuery>> DecodeQueries(std::string_view bytes);
void EncodeObservation(const Observation& seen, internal::ByteBuffer& result);
absl::StatusOr<std::vector<Observation>> DecodeObservations(std::string_view bytes);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_OBSERVATION_H_
