// CacheReport: what a node stores for one key of a cache, or why it stores nothing. It is the result
// of the read kInspectRule, which vigil-cli sends to the master.
#ifndef VIGIL_ENGINE_COMMAND_CACHE_REPORT_H_
#define VIGIL_ENGINE_COMMAND_CACHE_REPORT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/time/time.h"
#include "engine/command/command.h"

namespace vigil::engine {

// The read's keys are full keys in kCacheDatabase: the entry, and then any tags whose hashes the
// caller wants to know. The table of rules does not have this name, because a rule could not lock
// the marks of the entry's tags.
inline constexpr internal::RuleId kInspectRule = "cache.inspect";

// The time since a node got a log record.
struct RecordAge {
  static auto Members(auto& self) { return std::tie(self.age, self.is_lower_bound); }

  absl::Duration age;
  bool is_lower_bound = false;  // True if the record came with a start or a full sync.
};

struct CacheReport {
  // The numbers are sent to clients.
  enum class State : uint8_t {
    // The key has no stored entry.
    kUnknown = 0,
    kExpired = 1,
    kEvicted = 2,
    kInvalidated = 3,
    // The key has a stored entry, which is never served.
    kCleared = 4,
    kTagInvalidated = 5,
    kTagMarksMerged = 6,
    kTombstone = 7,
    // The key has a stored entry that reads may serve.
    kValue = 8,
    kNotFound = 9,
  };
  static auto Members(auto& self) {
    return std::tie(self.state, self.written, self.invalidated, self.version, self.fresh_for,
                    self.expires_in, self.tags, self.value, self.named_tags);
  }

  State state = State::kUnknown;
  std::optional<RecordAge> written = {};      // Set if there is a stored entry.
  std::optional<RecordAge> invalidated = {};  // Set if `state` names an invalidation.
  // The remaining fields describe the stored entry. See CacheEntry.
  uint32_t version = 0;
  absl::Duration fresh_for = {};  // Zero or less if the entry is stale.
  absl::Duration expires_in = {};
  std::vector<uint64_t> tags = {};
  std::string value = {};

  std::vector<uint64_t> named_tags = {};  // The MarkId::hash of each tag that the read has named.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_COMMAND_CACHE_REPORT_H_
