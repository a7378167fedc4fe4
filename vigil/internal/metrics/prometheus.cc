// Implements vigil/metrics.h. Names follow prometheus.io/docs/practices/naming:
// base units, and _total for counters. They are an interface: dashboards and alert
// rules break if one changes.
#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "vigil/metrics.h"

namespace vigil {
namespace {

// Writes the text format. All samples of a metric must follow its heading, which
// is left out if there are none.
class Exposition {
 public:
  using LabelList = std::initializer_list<std::pair<const char*, std::string>>;

  explicit Exposition(const ServerStatus& server) {
    if (!server.group.empty())
      Append({{"group", server.group}, {"node", server.node_id}}, common_);
  }

  // Begins a metric, whose samples Add() writes.
  void Begin(const char* type, const char* name, const char* help) {
    name_ = absl::StrCat("vigil_", name);
    heading_ = absl::StrCat("# HELP ", name_, " ", help, "\n# TYPE ", name_,
                            " ", type, "\n");
  }
  template <typename T>
  void Add(const T& value, LabelList labels = {}, const char* suffix = "") {
    std::string all = common_;
    Append(labels, all);
    absl::StrAppend(&text_, std::exchange(heading_, {}), name_, suffix,
                    all.empty() ? "" : absl::StrCat("{", all, "}"), " ",
                    Number(value), "\n");
  }

  // Metrics of one sample.
  template <typename T>
  void Gauge(const char* name, const char* help, const T& value) {
    Begin("gauge", name, help);
    Add(value);
  }
  template <typename T>
  void Counter(const char* name, const char* help, const T& value) {
    Begin("counter", name, help);
    Add(value);
  }

  std::string Take() { return std::move(text_); }

  static std::string Number(uint64_t value) { return absl::StrCat(value); }
  static std::string Number(absl::Duration value) {
    return absl::StrFormat("%.13g", absl::ToDoubleSeconds(value));
  }

 private:
  static void Append(LabelList labels, std::string& to) {
    for (const auto& [name, value] : labels) {
      absl::StrAppend(
          &to, to.empty() ? "" : ",", name, "=\"",
          absl::StrReplaceAll(value,
                              {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}}),
          "\"");
    }
  }

  std::string common_;
  std::string name_;
  std::string heading_;
  std::string text_;
};

void ExposeNode(const NodeStatus& s, Exposition& out) {
  out.Begin("gauge", "build_info", "The version of the library.");
  out.Add(true, {{"version", s.server.version}});
  out.Gauge("uptime_seconds", "Time since the node was opened.",
            s.server.uptime);
  out.Gauge("master", "Whether this node is the master.",
            s.role.role == NodeRole::kMaster);
  out.Gauge("epoch", "The newest epoch that this node has promised.",
            s.role.epoch);
  out.Gauge("writable",
            "Whether a master takes this node's writes, and can bring them to "
            "a quorum.",
            s.obstacle.empty());
  out.Gauge("storage_healthy", "Whether the disk works and has room.",
            s.health.ok());
  out.Counter("dropped_log_lines_total",
              "Lines that the logger was too slow for.", s.dropped_log_lines);
  out.Counter("callback_exceptions_total",
              "Exceptions that callbacks of the application threw.",
              s.callback_exceptions);
}

void ExposeData(const NodeStatus& s, Exposition& out) {
  out.Gauge("keys", "Keys in all databases.", s.keys);
  out.Begin("gauge", "database_keys", "Keys of a database that is not empty.");
  for (const KeyspaceStatus& each : s.keyspaces)
    out.Add(each.keys, {{"database", absl::StrCat(each.database)}});
  out.Begin("gauge", "database_expiring_keys", "Those of them with an expiry.");
  for (const KeyspaceStatus& each : s.keyspaces)
    out.Add(each.expires, {{"database", absl::StrCat(each.database)}});
  out.Counter("keyspace_hits_total", "Keys that reads have found.", s.hits);
  out.Counter("keyspace_misses_total", "Keys that reads have not found.",
              s.misses);
  out.Counter("expired_keys_total", "Expired keys that this node has deleted.",
              s.expired_keys);
  out.Counter("evicted_keys_total", "Keys that this node has evicted.",
              s.evicted_keys);
  out.Gauge("memory_used_bytes", "The memory that max_memory limits.",
            s.memory.used_bytes);
  out.Gauge("memory_limit_bytes", "The option max_memory; 0: no limit.",
            s.memory.limit_bytes);
  out.Gauge("memory_footprint_bytes",
            "About what the node adds to its process.", s.memory.total_bytes);
  out.Begin("gauge", "disk_bytes", "Estimated use of the data_dir.");
  if (s.persistent) {
    out.Add(s.state_disk_bytes, {{"part", "state"}});
    out.Add(s.log_disk_bytes, {{"part", "log"}});
  }
}

// The bounds of the buckets are the powers of four from 256 ns to 4.3 s. They are
// bounds of the engine's finer buckets, too, so the counts are exact.
void ExposeOperations(const NodeStatus& s, Exposition& out) {
  out.Begin("counter", "operations_total", "Calls, by their names in Redis.");
  for (const OperationStatus& each : s.operations)
    out.Add(each.calls, {{"operation", each.name}});
  out.Begin("histogram", "operation_duration_seconds",
            "Time in the engine, without the wait for an Ack. Of short reads, "
            "a sample.");
  for (const OperationStatus& each : s.operations) {
    auto bucket = each.buckets.begin();
    uint64_t count = 0;
    for (int bits = 8; bits <= 32; bits += 2) {
      const absl::Duration bound = absl::Nanoseconds(int64_t{1} << bits);
      for (; bucket != each.buckets.end() && bucket->below <= bound; ++bucket)
        count += bucket->count;
      out.Add(count,
              {{"operation", each.name}, {"le", Exposition::Number(bound)}},
              "_bucket");
    }
    out.Add(each.timed, {{"operation", each.name}, {"le", "+Inf"}}, "_bucket");
    out.Add(each.total, {{"operation", each.name}}, "_sum");
    out.Add(each.timed, {{"operation", each.name}}, "_count");
  }
}

void ExposeWrites(const NodeStatus& s, Exposition& out) {
  const BackPressureStatus& pressure = s.back_pressure;
  out.Begin("counter", "refused_writes_total", "Writes that were not applied.");
  out.Add(pressure.refused.memory, {{"reason", "memory"}});
  out.Add(pressure.refused.log_full, {{"reason", "log_full"}});
  out.Add(pressure.refused.unreplicated, {{"reason", "unreplicated"}});
  out.Add(pressure.refused.replicas, {{"reason", "replicas"}});
  out.Add(pressure.refused.quorum, {{"reason", "quorum"}});
  out.Add(pressure.refused.not_master, {{"reason", "not_master"}});
  out.Add(pressure.refused.storage, {{"reason", "storage"}});
  out.Counter("delayed_writes_total", "Writes that back-pressure has held up.",
              pressure.delayed_writes);
  out.Counter("write_delay_seconds_total", "The time that they have waited.",
              pressure.delayed);
  out.Gauge("log_backlog_bytes",
            "Log that is not yet handed to the operating system.",
            pressure.backlog_bytes);
  out.Counter("forwarded_writes_total",
              "Writes that this node has sent to the master.",
              s.forwarding.sent);
  out.Begin("counter", "forwarded_write_errors_total",
            "Those of them that failed.");
  out.Add(s.forwarding.refused, {{"outcome", "refused"}});
  out.Add(s.forwarding.unknown, {{"outcome", "unknown"}});
  out.Counter("dropped_writes_total",
              "Writes of this node that a failover has lost.",
              s.dropped_writes);
}

void ExposeReplication(const NodeStatus& s, Exposition& out) {
  out.Begin("gauge", "log_index", "The last record that has reached a stage.");
  out.Add(s.last_index, {{"stage", "appended"}});
  out.Add(s.persisted_index, {{"stage", "persisted"}});
  out.Add(s.durable_index, {{"stage", "durable"}});
  out.Add(s.commit_index, {{"stage", "committed"}});
  out.Counter("full_syncs_total", "Full syncs of this node.", s.full_syncs);
  out.Counter("rewinds_total", "Rewinds of this node.", s.rewinds);
  if (s.role.role == NodeRole::kMaster) {
    out.Gauge("good_replicas", "Replicas that count for min_replicas_to_write.",
              static_cast<uint64_t>(s.good_replicas));
    out.Gauge("unreplicated_records", "Records that a failover could lose.",
              s.unreplicated.operations);
    out.Gauge("unreplicated_bytes", "Their size.", s.unreplicated.bytes);
    out.Gauge("unreplicated_age_seconds", "The age of the oldest of them.",
              s.unreplicated.age);
    out.Gauge("missing_records",
              "Records of the previous master that this one never got.",
              s.missing_records);
  } else {
    out.Gauge("replication_linked", "Whether this replica's stream is up.",
              s.linked);
    out.Gauge("replication_syncing",
              "Whether it is in a full sync or a rewind.", s.syncing);
    out.Gauge("replication_lag_records", "Records that it knows to be missing.",
              s.lag);
  }
}

void ExposeSentinel(const NodeStatus& s, Exposition& out) {
  if (s.server.group.empty()) return;
  out.Gauge("sentinel_odown", "Whether a quorum sees the master down.",
            s.odown);
  out.Gauge("sentinel_tilt",
            "Whether the sentinel distrusts its timers after a stall.", s.tilt);
  out.Gauge("members", "Members that vote.",
            static_cast<uint64_t>(std::ranges::count_if(
                s.members, [](const MemberStatus& member) {
                  return member.kind != MemberKind::kReadReplica;
                })));
  out.Gauge("promotable_members", "Members that could take the master's place.",
            static_cast<uint64_t>(
                std::ranges::count(s.candidates, "", &Candidate::obstacle)));
  out.Gauge("possible_loss",
            "Whether the master was promoted without all that a quorum held.",
            uint64_t{!s.possible_loss.empty()});
  out.Begin("gauge", "peer_up", "Whether another node answers this one.");
  for (const PeerStatus& peer : s.peers)
    out.Add(!peer.sdown, {{"peer", peer.name}});
  out.Begin("gauge", "peer_refused",
            "Whether one of the two refuses the other.");
  for (const PeerStatus& peer : s.peers)
    out.Add(!peer.refusal.empty(), {{"peer", peer.name}});
  if (s.last_failover.has_value()) {
    out.Gauge(
        "last_failover_timestamp_seconds",
        "When the last failover or attempt ended.",
        static_cast<uint64_t>(absl::ToUnixSeconds(s.last_failover->ended)));
  }
}

}  // namespace

std::string Metrics(const NodeStatus& status) {
  Exposition out(status.server);
  ExposeNode(status, out);
  ExposeData(status, out);
  ExposeOperations(status, out);
  ExposeWrites(status, out);
  ExposeReplication(status, out);
  ExposeSentinel(status, out);
  return out.Take();
}

}  // namespace vigil
