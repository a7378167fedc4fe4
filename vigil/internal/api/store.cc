#include "vigil/store.h"

#include <algorithm>

#include "engine/base/reason.h"
#include "vigil/internal/access.h"
#include "vigil/operation.h"

namespace vigil {
namespace {

ScanOptions ScanOfPrefix(std::string_view prefix, int database) {
  // Ask for 1000 keys per page, the most that a client can get in one round trip.
  return {.prefix = std::string(prefix), .count = 1000, .database = database};
}

}  // namespace

absl::StatusOr<std::vector<std::string>> Store::Keys(OneString prefix,
                                                     const ReadOptions& options) const {
  std::vector<std::string> keys;
  const absl::Status scanned = Scan(ScanOfPrefix(prefix, options.database), [&](const auto& page) {
    keys.insert(keys.end(), page.begin(), page.end());
    return true;
  });
  if (!scanned.ok()) return scanned;
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

absl::StatusOr<DeleteManyResult> Store::DeletePrefix(OneString prefix,
                                                     const WriteOptions& options) {
  if (prefix.empty()) {
    return absl::InvalidArgumentError("prefix is empty; to delete all keys, call FlushDatabase");
  }
  if (options.database == kProtectedDatabase) {
    return absl::InvalidArgumentError("keys of the protected database are deleted only by name");
  }
  // Catch up with the master before scanning, because a lagging replica would miss the newest keys.
  // An empty delete returns the end of the master's log, and a read of a nonexistent key then waits
  // until this node has reached that position.
  absl::StatusOr<DeleteManyResult> last = DeleteMany({}, options);
  if (!last.ok()) return last;
  const absl::Status fresh =
      Get("", Freshness::AtLeast(last->receipt), {.database = -1}, options.timeout).status();
  if (!absl::IsNotFound(fresh)) return fresh;

  uint64_t deleted = 0;
  const absl::Status scanned = Scan(ScanOfPrefix(prefix, options.database), [&](const auto& page) {
    if (page.empty()) return true;
    last = DeleteMany(page, options);
    if (last.ok()) deleted += last->deleted;
    return last.ok();
  });
  if (const absl::Status failed = scanned.ok() ? last.status() : scanned; !failed.ok())
    return deleted == 0 ? failed : engine::WithUnknownOutcome(failed);
  last->deleted = deleted;
  return last;
}

}  // namespace vigil
