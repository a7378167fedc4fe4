#include "vigil/internal/cache/cache_backend.h"

#include <utility>

#include "engine/base/reason.h"

namespace vigil {

void CacheBackend::Observe(absl::Span<const CacheQuery> queries, bool, Observed done) {
  const MonoTime confirmed = confirmed_at();
  const LogEnd end = log_end().value();
  const WallTime now = clock().Wall();
  std::vector<Observation> seen;
  seen.reserve(queries.size());
  for (const CacheQuery& query : queries)
    seen.push_back(vigil::Observe(*data(), end, confirmed, query, now));
  done(std::move(seen));
}

Observation CacheBackend::ObserveNow(const CacheQuery& query) {
  Observation seen;
  Observe({&query, 1}, /*may_block=*/true,
          [&](std::vector<Observation> one) { seen = std::move(one.front()); });
  return seen;
}

absl::Status CacheBackend::NoQuorumError() {
  return engine::WithReason(Reason::kNoQuorum,
                            absl::UnavailableError("too few members are in reach for a quorum"));
}

}  // namespace vigil
