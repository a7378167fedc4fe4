#include "vigil/internal/cache/load_stamp.h"

#include <algorithm>
#include <functional>
#include <vector>

namespace vigil {

LoadStamp TakeStamp(const CacheRef& ref) {
  return {ref.service->backend().ObserveNow({ref.cache->clear_key}).end,
          ref.service->WithCore(std::mem_fn(&CacheCore::last_sequence))};
}

bool IsCurrent(const CacheRef& ref, const LoadStamp& stamp, std::string_view key,
               absl::Span<const std::string> tags) {
  const CacheQuery query{std::string(ref.cache->entry_prefix).append(key),
                         HashesOfTags(*ref.cache, tags)};
  const CacheCore::Marks marks{engine::MarkId::Of(query.key).hash, ref.cache->hash, query.tags};
  // Ask the core first, because it forgets an invalidation once the stored data show it.
  if (ref.service->WithCore(
          [&](CacheCore& core) { return core.HasInvalidatedSince(marks, stamp.sequence); }))
    return false;
  const Observation seen = ref.service->backend().ObserveNow(query);
  return seen.Allows(stamp.end, std::max(seen.last_mark, tags.empty() ? 0 : seen.last_tag_mark));
}

}  // namespace vigil
