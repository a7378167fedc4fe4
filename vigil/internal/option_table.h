// The table of a node's options: for each its name, its member, its range, whether it changes at
// run time, and its directive in redis.conf.
//
// Options::Validate, SetOptions, ParseOptions, FormatOptions, the redis.conf parser and CONFIG all
// loop over this table. All functions are pure.
#ifndef VIGIL_INTERNAL_OPTION_TABLE_H_
#define VIGIL_INTERNAL_OPTION_TABLE_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "engine/command/acks.h"
#include "vigil/internal/directive_type.h"
#include "vigil/internal/option_text.h"
#include "vigil/options.h"

namespace vigil {

// The upper bounds of the options max_key_bytes, max_value_bytes and priority.
inline constexpr size_t kKeyBytesMax = 64 << 10;
inline constexpr size_t kValueBytesMax = 64 << 20;
inline constexpr int kPriorityMax = 1000;

// One row of the table. A row refers to one field of a particular Options object.
template <typename Member>
struct OptionRow {
  // The type `Member`, or its value type if `Member` is a std::optional.
  using Value = typename decltype(std::optional(std::declval<Member>()))::value_type;

  OptionRow(std::string_view its_path, Member& its_member) : path(its_path), member(its_member) {}

  // Marks the value as invalid unless `holds` is true. `wanted` describes the allowed values for
  // the error message.
  OptionRow& Where(bool holds, std::string wanted) {
    if (!holds) allowed = std::move(wanted);
    return *this;
  }
  // Requires the value to be between `low` and `high` inclusive. An empty std::optional is always
  // valid.
  OptionRow& In(Value low, Value high) {
    const Value value = std::optional(member).value_or(low);
    return Where(value >= low && value <= high,
                 option_text::Format(low) + " to " + option_text::Format(high));
  }
  // Also allows zero. Call it after In. `words` is prepended to the description of the allowed
  // values.
  OptionRow& OrZero(const std::string& words = "") {
    if (member == Value()) allowed.reset();
    if (allowed) allowed->insert(0, words);
    return *this;
  }
  OptionRow& Live(std::optional<Value>& in_changes) {
    change = &in_changes;
    return *this;
  }
  // Names the option's directive in redis.conf. `initial` is Redis' default.
  OptionRow& InRedis(std::string_view name, redis::directives::Type type,
                     std::string_view initial) {
    directive = {name, type, initial};
    return *this;
  }

  // Returns a value to parse into. This is needed because Ack has no default constructor.
  static Value Placeholder() {
    if constexpr (std::is_same_v<Value, Ack>) {
      return Ack::kMemory;
    } else {
      return {};
    }
  }

  // Returns the option's name in OptionTexts, such as "down_after".
  std::string name() const { return std::string(path.substr(path.rfind('.') + 1)); }

  std::string_view path;  // The name in error messages, such as "sentinel.down_after".
  Member& member;
  option_text::Allowed allowed;  // Describes the allowed values. Set only if the value is invalid.
  // The option's field in OptionChanges, or null if the option cannot change at run time.
  std::optional<Value>* change = nullptr;
  struct {
    std::string_view name;  // Empty if Redis has no such directive.
    redis::directives::Type type;
    std::string_view initial;
  } directive = {};
};

// Calls visit(row) for each option except `security` and the callbacks. `members` is the largest
// number of members that the group may have, on which two ranges depend. Names, addresses and lists
// are checked in config/validation.cc.
void ForEachOption(Options& o, OptionChanges& c, auto visit, int members = 1) {
  namespace as = redis::directives;
  using absl::Hours, absl::Milliseconds, absl::Seconds, absl::ZeroDuration;
  using option_text::Format;
  constexpr size_t kMiB = 1 << 20;
  SentinelOptions& s = o.sentinel;
  // The table only displays `members`, `join` and `autopilot`, and never sets them. Their rows
  // therefore refer to these local summaries instead of the fields of `o`.
  std::string listed = Format(o.members);
  std::string join = absl::StrJoin(o.join, ",");
  bool autopilot = o.autopilot.has_value();
  const Ack::Level ack = o.default_ack.level();
  const bool on_disk = internal::AwaitsDisk(o.default_ack);

  // clang-format off
  visit(OptionRow("max_memory", o.max_memory).Live(c.max_memory)
      .InRedis("maxmemory", as::kBytes, "0"));
  visit(OptionRow("eviction", o.eviction).Live(c.eviction)
      .Where(o.eviction_policy() >= Eviction::kNoEviction &&
             o.eviction_policy() <= Eviction::kCacheEntries, "a value of Eviction")
      .InRedis("maxmemory-policy",
               as::Choice("volatile-lru, volatile-lfu, volatile-random, volatile-ttl, "
                          "allkeys-lru, allkeys-lfu, allkeys-random, noeviction, s3-fifo, "
                          "cache-entries"),
               "noeviction"));
  visit(OptionRow("min_replicas_to_write", o.min_replicas_to_write).Live(c.min_replicas_to_write)
      .In(0, members - 1)
      .InRedis("min-replicas-to-write", as::Number(0), "0"));
  visit(OptionRow("min_replicas_max_lag", o.min_replicas_max_lag).Live(c.min_replicas_max_lag)
      .In(Milliseconds(200), Hours(1))
      .InRedis("min-replicas-max-lag", as::Time(Seconds(1), 0, 3600), "10"));
  visit(OptionRow("max_unreplicated_bytes", o.max_unreplicated_bytes)
      .Live(c.max_unreplicated_bytes));
  visit(OptionRow("max_unreplicated_time", o.max_unreplicated_time).Live(c.max_unreplicated_time)
      .In(Milliseconds(10), Hours(1)).OrZero("0 (off), or "));
  visit(OptionRow("slow_log_threshold", o.slow_log_threshold).Live(c.slow_log_threshold)
      .In(ZeroDuration(), absl::InfiniteDuration()));
  visit(OptionRow("slow_log_length", o.slow_log_length).Live(c.slow_log_length).In(0, 100'000));
  visit(OptionRow("priority", o.priority).Live(c.priority).In(0, kPriorityMax)
      .InRedis("replica-priority", as::Number(0), "100"));
  visit(OptionRow("sentinel.down_after", s.down_after).Live(c.down_after)
      .In(Milliseconds(50), Hours(1)));
  visit(OptionRow("sentinel.failover_timeout", s.failover_timeout).Live(c.failover_timeout)
      .In(s.down_after, Hours(1)));
  visit(OptionRow("sentinel.quorum", s.quorum).Live(c.quorum).In(1, members));
  visit(OptionRow("labels", o.labels).Live(c.labels));
  visit(OptionRow("fsync", o.fsync).Live(c.fsync)
      .InRedis("appendfsync", as::Choice("everysec, always, no"), "everysec"));

  visit(OptionRow("group", o.group).InRedis("group-name", as::kText, "redis"));
  visit(OptionRow("node_id", o.node_id));
  visit(OptionRow("listen", o.listen));
  visit(OptionRow("members", listed));
  visit(OptionRow("join", join));
  visit(OptionRow("moved_from", o.moved_from));
  visit(OptionRow("autopilot", autopilot));
  visit(OptionRow("replicate_from", o.replicate_from));
  visit(OptionRow("data_dir", o.data_dir));
  visit(OptionRow("sentinel.fast_fail", s.fast_fail));
  visit(OptionRow("sentinel.unclean_election_after", s.unclean_election_after)
      .In(ZeroDuration(), Hours(24)));
  visit(OptionRow("sentinel.failover_mode", s.failover_mode)
      .In(FailoverMode::kStrict, FailoverMode::kAvailable));
  visit(OptionRow("sentinel.takeover_after", s.takeover_after)
      .In(ZeroDuration(), Hours(24)));
  visit(OptionRow("isolation_timeout", o.isolation_timeout)
      .Where(!o.isolation_timeout ||
             (*o.isolation_timeout >= Milliseconds(20) && *o.isolation_timeout < s.down_after),
             "20ms to less than sentinel.down_after (" + Format(s.down_after) + ")"));
  visit(OptionRow("refuse_writes_when_isolated", o.refuse_writes_when_isolated));
  visit(OptionRow("forward_writes", o.forward_writes));
  visit(OptionRow("default_ack", o.default_ack)
      .Where((ack == Ack::kReplicas || o.default_ack.replicas() == 0) &&
                 (!o.is_private() || (ack != Ack::kReplicas && (!on_disk || !o.data_dir.empty()))),
             "not a combined Ack; in a private store not kReplicas, and one that waits for a disk "
             "only with a data_dir"));
  visit(OptionRow("max_staleness", o.max_staleness)
      .Where(!o.max_staleness || *o.max_staleness >= Seconds(3), "3s or more"));
  visit(OptionRow("default_timeout", o.default_timeout)
      .Where(o.default_timeout > ZeroDuration(), "more than 0"));
  visit(OptionRow("on_storage_failure", o.on_storage_failure));
  visit(OptionRow("databases", o.databases).In(1, kProtectedDatabase)
      .InRedis("databases", as::Number(1, kProtectedDatabase), "16"));
  visit(OptionRow("max_key_bytes", o.max_key_bytes).In(1, kKeyBytesMax));
  visit(OptionRow("max_value_bytes", o.max_value_bytes).In(1, kValueBytesMax)
      .InRedis("max-value-size", as::kBytes, "16777216"));
  visit(OptionRow("max_object_memory", o.max_object_memory));
  visit(OptionRow("log_memory_bytes", o.log_memory_bytes).In(kMiB, 64 * 1024 * kMiB).OrZero());
  visit(OptionRow("log_disk_bytes", o.log_disk_bytes)
      .Where(o.log_disk_bytes >= kMiB, Format(kMiB) + " or more"));
  visit(OptionRow("compress_replication", o.compress_replication));
  visit(OptionRow("checkpoint_period", o.checkpoint_period).In(Milliseconds(100), Hours(168)));
  visit(OptionRow("check_period", o.check_period)
      .Where(o.check_period >= Milliseconds(100), "100ms or more")
      .InRedis("check-period", as::Time(absl::Seconds(1), -1), "600"));
  visit(OptionRow("auto_repair", o.auto_repair).InRedis("auto-repair", as::kFlag, "yes"));
  visit(OptionRow("rollback_window", o.rollback_window)
      .Where(o.rollback_window >= absl::ZeroDuration(), "0 or more")
      .InRedis("rollback-window", as::Time(absl::Seconds(1), -1), "86400"));
  visit(OptionRow("close_timeout", o.close_timeout).In(Milliseconds(100), Hours(1)));
  visit(OptionRow("max_async_operations", o.max_async_operations).In(1, 10'000'000));
  // clang-format on
}

// Returns `options` with `changes` applied, without validating the result.
Options WithChanges(Options options, OptionChanges changes);

// Returns the policy's name for Redis' maxmemory-policy. Redis itself lacks kS3Fifo and
// kCacheEntries.
inline std::string NameOf(Eviction policy) { return option_text::Format(policy); }

}  // namespace vigil

#endif  // VIGIL_INTERNAL_OPTION_TABLE_H_
