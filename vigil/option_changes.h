// The options that can change while a node runs, and all options by name, as
// text (Redis' CONFIG GET and CONFIG SET).
//
//   node->admin().SetOptions({.max_memory = 1 << 30, .down_after = absl::Seconds(3)});
//
//   auto changes = vigil::ParseOptions({{"max_memory", "1gb"}});
//   if (changes.ok()) status = node->admin().SetOptions(*changes);
//   std::cout << vigil::FormatOptions(node->admin().GetOptions()).at("max_memory");
#ifndef VIGIL_OPTION_CHANGES_H_
#define VIGIL_OPTION_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/options.h"

#pragma GCC visibility push(default)
namespace vigil {

// New values for NodeAdmin::SetOptions. An option that is not set keeps its value.
// Meanings and ranges are those of options.h.
struct OptionChanges {
  // The policy stays as it is: a node that was opened without a limit and without
  // a policy refuses writes at its new limit, unless `eviction` is set, too. What
  // is above a lowered limit is evicted in the background. The log and the
  // buffers keep the sizes that they got from the limit at Open.
  std::optional<size_t> max_memory = {};
  // A new policy begins without knowing which keys were used. The call visits
  // every key, and meanwhile blocks a 64th of them at a time.
  std::optional<Eviction> eviction = {};

  std::optional<int> min_replicas_to_write = {};
  std::optional<Duration> min_replicas_max_lag = {};
  std::optional<uint64_t> max_unreplicated_operations = {};
  std::optional<uint64_t> max_unreplicated_bytes = {};
  std::optional<Duration> max_unreplicated_time = {};
  std::optional<OnUnreplicated> on_unreplicated = {};

  std::optional<Duration> slow_log_threshold = {};
  std::optional<size_t> slow_log_length = {};

  std::optional<int> priority = {};
  // Those of SentinelOptions. The time-outs of replication follow down_after,
  // but its heartbeat stays as it was at Open. So they do not fall below a
  // second, or below the down_after of Open if that is less.
  std::optional<Duration> down_after = {};
  std::optional<Duration> failover_timeout = {};
  std::optional<int> quorum = {};  // 0: a majority

  std::optional<Labels> labels = {};  // replaces all of them
};

// Values by the names of the members of Options and SentinelOptions.
//   numbers    "1048576"; also read: "1mb" and "1MiB" (2^20), "1m" (10^6), and
//              likewise with k and g
//   durations  "300ms", "1.5s", "1h", "0", "inf"
//   bool       "yes", "no"
//   enums      in lower case with hyphens: "allkeys-lru", "s3-fifo", "wait"
//   labels     "http=10.0.0.1:80,zone=west"
using OptionTexts = std::map<std::string, std::string>;

// All options but `security` and the callbacks.
OptionTexts FormatOptions(const Options& options);

// kInvalidArgument: a name is not that of a member of OptionChanges, or a text
// is not a value of its type. Ranges are checked by NodeAdmin::SetOptions.
absl::StatusOr<OptionChanges> ParseOptions(const OptionTexts& texts);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_OPTION_CHANGES_H_
