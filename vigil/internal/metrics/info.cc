#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "engine/base/escaping.h"
#include "engine/base/sprintf.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/metrics/status_table.h"
#include "vigil/internal/option_text.h"
#include "vigil/metrics.h"

namespace vigil {
namespace {

absl::string_view View(std::string_view text) { return {text.data(), text.size()}; }

std::string Quoted(const std::string& key) { return absl::StrCat("\"", Printable(key), "\""); }

// Formats a size like Redis' bytesToHuman: "512B", "1.50M".
std::string Human(uint64_t bytes) {
  if (bytes < 1024) return absl::StrCat(bytes, "B");
  double size = static_cast<double>(bytes) / 1024;
  const char* unit = "KMGTP";
  for (; size >= 1024 && unit[1] != '\0'; ++unit) size /= 1024;
  return Sprintf("%.2f%c", size, *unit);
}

std::string Usec(absl::Duration d) { return Sprintf("%.3f", absl::ToDoubleMicroseconds(d)); }

// The parts of "host:port". For "unix:/path": the path, and port 0, as in Redis.
struct HostPort {
  std::string host;
  std::string port;
};
HostPort Split(const std::string& address) {
  constexpr std::string_view kScheme = "unix:";
  if (std::string_view(address).substr(0, kScheme.size()) == kScheme)
    return {address.substr(kScheme.size()), "0"};
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) return {address, ""};
  return {address.substr(0, colon), address.substr(colon + 1)};
}

// The lines of one section.
class Lines {
 public:
  template <typename... Parts>
  void Add(std::string name, const Parts&... parts) {
    fields_.push_back({std::move(name), absl::StrCat(parts...)});
  }
  // Adds arbitrary text, escaped so that it stays on one line. Adds nothing if `words` is empty.
  void AddWords(std::string name, absl::string_view words) {
    if (!words.empty()) Add(std::move(name), Printable({words.data(), words.size()}));
  }
  // Adds the rows that status_table.h defines for `section`.
  void AddRows(const NodeStatus& status, metrics::Section section) {
    metrics::ForEachRow<metrics::Info>(status, [&](const metrics::Info& row, const auto& value) {
      if (row.section == section) AddRow(row, value);
    });
  }
  std::vector<InfoField> Take() { return std::move(fields_); }

 private:
  void AddRow(const metrics::Info& row, uint64_t value) {
    if (row.unit != metrics::kErrors) Add(row.name, value);
    if (row.unit == metrics::kErrors && value != 0) Add(row.name, "count=", value);
    if (row.unit == metrics::kHumanBytes) Add(absl::StrCat(row.name, "_human"), Human(value));
  }
  void AddRow(const metrics::Info& row, absl::Duration value) {
    Add(row.name, row.unit == metrics::kMilliseconds ? absl::ToInt64Milliseconds(value)
                                                     : absl::ToInt64Microseconds(value));
  }

  std::vector<InfoField> fields_;
};

void Server(const NodeStatus& s, Lines& lines) {
  const int64_t uptime = absl::ToInt64Seconds(s.server.uptime);
  lines.Add("vigil_version", s.server.version);
  lines.Add("process_id", s.server.process_id);
  lines.Add("group", s.server.group);
  lines.Add("node_id", s.server.node_id);
  lines.Add("address", s.server.address);
  lines.Add("tcp_port", s.server.port);
  lines.Add("uptime_in_seconds", uptime);
  lines.Add("uptime_in_days", uptime / 86400);
}

void Memory(const NodeStatus& s, Lines& lines) {
  const MemoryStatus& m = s.memory;
  lines.AddRows(s, metrics::kMemory);
  lines.Add("maxmemory_policy", m.policy);
  if (!m.warning.empty()) lines.Add("maxmemory_warning", m.warning);
  lines.Add("used_memory_overhead", m.table_bytes + m.overhead_bytes);
  if (m.fragmentation != 0) {
    lines.Add("allocator_frag_ratio", Sprintf("%.2f", m.fragmentation));
  }
}

std::string InWords(const TaskStatus& work) {
  std::string line = absl::StrCat("what=", work.what, ",keys=", work.keys);
  if (work.total != 0) absl::StrAppend(&line, ",total=", work.total);
  absl::StrAppend(&line, ",bytes=", work.bytes);
  if (work.total_bytes != 0) absl::StrAppend(&line, ",total_bytes=", work.total_bytes);
  line +=
      Sprintf(",keys_per_sec=%.0f,bytes_per_sec=%.0f", work.keys_per_second, work.bytes_per_second);
  if (work.eta != absl::InfiniteDuration())
    absl::StrAppend(&line, ",eta_seconds=", absl::ToInt64Seconds(work.eta));
  return line;
}

void Persistence(const NodeStatus& s, Lines& lines) {
  lines.Add("loading", s.syncing || s.loading ? 1 : 0);
  lines.AddRows(s, metrics::kPersistence);
  if (s.persistent) {
    // Cap the checkpoint's index, so that the difference below cannot underflow. The two indexes
    // were not read atomically, so the checkpoint may seem to be ahead of the log.
    const uint64_t saved = std::min(s.checkpoint_index, s.last_index);
    lines.Add("rdb_changes_since_last_save", s.last_index - saved);
    lines.Add("aof_last_write_status", s.health.ok() ? "ok" : "err");
    lines.AddWords("aof_last_write_error", s.health.message());
    lines.Add("aof_buffer_length", s.back_pressure.backlog_bytes);
  }
  for (size_t i = 0; i < s.tasks.size(); ++i) lines.Add(Sprintf("task%d", i), InWords(s.tasks[i]));
}

void Stats(const NodeStatus& s, Lines& lines) {
  uint64_t calls = 0;
  for (const OperationStatus& operation : s.operations) {
    calls += operation.calls;
  }
  lines.Add("total_commands_processed", calls);
  lines.AddRows(s, metrics::kStats);
  if (!s.dropped_file.empty()) lines.Add("dropped_file", s.dropped_file);
}

// Returns Redis' name for the replica's state.
const char* StateOf(const ReplicaStatus& replica) {
  if (!replica.linked) return "offline";
  return replica.syncing ? "send_bulk" : "online";
}

void Replication(const NodeStatus& s, Lines& lines) {
  const bool master = s.role.role == NodeRole::kMaster;
  lines.Add("role", master ? "master" : "slave");
  if (!master && !s.role.master.empty()) {
    const HostPort at = Split(s.role.master_address);
    lines.Add("master_name", s.role.master);
    lines.Add("master_host", at.host);
    lines.Add("master_port", at.port);
  }
  if (!master) {
    lines.Add("master_link_status", s.linked && (s.formed || s.chained) ? "up" : "down");
    lines.Add("master_sync_in_progress", s.syncing ? 1 : 0);
    lines.Add("chained", s.chained ? 1 : 0);
    lines.Add("slave_repl_offset", s.last_index);
    lines.Add("records_behind_master", s.lag);
  }
  lines.Add("connected_slaves", std::count_if(s.replicas.begin(), s.replicas.end(),
                                              [](const ReplicaStatus& r) { return r.linked; }));
  for (size_t i = 0; i < s.replicas.size(); ++i) {
    const ReplicaStatus& replica = s.replicas[i];
    const HostPort at = Split(replica.address);
    lines.Add(Sprintf("slave%d", i), "ip=", at.host, ",port=", at.port, ",state=", StateOf(replica),
              ",offset=", replica.match_index, ",lag=", absl::ToInt64Seconds(replica.heartbeat_age),
              ",name=", replica.name, ",records_behind=", replica.lag,
              ",kind=", View(ToString(replica.kind)), ",in_sync=", replica.in_sync ? 1 : 0);
  }
  lines.Add("member_kind", View(ToString(s.kind)));
  lines.Add("members_version", s.members_version);
  for (size_t i = 0; i < s.members.size(); ++i) {
    const MemberStatus& member = s.members[i];
    lines.Add(Sprintf("group_member%d", i), "name=", member.name, ",address=", member.address,
              ",kind=", View(ToString(member.kind)));
  }
  if (!s.members_change.empty()) lines.Add("members_change", s.members_change);
  lines.Add("master_replid", s.lineage);
  lines.Add("master_repl_offset", master ? s.last_index : s.last_index + s.lag);
  lines.Add("epoch", s.role.epoch);
  lines.AddRows(s, metrics::kReplication);
  lines.AddWords("role_reason", s.role.reason);
  if (!s.failover.empty()) lines.Add("failover_state", s.failover);
  lines.Add("default_ack", option_text::Format(s.default_ack));
  lines.Add("failover_mode", std::string(ToString(s.failover_mode)));
  lines.AddWords("failover_mode_warning", s.failover_mode_warning);
  lines.AddWords("limits_warning", s.limits_warning);
  lines.AddWords("alarm", s.alarm);
  lines.AddWords("unavailable_reason", s.unavailable_reason);
  lines.AddWords("possible_loss", s.possible_loss);
  lines.AddWords("differing_copies", absl::StrJoin(DifferingCopies(s.last_check), ","));
  lines.AddWords("master_refusal", s.refusal);
}

// A section that has nothing but rows of status_table.h.
template <metrics::Section kSection>
void OnlyRows(const NodeStatus& s, Lines& lines) {
  lines.AddRows(s, kSection);
}

// Describes the sentinel in this process, which watches one group. A private store has no sentinel.
void Sentinel(const NodeStatus& s, Lines& lines) {
  if (s.server.group.empty()) return lines.Add("sentinel_masters", 0);
  const auto down = [&](const std::string& name) {
    return std::any_of(s.peers.begin(), s.peers.end(),
                       [&](const PeerStatus& p) { return p.name == name && p.sdown; });
  };
  lines.Add("sentinel_masters", 1);
  lines.Add("sentinel_tilt", s.tilt ? 1 : 0);
  const size_t members = s.peers.size() + 1;
  lines.Add("master0", "name=", s.server.group, ",status=",
            s.odown                                        ? "odown"
            : s.role.master.empty() || down(s.role.master) ? "sdown"
                                                           : "ok",
            ",address=", s.role.master_address, ",slaves=", members - 1, ",sentinels=", members);
  for (size_t i = 0; i < s.peers.size(); ++i) {
    const PeerStatus& peer = s.peers[i];
    const HostPort at = Split(peer.address);
    const bool master = peer.name == s.role.master;
    lines.Add(Sprintf("member%d", i), "name=", peer.name, ",ip=", at.host, ",port=", at.port,
              ",role=", master ? "master" : "slave", ",status=", peer.sdown ? "sdown" : "ok",
              ",last-ok-ping-reply=", absl::ToInt64Milliseconds(peer.last_seen));
    lines.AddWords(Sprintf("member%d_refusal", i), peer.refusal);
    lines.AddWords(Sprintf("member%d_down_reason", i), peer.down_reason);
  }
}

void Watchers(const NodeStatus& s, Lines& lines) {
  for (size_t i = 0; i < s.watchers.size(); ++i) {
    const WatcherStatus& watcher = s.watchers[i];
    lines.Add(Sprintf("watcher%d", i), "index=", watcher.index, ",records_behind=", watcher.behind,
              ",gaps=", watcher.gaps);
  }
}

void Commandstats(const NodeStatus& s, Lines& lines) {
  for (const OperationStatus& operation : s.operations) {
    std::string line = absl::StrCat("calls=", operation.calls);
    if (operation.timed != 0) {
      // Estimate the total time from the mean, because only a sample of the calls may have been
      // timed.
      const double usec =
          absl::ToDoubleMicroseconds(operation.mean) * static_cast<double>(operation.calls);
      line += Sprintf(",usec=%.0f,usec_per_call=%s,timed=%d", usec, Usec(operation.mean),
                      operation.timed);
    }
    lines.Add(absl::StrCat("cmdstat_", operation.name), line);
  }
}

void Latencystats(const NodeStatus& s, Lines& lines) {
  for (const OperationStatus& operation : s.operations) {
    if (operation.timed == 0) continue;
    lines.Add(absl::StrCat("latency_percentiles_usec_", operation.name),
              "p50=", Usec(operation.p50), ",p99=", Usec(operation.p99),
              ",p99.9=", Usec(operation.p999), ",max=", Usec(operation.max));
  }
}

// Writes cumulative counts in power-of-two buckets, like Redis' LATENCY HISTOGRAM.
void Latencyhistogram(const NodeStatus& s, Lines& lines) {
  for (const OperationStatus& operation : s.operations) {
    if (operation.buckets.empty()) continue;
    std::vector<std::string> parts;
    uint64_t count = 0;
    absl::Duration power = absl::Nanoseconds(1);
    const auto close = [&] {
      parts.push_back(
          absl::StrCat(power == absl::InfiniteDuration() ? "inf" : Usec(power), "=", count));
    };
    for (const LatencyBucket& bucket : operation.buckets) {
      if (bucket.below > power) {
        if (count != 0) close();
        if (bucket.below == absl::InfiniteDuration()) power = bucket.below;
        while (power < bucket.below) power *= 2;
      }
      count += bucket.count;
    }
    close();
    lines.Add(absl::StrCat("latency_histogram_usec_", operation.name), absl::StrJoin(parts, ","));
  }
}

void Keyspace(const NodeStatus& s, Lines& lines) {
  for (const KeyspaceStatus& keyspace : s.keyspaces) {
    lines.Add(Sprintf("db%d", keyspace.database), "keys=", keyspace.keys,
              ",expires=", keyspace.expires);
  }
}

void Caches(const NodeStatus& s, Lines& lines) {
  lines.AddRows(s, metrics::kCaches);
  for (size_t i = 0; i < s.caches.size(); ++i) {
    const CacheStatus& cache = s.caches[i];
    lines.Add(
        Sprintf("cache%d", i), "hits=", cache.hits, ",stale_hits=", cache.stale_hits,
        ",misses=", cache.misses, ",loads=", cache.loads, ",load_errors=", cache.load_errors,
        ",load_usec=", absl::ToInt64Microseconds(cache.load_time),
        ",dropped_fills=", cache.dropped_fills, ",pending_fills=", cache.pending_fills,
        ",pending_bytes=", cache.pending_bytes,
        ",undelivered_invalidations=", cache.undelivered_invalidations,
        ",misses_unconfirmed=", cache.misses_unconfirmed, ",misses_cleared=", cache.misses_cleared,
        ",misses_other_tags=", cache.misses_other_tags,
        ",misses_slow_load=", cache.misses_slow_load, ",misses_no_room=", cache.misses_no_room,
        ",decodes=", cache.decodes, ",object_bytes=", cache.object_bytes,
        ",oversized_fills=", cache.oversized_fills, ",uncacheable_loads=", cache.uncacheable_loads,
        ",misses_expired=", cache.misses_expired,
        ",misses_other_version=", cache.misses_other_version,
        ",misses_rejected=", cache.misses_rejected, ",name=", Quoted(cache.name));
  }
  for (size_t i = 0; i < s.stored_caches.size(); ++i) {
    const StoredCache& cache = s.stored_caches[i];
    lines.Add(Sprintf("stored_cache%d", i), "entries=", cache.entries, ",bytes=", cache.bytes,
              ",evictions=", cache.evictions, ",open_intents=", cache.open_intents,
              ",unfinished_intents=", cache.unfinished_intents, ",name=", Quoted(cache.name));
  }
}

void Slowlog(const NodeStatus& s, Lines& lines) {
  for (const SlowOperation& slow : s.slow_log) {
    lines.Add(Sprintf("slow%d", slow.id), "time=", absl::ToUnixSeconds(slow.ended),
              ",usec=", absl::ToInt64Microseconds(slow.took), ",command=", slow.operation,
              ",key_bytes=", slow.key_bytes, ",value_bytes=", slow.value_bytes,
              ",key=", Quoted(slow.key));
  }
}

void Hotkeys(const NodeStatus& s, Lines& lines) {
  for (size_t i = 0; i < s.hot_keys.size(); ++i) {
    const HotKey& hot = s.hot_keys[i];
    lines.Add(Sprintf("hot%d", i), Sprintf("db=%d,share=%.4f,max_share=%.4f,key=%s", hot.database,
                                           hot.share, hot.max_share, Quoted(hot.key)));
  }
}

void Bigkeys(const NodeStatus& s, Lines& lines) {
  for (size_t i = 0; i < s.big_keys.size(); ++i) {
    const BigKey& big = s.big_keys[i];
    lines.Add(Sprintf("big%d", i), "db=", big.database, ",bytes=", big.bytes,
              ",key=", Quoted(big.key));
  }
}

struct Section {
  bool Is(std::string_view asked) const { return absl::EqualsIgnoreCase(View(asked), View(name)); }

  std::string_view name;
  void (*write)(const NodeStatus&, Lines&);
};
constexpr Section kSections[] = {
    {"Server", Server},
    {"Memory", Memory},
    {"Persistence", Persistence},
    {"Stats", Stats},
    {"Replication", Replication},
    {"Forwarding", OnlyRows<metrics::kForwarding>},  // Redis has no such section.
    {"Sentinel", Sentinel},
    {"Watchers", Watchers},
    {"Errorstats", OnlyRows<metrics::kErrorstats>},  // Counts only refused writes.
    {"Commandstats", Commandstats},
    {"Latencystats", Latencystats},
    {"Latencyhistogram", Latencyhistogram},
    {"Keyspace", Keyspace},
    {"Caches", Caches},
    {"Slowlog", Slowlog},
    {"Hotkeys", Hotkeys},
    {"Bigkeys", Bigkeys},
};

}  // namespace

std::vector<InfoField> InfoFields(const NodeStatus& status, std::string_view section) {
  Lines lines;
  for (const Section& each : kSections) {
    if (each.Is(section)) each.write(status, lines);
  }
  return lines.Take();
}

std::string InfoText(const NodeStatus& status, std::string_view section) {
  std::string text;
  for (const Section& each : kSections) {
    if (!section.empty() && !each.Is(section)) continue;
    absl::StrAppend(&text, text.empty() ? "# " : "\n# ", View(each.name), "\n");
    for (const auto& [name, value] : InfoFields(status, each.name))
      absl::StrAppend(&text, name, ":", value, "\n");
  }
  return text;
}

}  // namespace vigil
