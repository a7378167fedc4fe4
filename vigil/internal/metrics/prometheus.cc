// Formats a node's status in Prometheus' text format. Simple metrics come from the table in
// status_table.h. This file adds the metrics that are computed, or that have one sample per item of
// a list.
#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "engine/base/escaping.h"
#include "engine/base/sprintf.h"
#include "sentinel/protocol/event_names.h"
#include "vigil/internal/metrics/status_table.h"
#include "vigil/metrics.h"

namespace vigil {
namespace {

using metrics::Counter;
using metrics::Gauge;
using metrics::Metric;

// Writes the text format, in which all samples of a metric follow its one HELP and TYPE.
class Exposition {
 public:
  using LabelList = std::initializer_list<std::pair<const char*, std::string>>;

  // Sets the labels that all further samples have.
  void BeginStore(const NodeStatus& status, LabelList labels) {
    common_.clear();
    Append(labels, common_);
    if (status.server.group.empty()) return;
    Append({{"group", status.server.group}}, common_);
    if (!status.group_id.empty()) Append({{"group_id", status.group_id}}, common_);
    Append({{"node", status.server.node_id}}, common_);
  }

  template <typename T>
  void Add(const Metric& metric, const T& value, LabelList labels = {}, const char* suffix = "") {
    const auto [position, is_new] = positions_.try_emplace(metric.name, texts_.size());
    std::string& text = is_new ? texts_.emplace_back() : texts_[position->second];
    if (is_new) {
      absl::StrAppend(&text, "# HELP vigil_", metric.name, " ", metric.help, "\n# TYPE vigil_",
                      metric.name, " ", metric.type, "\n");
    }
    std::string all = common_;
    if (metric.label) Append({{metric.label, metric.label_value}}, all);
    Append(labels, all);
    absl::StrAppend(&text, "vigil_", metric.name, suffix,
                    all.empty() ? "" : absl::StrCat("{", all, "}"), " ", Number(value), "\n");
  }

  std::string Text() const { return absl::StrJoin(texts_, ""); }

  static std::string Number(uint64_t value) { return absl::StrCat(value); }
  static std::string Number(absl::Duration value) {
    return Sprintf("%.13g", absl::ToDoubleSeconds(value));
  }

 private:
  static void Append(LabelList labels, std::string& to) {
    for (const auto& [name, value] : labels) {
      absl::StrAppend(&to, to.empty() ? "" : ",", name, "=\"",
                      absl::StrReplaceAll(value, {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}}),
                      "\"");
    }
  }

  std::string common_;
  std::vector<std::string> texts_;                // One for each metric, in the order of first use.
  std::map<std::string_view, size_t> positions_;  // In `texts_`, by the metric's name.
};

void ExposeNode(const NodeStatus& s, Exposition& out) {
  out.Add(Gauge("build_info", "The version of the library."), true,
          {{"version", s.server.version}});
  out.Add(Gauge("uptime_seconds", "Time since the node was opened."), s.server.uptime);
  out.Add(Gauge("master", "Whether this node is the master."), s.role.role == NodeRole::kMaster);
  out.Add(Gauge("epoch", "The newest epoch that this node has promised."), s.role.epoch);
  out.Add(Gauge("writable",
                "Whether a master takes this node's writes, and can bring them to a quorum."),
          s.unavailable_reason.empty());
  out.Add(Gauge("storage_healthy", "Whether the disk works and has room."), s.health.ok());
  const std::string& policy = s.memory.policy;
  out.Add(Gauge("memory_evicts",
                "Whether any key may be evicted to make room, or there are entries of caches to "
                "evict in place of keys."),
          policy == "cache-entries" ? s.cache_entries > 0
                                    : policy != "noeviction" && !policy.starts_with("volatile-"));
  if (s.certificate_expiry.has_value()) {
    out.Add(Gauge("certificate_expiry_timestamp_seconds",
                  "When this node's certificate ends, or one that it depends on."),
            absl::ToUnixSeconds(*s.certificate_expiry));
  }
}

void ExposeData(const NodeStatus& s, Exposition& out) {
  for (const KeyspaceStatus& each : s.keyspaces) {
    out.Add(Gauge("database_keys", "Keys of a database that is not empty."), each.keys,
            {{"database", absl::StrCat(each.database)}});
  }
  for (const KeyspaceStatus& each : s.keyspaces) {
    out.Add(Gauge("database_expiring_keys", "Keys of a database that have an expiry."),
            each.expires, {{"database", absl::StrCat(each.database)}});
  }
  if (!s.persistent) return;
  const Metric disk = Gauge("disk_bytes", "Estimated use of the data_dir.");
  out.Add(disk.Where("part", "state"), s.state_disk_bytes);
  out.Add(disk.Where("part", "log"), s.log_disk_bytes);
  out.Add(
      Gauge("last_backup_timestamp_seconds", "When this node last completed a backup; 0: never."),
      absl::ToUnixSeconds(s.last_backup.value_or(absl::UnixEpoch())));
}

// Adds the call count and a latency histogram for each operation. The bucket bounds are the powers
// of four from 256 ns to 4.3 s. They coincide with bounds of the engine's finer buckets, so the
// counts are exact.
void ExposeOperations(const NodeStatus& s, Exposition& out) {
  for (const OperationStatus& each : s.operations) {
    out.Add(Counter("operations_total", "Calls, by their names in Redis."), each.calls,
            {{"operation", each.name}});
  }
  const Metric histogram{
      "histogram", "operation_duration_seconds",
      "Time in the engine, without the wait for an Ack. Of short reads, a sample."};
  for (const OperationStatus& each : s.operations) {
    const Metric times = histogram.Where("operation", each.name.c_str());
    auto bucket = each.buckets.begin();
    uint64_t count = 0;
    for (int bits = 8; bits <= 32; bits += 2) {
      const absl::Duration bound = absl::Nanoseconds(int64_t{1} << bits);
      for (; bucket != each.buckets.end() && bucket->below <= bound; ++bucket)
        count += bucket->count;
      out.Add(times, count, {{"le", Exposition::Number(bound)}}, "_bucket");
    }
    out.Add(times, each.timed, {{"le", "+Inf"}}, "_bucket");
    out.Add(times, each.total, {}, "_sum");
    out.Add(times, each.timed, {}, "_count");
  }
}

// Escapes `name` for use as a label value. Prometheus rejects the whole scrape if a label is not
// valid UTF-8.
std::string LabelOf(const std::string& name) { return Printable(name); }

void ExposeRecipes(const NodeStatus& s, Exposition& out) {
  const Metric jobs = Gauge("queue_jobs", "Jobs of a queue that has any.");
  for (const QueueStatus& each : s.queues) {
    for (const auto& [state, count] : {std::pair("ready", each.ready),
                                       {"running", each.running},
                                       {"delayed", each.delayed},
                                       {"dead", each.dead}})
      out.Add(jobs.Where("state", state), count, {{"queue", LabelOf(each.name)}});
  }
  for (const QueueStatus& each : s.queues) {
    out.Add(Gauge("queue_oldest_age_seconds", "The longest that a job has been ready."),
            each.oldest_age, {{"queue", LabelOf(each.name)}});
  }
  for (const LockStatus& each : s.locks) {
    out.Add(Gauge("lock_held", "Whether a lock has a holder that renews it."),
            each.heartbeat_age < each.ttl,
            {{"lock", LabelOf(each.name)}, {"holder", LabelOf(each.holder)}});
  }
  for (const LockStatus& each : s.locks) {
    out.Add(Gauge("lock_waiters", "Callers that wait for a lock."), each.waiters,
            {{"lock", LabelOf(each.name)}});
  }
}

void ExposeCaches(const NodeStatus& s, Exposition& out) {
  const auto of_each = [&](const Metric& metric, auto member) {
    for (const CacheStatus& each : s.caches)
      out.Add(metric, each.*member, {{"cache", LabelOf(each.name)}});
  };
  const Metric requests = Counter("cache_requests_total", "Keys that a cache was asked for.");
  of_each(requests.Where("result", "hit"), &CacheStatus::hits);
  of_each(requests.Where("result", "stale_hit"), &CacheStatus::stale_hits);
  of_each(requests.Where("result", "miss"), &CacheStatus::misses);
  const Metric misses = Counter("cache_misses_total", "Misses that have a special cause.");
  of_each(misses.Where("cause", "unconfirmed"), &CacheStatus::misses_unconfirmed);
  of_each(misses.Where("cause", "cleared"), &CacheStatus::misses_cleared);
  of_each(misses.Where("cause", "other_tags"), &CacheStatus::misses_other_tags);
  of_each(misses.Where("cause", "slow_load"), &CacheStatus::misses_slow_load);
  of_each(misses.Where("cause", "no_room"), &CacheStatus::misses_no_room);
  of_each(misses.Where("cause", "expired"), &CacheStatus::misses_expired);
  of_each(misses.Where("cause", "other_version"), &CacheStatus::misses_other_version);
  of_each(misses.Where("cause", "rejected"), &CacheStatus::misses_rejected);
  // Write _sum and _count together for each cache, because Prometheus requires the lines of one
  // summary to be adjacent.
  const Metric loads{"summary", "cache_load_duration_seconds",
                     "Time in the loader, for each key that was loaded."};
  for (const CacheStatus& each : s.caches) {
    out.Add(loads, each.load_time, {{"cache", LabelOf(each.name)}}, "_sum");
    out.Add(loads, each.loads, {{"cache", LabelOf(each.name)}}, "_count");
  }
  of_each(Counter("cache_load_errors_total", "Keys whose load has failed."),
          &CacheStatus::load_errors);
  of_each(Counter("cache_dropped_fills_total", "Loaded values that the group has not stored."),
          &CacheStatus::dropped_fills);
  of_each(Counter("cache_oversized_fills_total", "Loaded values that were too large to share."),
          &CacheStatus::oversized_fills);
  of_each(Counter("cache_uncacheable_loads_total", "Loaded values with an invalid tag or ttl."),
          &CacheStatus::uncacheable_loads);
  of_each(Gauge("cache_pending_fills", "Loaded values that only this node has."),
          &CacheStatus::pending_fills);
  of_each(Gauge("cache_pending_bytes", "The memory of the pending fills."),
          &CacheStatus::pending_bytes);
  of_each(Counter("cache_decodes_total", "Values that a cache of shared objects has decoded."),
          &CacheStatus::decodes);
  of_each(Gauge("cache_object_bytes", "The memory of the shared objects."),
          &CacheStatus::object_bytes);
  of_each(
      Gauge("cache_undelivered_invalidations", "Invalidations that the group has not taken yet."),
      &CacheStatus::undelivered_invalidations);
}

void ExposeStoredCaches(const NodeStatus& s, Exposition& out) {
  for (const StoredCache& each : s.stored_caches) {
    const Exposition::LabelList name = {{"cache", LabelOf(each.name)}};
    out.Add(Gauge("cache_stored_entries", "Entries of one cache."), each.entries, name);
    out.Add(Gauge("cache_stored_bytes", "The memory of one cache's entries."), each.bytes, name);
    out.Add(Counter("cache_evictions_total", "Entries of one cache that were evicted."),
            each.evictions, name);
    out.Add(Gauge("cache_open_intents", "Keys and tags whose invalidation the master repeats."),
            each.open_intents, name);
    out.Add(Counter("cache_unfinished_intents_total",
                    "Intents of guards that the group had to finish."),
            each.unfinished_intents, name);
  }
}

void ExposeSentinel(const NodeStatus& s, Exposition& out) {
  if (s.server.group.empty()) return;
  out.Add(Gauge("members", "Members that vote."),
          std::ranges::count_if(s.members, [](const MemberStatus& member) {
            return member.kind != MemberKind::kReadReplica;
          }));
  out.Add(Gauge("promotable_members", "Members that could take the master's place."),
          std::ranges::count(s.candidates, "", &Candidate::ineligible_reason));
  out.Add(Gauge("possible_loss", "Whether the master was promoted without all that a quorum held."),
          !s.possible_loss.empty());
  if (s.role.role == NodeRole::kMaster) {
    out.Add(Gauge("copies", "The master, and the replicas that follow it."),
            1 + std::ranges::count_if(s.replicas, [](const ReplicaStatus& each) {
              return each.linked && !each.syncing;
            }));
    for (const ReplicaStatus& replica : s.replicas) {
      out.Add(Gauge("replica_in_sync", "Whether default writes wait for this replica."),
              replica.in_sync, {{"replica", replica.name}});
    }
  }
  out.Add(Gauge("differing_copies", "Copies that differed in the last check."),
          DifferingCopies(s.last_check).size());
  for (const PeerStatus& peer : s.peers) {
    out.Add(Gauge("peer_up", "Whether another node answers this one."), !peer.sdown,
            {{"peer", peer.name}});
  }
  for (const PeerStatus& peer : s.peers) {
    out.Add(Gauge("peer_refused", "Whether this node or the peer refuses the other."),
            !peer.refusal.empty(), {{"peer", peer.name}});
  }
  if (s.last_failover.has_value()) {
    out.Add(Gauge("last_failover_timestamp_seconds", "When the last failover or attempt ended."),
            absl::ToUnixSeconds(s.last_failover->ended));
    const FailoverReport& last = *s.last_failover;
    const bool unplanned = !last.old_master.empty() && !last.new_master.empty() &&
                           last.cause.find(sentinel::event_names::kHandsOver) == std::string::npos;
    out.Add(Gauge("unplanned_failover_epoch",
                  "The epoch of the last failover; 0 if that was a handover."),
            unplanned ? last.epoch : 0);
  }
}

void ExposeUpgrade(const NodeStatus& s, Exposition& out) {
  static constexpr const char* kCauses[] = {"old_version", "not_connected", "rollback_window"};
  // Skip duplicates, since two nodes may have the same name and a series must be unique.
  std::set<std::pair<std::string, UpgradeHold::Cause>> seen;
  for (const UpgradeHold& hold : s.upgrade_holds) {
    if (!seen.emplace(hold.name, hold.cause).second) continue;
    out.Add(Gauge("upgrade_held", "A node that keeps the group at the older protocol."), true,
            {{"peer", hold.name}, {"cause", kCauses[static_cast<int>(hold.cause)]}});
  }
}

void ExposeStore(const NodeStatus& status, Exposition::LabelList labels, Exposition& out) {
  out.BeginStore(status, labels);
  ExposeNode(status, out);
  metrics::ForEachRow<Metric>(status,
                              [&](const Metric& row, const auto& value) { out.Add(row, value); });
  ExposeData(status, out);
  ExposeOperations(status, out);
  ExposeRecipes(status, out);
  ExposeCaches(status, out);
  ExposeStoredCaches(status, out);
  ExposeSentinel(status, out);
  ExposeUpgrade(status, out);
}

}  // namespace

std::string Metrics(const NodeStatus& status) {
  Exposition out;
  ExposeStore(status, {}, out);
  return out.Text();
}

std::string Metrics(absl::Span<const NodeStatus> stores) {
  Exposition out;
  for (size_t i = 0; i < stores.size(); ++i)
    ExposeStore(stores[i], {{"store", absl::StrCat(i)}}, out);
  return out.Text();
}

}  // namespace vigil
