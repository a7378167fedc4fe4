#include "vigil/internal/config/option_table.h"

#include <array>
#include <charconv>
#include <concepts>
#include <limits>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "vigil/internal/config/layer_options.h"

namespace vigil {
namespace {

// Calls visit(name, option, change) for each member of OptionChanges.
template <typename O, typename C, typename Visit>
void ForEachChangeable(O& o, C& c, Visit visit) {
  // clang-format off
  visit("max_memory", o.max_memory, c.max_memory);
  visit("eviction", o.eviction, c.eviction);
  visit("min_replicas_to_write", o.min_replicas_to_write, c.min_replicas_to_write);
  visit("min_replicas_max_lag", o.min_replicas_max_lag, c.min_replicas_max_lag);
  visit("max_unreplicated_operations", o.max_unreplicated_operations, c.max_unreplicated_operations);
  visit("max_unreplicated_bytes", o.max_unreplicated_bytes, c.max_unreplicated_bytes);
  visit("max_unreplicated_time", o.max_unreplicated_time, c.max_unreplicated_time);
  visit("on_unreplicated", o.on_unreplicated, c.on_unreplicated);
  visit("slow_log_threshold", o.slow_log_threshold, c.slow_log_threshold);
  visit("slow_log_length", o.slow_log_length, c.slow_log_length);
  visit("priority", o.priority, c.priority);
  visit("down_after", o.sentinel.down_after, c.down_after);
  visit("failover_timeout", o.sentinel.failover_timeout, c.failover_timeout);
  visit("quorum", o.sentinel.quorum, c.quorum);
  visit("labels", o.labels, c.labels);
  // clang-format on
}

// Calls visit(name, value) for each of the other options.
template <typename Visit>
void ForEachFixed(const Options& o, Visit visit) {
  visit("group", o.group);
  visit("node_id", o.node_id);
  visit("listen", o.listen);
  visit("members", o.members);
  visit("join", o.join);
  visit("moved_from", o.moved_from);
  visit("autopilot", o.autopilot.has_value());
  visit("replicate_from", o.replicate_from);
  visit("data_dir", o.data_dir);
  visit("fast_fail", o.sentinel.fast_fail);
  visit("unclean_election_after",
        o.sentinel.unclean_election_after.value_or(absl::InfiniteDuration()));
  visit("initial_master", o.sentinel.initial_master);
  visit("isolation_timeout", MakeReplicationOptions(o).isolation_timeout);
  visit("refuse_writes_when_isolated", o.refuse_writes_when_isolated);
  visit("forward_writes", o.forward_writes);
  visit("default_ack", o.default_ack);
  visit("fsync", o.fsync);
  visit("serve_during_full_sync", o.serve_during_full_sync);
  visit("on_storage_failure", o.on_storage_failure);
  visit("databases", o.databases);
  visit("key_bytes_max", o.key_bytes_max);
  visit("value_bytes_max", o.value_bytes_max);
  visit("log_memory_bytes", o.log_memory_bytes);
  visit("log_disk_bytes", o.log_disk_bytes);
  visit("compress_replication", o.compress_replication);
  visit("checkpoint_period", o.checkpoint_period);
  visit("close_timeout", o.close_timeout);
  visit("async_operations_max", o.async_operations_max);
}

// --- The names of enumerators, in the order of their values.

auto NamesOf(Eviction) {
  return std::array{
      "noeviction",   "allkeys-lru",  "allkeys-lfu",     "allkeys-random",
      "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
      "s3-fifo",      "sieve"};
}
auto NamesOf(OnUnreplicated) { return std::array{"wait", "refuse"}; }
auto NamesOf(Ack::Level) {
  return std::array{"memory", "disk", "replicas", "quorum", "quorum-durable"};
}
auto NamesOf(Fsync) { return std::array{"never", "every-second", "always"}; }
auto NamesOf(OnStorageFailure) {
  return std::array{"refuse-writes", "go-on-in-memory"};
}

template <typename T>
concept Enumeration = std::is_enum_v<T>;

// --- Values as text.

std::string TextOf(const std::string& text) { return text; }
std::string TextOf(bool value) { return value ? "yes" : "no"; }
std::string TextOf(std::integral auto number) { return absl::StrCat(number); }
std::string TextOf(absl::Duration time) { return absl::FormatDuration(time); }
std::string TextOf(Enumeration auto value) {
  const auto names = NamesOf(value);
  const auto i = static_cast<size_t>(value);
  return i < names.size() ? names[i] : "unknown";
}
std::string TextOf(Ack ack) {
  return ack.level == Ack::kReplicas ? TextOf(ack.replicas) : TextOf(ack.level);
}
std::string TextOf(const Labels& labels) {
  return absl::StrJoin(labels, ",", absl::PairFormatter("="));
}
std::string TextOf(const std::vector<std::string>& list) {
  return absl::StrJoin(list, ",");
}
std::string TextOf(const std::vector<MemberAddress>& members) {
  return absl::StrJoin(members, ",", [](std::string* out, const auto& member) {
    absl::StrAppend(out, member.name, "=", member.address);
  });
}
template <typename T>
std::string TextOf(const std::optional<T>& value) {
  return TextOf(value.value_or(T{}));
}

// --- Text as values. Each returns what is allowed, if `text` is not.

using Allowed = std::optional<std::string>;

template <std::integral Number>
Allowed ParseValue(const std::string& text, Number& value) {
  // The units of redis.conf, and those of the IEC.
  constexpr std::pair<const char*, Number> kUnits[] = {
      {"", 1},          {"k", 1'000},    {"kb", 1 << 10},  {"kib", 1 << 10},
      {"m", 1'000'000}, {"mb", 1 << 20}, {"mib", 1 << 20}, {"g", 1'000'000'000},
      {"gb", 1 << 30},  {"gib", 1 << 30}};
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, value);
  const std::string unit = absl::AsciiStrToLower(std::string(rest, end));
  for (const auto& [name, factor] : kUnits) {
    if (error != std::errc{} || text[0] == '-' || unit != name ||
        value > std::numeric_limits<Number>::max() / factor)
      continue;
    value *= factor;
    return std::nullopt;
  }
  return "a whole number from 0 on, such as 100 or 64mb";
}

Allowed ParseValue(const std::string& text, absl::Duration& value) {
  if (absl::ParseDuration(text, &value)) return std::nullopt;
  return "a duration with its unit, such as 300ms or 1.5s";
}

template <Enumeration Enum>
Allowed ParseValue(const std::string& text, Enum& value) {
  const auto names = NamesOf(value);
  for (size_t i = 0; i < names.size(); ++i) {
    value = static_cast<Enum>(i);
    if (absl::AsciiStrToLower(text) == names[i]) return std::nullopt;
  }
  return absl::StrJoin(names, ", ");
}

Allowed ParseValue(const std::string& text, Labels& labels) {
  const std::vector<std::string> pairs =
      absl::StrSplit(text, ',', absl::SkipEmpty());
  for (const std::string& pair : pairs) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos) return "name=value,name=value,...";
    labels[pair.substr(0, equals)] = pair.substr(equals + 1);
  }
  return std::nullopt;
}

absl::Status NotChangeable(const std::string& name) {
  const Options options;
  const OptionChanges none;
  std::vector<const char*> names;
  ForEachChangeable(options, none, [&](const char* each, auto&, auto&) {
    names.push_back(each);
  });
  return absl::InvalidArgumentError(
      absl::StrCat("'", name,
                   FormatOptions(options).contains(name)
                       ? "' changes only when the node is opened again"
                       : "' is not an option",
                   "; these change at run time: ", absl::StrJoin(names, ", ")));
}

}  // namespace

Options WithChanges(Options options, const OptionChanges& changes) {
  // The default policy depends on the limit, and must not change with it.
  if (changes.max_memory) options.eviction = options.eviction_policy();
  ForEachChangeable(options, changes,
                    [](const char*, auto& option, const auto& change) {
                      if (change.has_value()) option = *change;
                    });
  if (changes.quorum == 0) options.sentinel.quorum.reset();
  return options;
}

std::string NameOf(Eviction policy) { return TextOf(policy); }

OptionTexts FormatOptions(const Options& options) {
  OptionTexts texts;
  const auto add = [&](const char* name, const auto& value, const auto&...) {
    texts[name] = TextOf(value);
  };
  const OptionChanges none;
  ForEachChangeable(options, none, add);
  ForEachFixed(options, add);
  add("eviction", options.eviction_policy());
  return texts;
}

absl::StatusOr<OptionChanges> ParseOptions(const OptionTexts& texts) {
  const Options unused;
  OptionChanges changes;
  for (const auto& text : texts) {
    bool known = false;
    Allowed allowed;
    ForEachChangeable(unused, changes,
                      [&](const char* name, const auto&, auto& change) {
                        if (text.first != name) return;
                        known = true;
                        allowed = ParseValue(text.second, change.emplace());
                      });
    if (!known) return NotChangeable(text.first);
    if (allowed.has_value()) {
      return absl::InvalidArgumentError(absl::StrCat(
          text.first, " is '", text.second, "'; allowed: ", *allowed));
    }
  }
  return changes;
}

}  // namespace vigil
