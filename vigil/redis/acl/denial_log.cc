#include "vigil/redis/acl/denial_log.h"

#include <algorithm>
#include <utility>

namespace vigil::redis::acl {

void DenialLog::Add(Entry entry, size_t length_max) {
  // As far back as Redis looks.
  constexpr size_t kRecentCount = 10;
  constexpr absl::Duration kRecentTime = absl::Minutes(1);
  entry.object = entry.object.substr(0, kNameBytesMax);
  entry.user = entry.user.substr(0, kNameBytesMax);
  const auto end = entries_.begin() + std::min(kRecentCount, entries_.size());
  const auto alike = std::find_if(entries_.begin(), end, [&](const Entry& old) {
    return old.reason == entry.reason && old.context == entry.context &&
           old.object == entry.object && old.user == entry.user &&
           entry.at - old.at <= kRecentTime;
  });
  entry.id = alike != end ? alike->id : next_id_++;
  entry.first_at = alike != end ? alike->first_at : entry.at;
  if (alike != end) {
    entry.count += alike->count;
    entries_.erase(alike);
  }
  entries_.push_front(std::move(entry));
  if (entries_.size() > length_max) entries_.resize(length_max);
}

}  // namespace vigil::redis::acl
