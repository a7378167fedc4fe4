// Observation: the result of looking up one cache key in the stored data. It consists of the entry
// and the marks that apply to it. A mark is the log index of the latest invalidation of a key, tag
// or cache.
//
// A node reads its own data. A client sends its queries to the master as a kObserveRule read.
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
#include "vigil/internal/cache/miss_cause.h"

namespace vigil {

struct CacheQuery {
  static auto Members(auto& self) { return std::tie(self.key, self.tags); }

  std::string key;                  // The full key in kCacheDatabase.
  std::vector<uint64_t> tags = {};  // The tags of the key's loaded but not yet stored value.
};

struct Observation {
  static constexpr uint64_t kUnknownMark = engine::CacheReader::kUnknownMark;

  // Returns true if the observed data have no invalidation later than a load that began at `began`.
  // `mark` is the latest mark that applies to the load.
  bool Allows(const LogEnd& began, uint64_t mark) const;

  // The end of the log, read before the other fields. If it has no epoch, the node has no position,
  // and `index` is an arbitrary number that changes whenever the data may have changed.
  LogEnd end;
  uint64_t last_mark = kUnknownMark;      // The later of the key's and the cache's marks.
  uint64_t last_tag_mark = kUnknownMark;  // The latest mark of any of the query's tags.
  std::optional<engine::CacheEntry> stored = {};

  // The remaining fields are not encoded.
  //
  // The observed data have every invalidation that a quorum acknowledged before this time, which is
  // on the reader's clock. {} if no such time is known.
  MonoTime confirmed_at = {};
  MissCause cause = MissCause::kOrdinary;  // Why `stored` is empty.
};

// Returns the time until which a value may be served if it was known to be current at `as_of`,
// which is {} for never (rule 7 in README.md).
inline MonoTime TrustedUntil(MonoTime as_of, absl::Duration max_staleness) {
  if (max_staleness == absl::InfiniteDuration()) return MonoTime::InfiniteFuture();
  return as_of == MonoTime{} ? MonoTime{INT64_MIN} : as_of + max_staleness;
}

// Convert Observation::confirmed_at to an age and back, because a client has another clock than the
// master. The age is rounded up.
uint64_t ToAgeMs(MonoTime confirmed_at, MonoTime now);
MonoTime FromAgeMs(uint64_t age_ms, MonoTime asked_at);

// Looks up `query` in `data`. `end` is the end of the log. Both `end` and `confirmed_at` must have
// been read before this call.
Observation Observe(const engine::CacheReader& data, const LogEnd& end, MonoTime confirmed_at,
                    const CacheQuery& query, WallTime now);
// Like Observe(), but does not look for the entry, and allocates nothing. `cache` and `tags` are
// values of MarkId::hash.
Observation ObserveMarks(const engine::CacheReader& data, const LogEnd& end, MonoTime confirmed_at,
                         std::string_view key, uint64_t cache, absl::Span<const uint64_t> tags);

// The name of the read that carries a client's queries. The engine has no operation of this name.
inline constexpr internal::RuleId kObserveRule = "cache.observe";

// These functions encode and decode the `value` of a kObserveRule read and its result. The result
// may answer only a prefix of the queries. The decoders return kUnimplemented for an unknown
// format.
std::string EncodeQueries(absl::Span<const CacheQuery> queries);
absl::StatusOr<std::vector<CacheQuery>> DecodeQueries(std::string_view bytes);
void EncodeObservation(const Observation& seen, internal::ByteBuffer& result);
absl::StatusOr<std::vector<Observation>> DecodeObservations(std::string_view bytes);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_OBSERVATION_H_
