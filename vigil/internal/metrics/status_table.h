// The table of a node's status: a row for each member of NodeStatus, and of the structs in it that
// hold counters.
//
//   row("hits", s.hits,                     JSON and the admin service
//       Info{kStats, "keyspace_hits"},      a line of INFO
//       Counter("keyspace_hits_total",      a metric for Prometheus
//               "Keys that reads have found."));
//
// All columns except the first two are optional. INFO prints the rows in table order. info.cc and
// prometheus.cc have their own code for strings, lists, and values computed from several members.
// tests/vigil/rpc/wire_test.cc fails if a member has no row.
//
// Dashboards and alert rules break if a name changes. docs/compatibility.md lists the names that
// must not change, and the changelog must mention a change of any other.
#ifndef VIGIL_INTERNAL_METRICS_STATUS_TABLE_H_
#define VIGIL_INTERNAL_METRICS_STATUS_TABLE_H_

#include <concepts>
#include <tuple>
#include <type_traits>

#include "engine/base/tuple.h"
#include "vigil/status.h"

namespace vigil::metrics {

// The next three types describe a line of INFO. A line uses Redis' field name if Redis has a field
// with the same meaning.
enum Section {
  kMemory,
  kPersistence,
  kStats,
  kReplication,
  kForwarding,
  kErrorstats,
  kCaches,
};
enum MetricUnit {
  kNumber,
  kHumanBytes,  // Adds a second line, as in "used_memory_human:1.50M".
  kErrors,      // Printed as "count=3", and omitted if zero.
  kMilliseconds,
  kMicroseconds,
};
struct Info {
  Section section;
  const char* name;
  MetricUnit unit = kNumber;
};

// A metric, named as prometheus.io/docs/practices/naming says: base units, and _total for counters.
// Rows that differ only in the label must follow each other.
struct Metric {
  Metric Where(const char* key, const char* value) const { return {type, name, help, key, value}; }

  const char* type;
  const char* name;  // Excludes the prefix "vigil_".
  const char* help;
  const char* label = nullptr;
  const char* label_value = nullptr;
};
inline Metric Counter(const char* name, const char* help) { return {"counter", name, help}; }
inline Metric Gauge(const char* name, const char* help) { return {"gauge", name, help}; }

// A condition on a row. INFO and Prometheus omit the row unless `holds` is true.
struct Only {
  bool holds;
};

void VisitFields(MaybeConst<MemoryStatus> auto& s, auto&& row) {
  row("used_bytes", s.used_bytes, Info{kMemory, "used_memory", kHumanBytes},
      Gauge("memory_used_bytes", "The memory that max_memory limits."));
  row("entries_bytes", s.entries_bytes, Info{kMemory, "used_memory_dataset"});
  row("table_bytes", s.table_bytes, Info{kMemory, "used_memory_table"});
  row("overhead_bytes", s.overhead_bytes);
  row("log_bytes", s.log_bytes, Info{kMemory, "log_memory"});
  row("free_bytes", s.free_bytes, Info{kMemory, "free_memory"});
  row("storage_bytes", s.storage_bytes, Info{kMemory, "storage_memory"});
  row("staging_bytes", s.staging_bytes, Info{kMemory, "staging_memory"});
  row("forwarding_bytes", s.forwarding_bytes, Info{kMemory, "forwarding_memory"});
  row("total_bytes", s.total_bytes, Info{kMemory, "total_memory", kHumanBytes},
      Gauge("memory_footprint_bytes", "About what the node adds to its process."));
  row("unfreed_values", s.unfreed_values, Info{kMemory, "lazyfree_pending_objects"});
  row("unfreed_bytes", s.unfreed_bytes, Info{kMemory, "lazyfree_pending_bytes"});
  row("freed_values", s.freed_values, Info{kMemory, "lazyfreed_objects"});
  row("limit_bytes", s.limit_bytes, Info{kMemory, "maxmemory", kHumanBytes},
      Gauge("memory_limit_bytes", "The option max_memory; 0: no limit."));
  row("policy", s.policy);
  row("warning", s.warning);
  row("fragmentation", s.fragmentation);
}

// The rows that count refused writes. OOM, NOREPLICAS, READONLY and MISCONF are Redis' error names,
// and the other names are Vigil's own.
void VisitFields(MaybeConst<RefusedWrites> auto& s, auto&& row) {
  const auto refused = [&](const char* reason, auto& count, const char* error) {
    row(reason, count, Info{kErrorstats, error, kErrors},
        Counter("refused_writes_total", "Writes that were not applied.").Where("reason", reason));
  };
  refused("memory", s.memory, "errorstat_OOM");
  refused("replicas", s.replicas, "errorstat_NOREPLICAS");
  refused("not_master", s.not_master, "errorstat_READONLY");
  refused("storage", s.storage, "errorstat_MISCONF");
  refused("log_full", s.log_full, "errorstat_LOGFULL");
  refused("unreplicated", s.unreplicated, "errorstat_UNREPLICATED");
  refused("quorum", s.quorum, "errorstat_NOQUORUM");
}

void VisitFields(MaybeConst<BackPressureStatus> auto& s, auto&& row) {
  row("backlog_bytes", s.backlog_bytes,
      Gauge("log_backlog_bytes", "Log that is not yet handed to the operating system."));
  row("waiting_writes", s.waiting_writes, Info{kStats, "waiting_writes"});
  row("delayed_writes", s.delayed_writes, Info{kStats, "delayed_writes"},
      Counter("delayed_writes_total", "Writes that back-pressure has held up."));
  row("delayed", s.delayed, Info{kStats, "delayed_writes_usec", kMicroseconds},
      Counter("write_delay_seconds_total",
              "Time that writes have waited because of back-pressure."));
  row("refused", s.refused);
  row("deferred_fill_batches", s.deferred_fill_batches, Info{kStats, "deferred_fill_batches"},
      Counter("deferred_fill_batches_total",
              "Batches of loaded values for which the group had no spare capacity."));
}

void VisitFields(MaybeConst<UnreplicatedStatus> auto& s, auto&& row) {
  row("operations", s.operations, Info{kReplication, "unreplicated_operations"},
      Gauge("unreplicated_records", "Records that a failover could lose."));
  row("bytes", s.bytes, Info{kReplication, "unreplicated_bytes"},
      Gauge("unreplicated_bytes", "Bytes of the records that a failover could lose."));
  row("age", s.age, Info{kReplication, "unreplicated_age_ms", kMilliseconds},
      Gauge("unreplicated_age_seconds", "Age of the oldest record that a failover could lose."));
}

void VisitFields(MaybeConst<ForwardingStatus> auto& s, auto&& row) {
  const Metric errors = Counter("forwarded_write_errors_total", "Forwarded writes that failed.");
  row("sent", s.sent, Info{kForwarding, "forwarded_writes"},
      Counter("forwarded_writes_total", "Writes that this node has sent to the master."));
  row("retried", s.retried, Info{kForwarding, "forwarded_writes_retried"});
  row("deduplicated", s.deduplicated, Info{kForwarding, "forwarded_writes_deduplicated"});
  row("refused", s.refused, Info{kForwarding, "forwarded_writes_refused"},
      errors.Where("outcome", "refused"));
  row("unknown", s.unknown, Info{kForwarding, "forwarded_writes_unknown"},
      errors.Where("outcome", "unknown"));
  row("in_flight", s.in_flight, Info{kForwarding, "forwarded_writes_in_flight"});
  row("waiting", s.waiting, Info{kForwarding, "forwarded_writes_waiting"});
  row("received", s.received, Info{kForwarding, "forwarded_writes_received"});
  row("duplicates", s.duplicates, Info{kForwarding, "forwarded_writes_duplicates"});
}

// --- The rows of NodeStatus itself, split over three functions.

void VisitStore(auto& s, auto&& row) {
  const Metric index = Gauge("log_index", "The last record that has reached a stage.");
  row("persistent", s.persistent, Info{kPersistence, "persistent"});
  row("last_index", s.last_index, Info{kPersistence, "last_index"},
      index.Where("stage", "appended"));
  row("persisted_index", s.persisted_index, Info{kPersistence, "persisted_index"},
      index.Where("stage", "persisted"));
  row("durable_index", s.durable_index, Info{kPersistence, "durable_index"},
      index.Where("stage", "durable"));
  row("commit_index", s.commit_index, Info{kReplication, "commit_index"},
      index.Where("stage", "committed"));
  row("log_first_index", s.log_first_index, Info{kPersistence, "log_first_index_in_memory"});
  row("state_disk_bytes", s.state_disk_bytes, Info{kPersistence, "state_disk_bytes"});
  row("log_disk_bytes", s.log_disk_bytes, Info{kPersistence, "log_disk_bytes"});
  row("checkpoint_index", s.checkpoint_index, Only{s.persistent},
      Info{kPersistence, "checkpoint_index"});
  row("keys", s.keys, Gauge("keys", "Keys in all databases."));
  row("keyspaces", s.keyspaces);
  row("memory", s.memory);
  row("health", s.health);
  row("tasks", s.tasks);
  row("big_keys", s.big_keys);
  row("server", s.server);
  row("certificate_expiry", s.certificate_expiry);
  row("last_backup", s.last_backup);
}

void VisitActivity(auto& s, auto&& row) {
  row("hits", s.hits, Info{kStats, "keyspace_hits"},
      Counter("keyspace_hits_total", "Keys that reads have found."));
  row("misses", s.misses, Info{kStats, "keyspace_misses"},
      Counter("keyspace_misses_total", "Keys that reads have not found."));
  row("failed_logins", s.failed_logins, Info{kStats, "failed_logins"},
      Counter("failed_logins_total",
              "Callers of the group's protocol that were refused for their credentials."));
  row("dropped_log_lines", s.dropped_log_lines, Info{kStats, "dropped_log_lines"},
      Counter("dropped_log_lines_total", "Lines that the logger was too slow for."));
  row("callback_exceptions", s.callback_exceptions, Info{kStats, "callback_exceptions"},
      Counter("callback_exceptions_total", "Exceptions that callbacks of the application threw."));
  row("expired_keys", s.expired_keys, Info{kStats, "expired_keys"},
      Counter("expired_keys_total", "Expired keys that this node has deleted."));
  row("evicted_keys", s.evicted_keys, Info{kStats, "evicted_keys"},
      Counter("evicted_keys_total", "Keys that this node has evicted."));
  row("back_pressure", s.back_pressure);
  row("full_syncs", s.full_syncs, Info{kStats, "full_syncs_taken"},
      Counter("full_syncs_total", "Full syncs of this node."));
  row("resumed_full_syncs", s.resumed_full_syncs, Info{kStats, "full_syncs_resumed"});
  row("rewinds", s.rewinds, Info{kStats, "rewinds_taken"},
      Counter("rewinds_total", "Rewinds of this node."));
  row("repairs", s.repairs, Info{kStats, "repairs"},
      Counter("repairs_total", "Times that this node gave up damaged data."));
  row("dropped_writes", s.dropped_writes, Info{kStats, "dropped_writes"},
      Counter("dropped_writes_total", "Writes of this node that a failover has lost."));
  row("dropped_bytes", s.dropped_bytes, Info{kStats, "dropped_bytes"});
  row("dropped_records_unread", s.dropped_records_unread, Info{kStats, "dropped_records_unread"});
  row("dropped_file", s.dropped_file);
  row("forwarding", s.forwarding);
  row("operations", s.operations);
  row("slow_log", s.slow_log);
  row("hot_keys", s.hot_keys);
  row("watchers", s.watchers);
  row("queues", s.queues);
  row("locks", s.locks);
  row("caches", s.caches);
  row("stored_caches", s.stored_caches);
  row("cache_entries", s.cache_entries, Info{kCaches, "cache_entries"},
      Gauge("cache_entries", "Stored entries of all caches."));
  row("confirmed", s.confirmed, Info{kCaches, "confirmed"},
      Gauge("confirmed", "1 if a quorum has confirmed this node's data within ten seconds."));
  row("cache_node", s.cache_node);
  const Only cache_node{s.cache_node};
  row("foundings", s.foundings, cache_node, Info{kCaches, "cache_node_foundings"},
      Counter("cache_node_foundings_total", "Groups that this CacheNode has founded."));
  row("restarts", s.restarts, cache_node, Info{kCaches, "cache_node_restarts"},
      Counter("cache_node_restarts_total", "Times that this CacheNode has started over."));
  row("merges", s.merges, cache_node, Info{kCaches, "cache_node_merges"},
      Counter("cache_node_merges_total", "Times that this CacheNode has left one of two groups."));
  row("new_groups", s.new_groups, cache_node, Info{kCaches, "cache_node_new_groups"},
      Counter("cache_node_new_groups_total",
              "Times that this CacheNode's group was replaced, with its sessions and locks."));
}

void VisitGroup(auto& s, auto&& row) {
  const Only master{s.role.role == NodeRole::kMaster};
  const Only replica{!master.holds};
  const Only in_group{!s.server.group.empty()};
  row("missing_records", s.missing_records, master, Info{kReplication, "missing_records"},
      Gauge("missing_records", "Records of the previous master that this one never got."));
  row("good_replicas", s.good_replicas, master, Info{kReplication, "min_slaves_good_slaves"},
      Gauge("good_replicas", "Replicas that count for min_replicas_to_write."));
  row("unreplicated", s.unreplicated, master);
  row("linked", s.linked, replica,
      Gauge("replication_linked", "Whether this replica's stream is up."));
  row("syncing", s.syncing, replica,
      Gauge("replication_syncing", "Whether this replica is in a full sync or a rewind."));
  row("lag", s.lag, replica,
      Gauge("replication_lag_records", "Records by which this replica lags the master."));
  row("in_sync", s.in_sync, Info{kReplication, "in_sync"},
      Gauge("in_sync", "Whether default writes wait for this node, as far as it knows."));
  row("odown", s.odown, in_group,
      Gauge("sentinel_odown", "Whether a quorum sees the master down."));
  row("tilt", s.tilt, in_group,
      Gauge("sentinel_tilt", "Whether the sentinel distrusts its timers after a stall."));
  row("role", s.role);
  row("loading", s.loading);
  row("refuses_reads", s.refuses_reads, in_group, Info{kReplication, "refuses_reads"},
      Gauge("refuses_reads", "Whether plain reads fail on this node."));
  row("chained", s.chained);
  row("formed", s.formed);
  row("retired", s.retired);
  row("accepts_writes", s.accepts_writes);
  row("refusal", s.refusal);
  row("replicas", s.replicas);
  row("lineage", s.lineage);
  row("group_id", s.group_id);
  row("protocol", s.protocol, Info{kReplication, "group_protocol"},
      Gauge("group_protocol", "The protocol that the group uses."));
  row("newest_protocol", s.newest_protocol, Info{kReplication, "newest_protocol"},
      Gauge("newest_protocol", "The newest protocol that this node knows."));
  row("upgrade_holds", s.upgrade_holds);
  row("kind", s.kind);
  row("members", s.members);
  row("members_version", s.members_version);
  row("members_change", s.members_change);
  row("peers", s.peers);
  row("failover", s.failover);
  row("last_failover", s.last_failover);
  row("last_check", s.last_check);
  row("candidates", s.candidates);
  row("unavailable_reason", s.unavailable_reason);
  row("possible_loss", s.possible_loss);
  row("default_ack", s.default_ack);
  row("failover_mode", s.failover_mode);
  row("failover_mode_warning", s.failover_mode_warning);
  row("limits_warning", s.limits_warning);
  row("alarm", s.alarm);
  const Only witnessed{s.witnesses > 0 || s.witnesses_needed > 0};
  row("witnesses", s.witnesses, witnessed, Info{kReplication, "witnesses"},
      Gauge("witnesses", "Sentinels or witnesses that this node hears."));
  row("witnesses_needed", s.witnesses_needed, witnessed, Info{kReplication, "witnesses_needed"},
      Gauge("witnesses_needed", "Sentinels or witnesses that must agree."));
}

void VisitFields(MaybeConst<NodeStatus> auto& s, auto&& row) {
  VisitStore(s, row);
  VisitActivity(s, row);
  VisitGroup(s, row);
}

template <typename T>
concept HasRows = requires(const T& value) {
  VisitFields(value, nullptr);
};
template <typename T, typename... Types>
concept OneOf = (std::same_as<T, Types> || ...);

// Calls show(column, value) for each row that has a `Column`: an Info or a Metric.
template <typename Column>
void ForEachRow(const HasRows auto& status, const auto& show) {
  VisitFields(status,
              [&]<typename T, typename... Columns>(const char*, const T& value, Columns... all) {
                [[maybe_unused]] const std::tuple<Columns...> columns{all...};
                if constexpr (OneOf<Only, Columns...>) {
                  if (!std::get<Only>(columns).holds) return;
                }
                if constexpr (OneOf<Column, Columns...>) show(std::get<Column>(columns), value);
                if constexpr (HasRows<T>) ForEachRow<Column>(value, show);
              });
}

}  // namespace vigil::metrics

#endif  // VIGIL_INTERNAL_METRICS_STATUS_TABLE_H_
