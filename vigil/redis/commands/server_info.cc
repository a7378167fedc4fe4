// The INFO command. Each section starts with Redis' fields for the port and the process. The node's
// fields from vigil::InfoFields follow, unless the section already has a field of the same name.
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/sprintf.h"
#include "vigil/metrics.h"
#include "vigil/redis/commands/server_state.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::server {
namespace {

class Fields {
 public:
  template <typename... Parts>
  void Add(const std::string& name, const Parts&... parts) {
    if (names_.insert(name).second) absl::StrAppend(&text_, name, ":", parts..., "\r\n");
  }
  // Adds the fields in `more`, with two exceptions. The lines "slave0:ip=..." are skipped because
  // they show the nodes' internal ports. "role_reason" is skipped because the health probes of Helm
  // charts expect a single line from `INFO | grep role`.
  void AddAll(const std::vector<InfoField>& more) {
    for (const auto& [name, value] : more) {
      if (!value.starts_with("ip=") && name != "role_reason") Add(name, value);
    }
  }
  const std::string& text() const { return text_; }

 private:
  std::set<std::string> names_;
  std::string text_;
};

struct Facts {
  State& state;
  Service& service;
  NodeStatus status;       // Empty on a sentinel.
  const ShownNode* shown;  // The status snapshot for INFO in a script. Otherwise null.
};

void ServerSection(Facts& facts, Fields& fields) {
  const ServerHost& host = facts.state.host;
  const absl::Time now = SteadyNow();
  const int64_t uptime = absl::ToInt64Seconds(now - facts.state.started);
  const auto options = facts.service.options();
  utsname system{};
  uname(&system);
  fields.Add("redis_version", std::string(kRedisVersion));
  fields.Add("redis_git_sha1", "00000000");
  fields.Add("redis_git_dirty", 0);
  fields.Add("redis_mode", host.sentinel_info ? "sentinel" : "standalone");
  fields.Add("os", Sprintf("%s %s %s", system.sysname, system.release, system.machine));
  fields.Add("arch_bits", 8 * sizeof(void*));
  fields.Add("multiplexing_api", "epoll");
  fields.Add("process_id", getpid());
  fields.Add("run_id", host.run_id);
  fields.Add("tcp_port", options->port.value_or(options->tls_port.value_or(0)));
  if (options->tls_port) fields.Add("tls_port", *options->tls_port);
  fields.Add("server_time_usec", absl::ToUnixMicros(absl::Now()));
  fields.Add("uptime_in_seconds", uptime);
  fields.Add("uptime_in_days", uptime / 86400);
  fields.Add("config_file", host.config_file);
}

void ClientsSection(Facts& facts, Fields& fields) {
  size_t blocked = 0, subscribers = 0, watching = 0, input = 0, output = 0;
  const auto clients = facts.service.clients().List();
  for (const auto& client : clients) {
    const ClientInfo info = client->info();
    blocked += info.blocked || info.paused;
    subscribers += info.is_subscriber();
    watching += info.watched > 0;
    input = std::max(input, info.input_bytes);
    output = std::max(output, info.output_bytes);
  }
  fields.Add("connected_clients", clients.size());
  fields.Add("maxclients", facts.service.options()->max_clients);
  fields.Add("client_recent_max_input_buffer", input);
  fields.Add("client_recent_max_output_buffer", output);
  fields.Add("blocked_clients", blocked);
  fields.Add("pubsub_clients", subscribers);
  fields.Add("watching_clients", watching);
}

void MemorySection(Facts& facts, Fields& fields) {
  const uint64_t used = facts.status.memory.used_bytes;
  const uint64_t page = sysconf(_SC_PAGESIZE);
  uint64_t size = 0, resident = 0;
  std::ifstream("/proc/self/statm") >> size >> resident;
  const MutexLock lock(facts.state.mutex);
  uint64_t& peak = facts.state.sample.memory_peak;
  peak = std::max(peak, used);
  fields.Add("used_memory", used);
  fields.Add("used_memory_rss", resident * page);
  fields.Add("used_memory_peak", peak);
  fields.Add("total_system_memory", sysconf(_SC_PHYS_PAGES) * page);
  fields.Add("mem_fragmentation_ratio", Sprintf("%.2f", facts.status.memory.fragmentation));
}

void PersistenceSection(Facts& facts, Fields& fields) {
  // `loading` means that the node cannot serve data. During any other sync the node serves the data
  // that it has, which Redis calls `async_loading`.
  fields.Add("loading", facts.status.loading ? 1 : 0);
  fields.Add("async_loading", facts.status.syncing ? 1 : 0);
  const auto& saves = facts.state.saves;
  const uint64_t index = facts.status.last_index;
  fields.Add("rdb_bgsave_in_progress", saves.running ? 1 : 0);
  fields.Add("rdb_changes_since_last_save", index - std::min(index, saves.index.load()));
  fields.Add("rdb_last_save_time", saves.unix_time.load());
  fields.Add("rdb_last_bgsave_status", saves.failed ? "err" : "ok");
  fields.Add("rdb_saves", saves.count.load());
  fields.Add("aof_enabled", facts.status.persistent ? 1 : 0);
  fields.Add("aof_rewrite_in_progress", 0);
  fields.Add("aof_rewrite_scheduled", 0);
}

// Returns the command rate since the previous sample. INFO takes a new sample at most every 100 ms.
uint64_t CommandsPerSecond(State& state, uint64_t commands) {
  const absl::Time now = SteadyNow();
  const MutexLock lock(state.mutex);
  auto& last = state.sample;
  if (now - last.at < absl::Milliseconds(100)) return last.per_second;
  const uint64_t since = commands - std::min(commands, last.commands);
  last.per_second = static_cast<uint64_t>(
      static_cast<double>(since) /
      absl::ToDoubleSeconds(now - std::max(last.at, state.started - absl::Milliseconds(1))));
  last.at = now;
  last.commands = commands;
  return last.per_second;
}

void StatsSection(Facts& facts, Fields& fields) {
  Service& service = facts.service;
  uint64_t commands = 0;
  for (const RedisCommand& command : service.commands().all())
    commands += service.statistics().Get(command).calls;
  fields.Add("total_commands_processed", commands);
  fields.Add("instantaneous_ops_per_sec", CommandsPerSecond(facts.state, commands));
  constexpr std::pair<const char*, Counter> kCounters[] = {
      {"total_connections_received", Counter::kConnections},
      {"total_net_input_bytes", Counter::kInputBytes},
      {"total_net_output_bytes", Counter::kOutputBytes},
      {"rejected_connections", Counter::kRejectedConnections},
      {"keyspace_hits", Counter::kKeyspaceHits},
      {"keyspace_misses", Counter::kKeyspaceMisses},
      {"total_error_replies", Counter::kErrorReplies},
      {"acl_access_denied_auth", Counter::kDeniedAuth},
      {"acl_access_denied_cmd", Counter::kDeniedCommand},
      {"acl_access_denied_key", Counter::kDeniedKey},
      {"acl_access_denied_channel", Counter::kDeniedChannel},
      {"client_query_buffer_limit_disconnections", Counter::kInputLimitDisconnections},
      {"client_output_buffer_limit_disconnections", Counter::kOutputLimitDisconnections}};
  for (const auto& [name, counter] : kCounters) fields.Add(name, service.statistics().Get(counter));
  fields.Add("pubsub_channels", service.channels().Names(kChannel).size());
  fields.Add("pubsub_patterns", service.channels().Names(kPattern).size());
  fields.Add("pubsubshard_channels", service.channels().Names(kShardChannel).size());
}

// Adds the fields that Redis Sentinels read from a server that follows a Redis master. While its
// copy of the data is incomplete or has stopped, the server reports priority 0, so that the
// Sentinels do not promote it.
void AddFollowing(const RedisFollowerStatus& following, int priority, Fields& fields) {
  const Endpoint at = Endpoint::Parse(following.source).value_or(Endpoint{});
  fields.Add("role", "slave");
  fields.Add("master_host", at.host);
  fields.Add("master_port", at.port);
  fields.Add("master_link_status", following.linked ? "up" : "down");
  if (!following.linked)
    fields.Add("master_link_down_since_seconds", absl::ToInt64Seconds(following.unlinked_for));
  fields.Add("master_sync_in_progress", following.has_copy ? 0 : 1);
  fields.Add("slave_repl_offset", following.offset);
  fields.Add("slave_priority", following.has_copy && !following.stopped ? priority : 0);
  fields.Add("slave_read_only", 1);
  fields.Add("redis_source", following.source);
  fields.Add("redis_source_error", following.error.message());
}

// Returns true if this node is joining a group that has several voters and room for another.
// Automatic membership management (the autopilot) will make such a node a voter.
bool WaitsForItsFirstVote(const NodeStatus& status) {
  constexpr int kVotersMax = 7;
  const auto voters = std::ranges::count_if(status.members, Votes, &MemberStatus::kind);
  return status.kind == MemberKind::kNewcomer && !status.chained && voters > 1 &&
         voters < kVotersMax;
}

void ReplicationSection(Facts& facts, Fields& fields) {
  if (const auto following = facts.shown ? facts.shown->following : facts.service.Following())
    AddFollowing(*following, facts.service.node()->admin().GetOptions().priority, fields);
  const NodeStatus& status = facts.status;
  const bool master = status.role.role == NodeRole::kMaster;
  fields.Add("role", master ? "master" : "slave");
  if (!master) {
    const Endpoint at =
        facts.state.AddressOf(status, status.role.master, status.role.master_address);
    const auto peer = std::ranges::find(status.peers, status.role.master, &PeerStatus::name);
    fields.Add("master_host", at.host.empty() ? "?" : at.host);
    fields.Add("master_port", at.port);
    const Options options = facts.service.node()->admin().GetOptions();
    // Report the link as up only once the replica has caught up and, if it is to become a voter,
    // has its vote. A rolling update restarts the next server as soon as it sees "up", and the
    // group must then be able to fail over.
    const bool up = status.linked && (status.formed || status.chained) &&
                    facts.service.node()->WaitUntilReady(absl::ZeroDuration()).ok() &&
                    !WaitsForItsVote(status.members, status.server.node_id, status.kind) &&
                    !(options.autopilot && WaitsForItsFirstVote(status));
    fields.Add("master_link_status", up ? "up" : "down");
    fields.Add("master_last_io_seconds_ago", status.linked && peer != status.peers.end()
                                                 ? absl::ToInt64Seconds(peer->last_seen)
                                                 : -1);
    fields.Add("slave_priority", options.priority);
    fields.Add("slave_read_only", 1);
    fields.Add("replica_announced", facts.state.host.config.Flag("replica-announced") ? 1 : 0);
  }
  if (facts.service.refusal() == Reason::kNotMaster) fields.Add("replicaof_pending", 1);
  for (const auto& [name, value] : facts.service.standby().info) fields.Add(name, value);
  if (HasSentinel(facts.state)) fields.Add("watched_by_sentinel", 1);
  fields.Add("connected_slaves", std::ranges::count_if(status.replicas, &ReplicaStatus::linked));
  int number = 0;
  for (const ReplicaStatus& each : status.replicas) {
    if (!each.linked) continue;
    const Endpoint at = facts.state.AddressOf(status, each.name, each.address);
    const char* const state = each.syncing                                            ? "send_bulk"
                              : WaitsForItsVote(status.members, each.name, each.kind) ? "wait_vote"
                                                                                      : "online";
    fields.Add(absl::StrCat("slave", number++), "ip=", at.host, ",port=", at.port, ",state=", state,
               ",offset=", each.match_index, ",lag=", absl::ToInt64Seconds(each.heartbeat_age));
  }
  fields.Add("master_failover_state",
             master && status.failover == "wait_drain" ? "waiting-for-sync" : "no-failover");
}

void CpuSection(Facts&, Fields& fields) {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  const auto seconds = [](timeval time) { return Sprintf("%d.%06d", time.tv_sec, time.tv_usec); };
  fields.Add("used_cpu_sys", seconds(used.ru_stime));
  fields.Add("used_cpu_user", seconds(used.ru_utime));
}

void CommandsSection(Facts& facts, Fields& fields) {
  for (const RedisCommand& command : facts.service.commands().all()) {
    const CommandCounts counts = facts.service.statistics().Get(command);
    if (counts.calls + counts.rejected == 0) continue;
    const double usec = static_cast<double>(counts.nanoseconds) / 1000;
    fields.Add("cmdstat_" + command.name,
               Sprintf("calls=%d,usec=%.0f,usec_per_call=%.2f,"
                       "rejected_calls=%d,failed_calls=%d",
                       counts.calls, usec, usec / std::max<double>(counts.calls, 1),
                       counts.rejected, counts.failed));
  }
}

// Returns the latency in microseconds below which the fraction `share` of the calls lies. The calls
// within a bucket are assumed to be evenly spread.
double PercentileOf(const CommandCounts& counts, double share) {
  double rank = share * static_cast<double>(counts.calls);
  double low = 0;
  for (double high = 1.024; const uint64_t calls : counts.buckets) {
    const auto here = static_cast<double>(calls);
    if (calls > 0 && rank <= here) return low + (high - low) * rank / here;
    rank -= here;
    low = std::exchange(high, 2 * high);
  }
  return low;
}

void LatenciesSection(Facts& facts, Fields& fields) {
  for (const RedisCommand& command : facts.service.commands().all()) {
    const CommandCounts counts = facts.service.statistics().Get(command);
    if (counts.calls == 0) continue;
    fields.Add("latency_percentiles_usec_" + command.name,
               Sprintf("p50=%.3f,p99=%.3f,p99.9=%.3f", PercentileOf(counts, 0.5),
                       PercentileOf(counts, 0.99), PercentileOf(counts, 0.999)));
  }
}

void ErrorsSection(Facts& facts, Fields& fields) {
  for (const auto& [code, count] : facts.service.statistics().errors())
    fields.Add("errorstat_" + code, "count=", count);
}

void ClusterSection(Facts&, Fields& fields) { fields.Add("cluster_enabled", 0); }

void KeyspaceSection(Facts& facts, Fields& fields) {
  for (const KeyspaceStatus& each : facts.status.keyspaces) {
    fields.Add(absl::StrCat("db", each.database), "keys=", each.keys, ",expires=", each.expires,
               ",avg_ttl=0");
  }
}

void SentinelSection(Facts& facts, Fields& fields) {
  fields.AddAll(facts.state.host.sentinel_info());
}

enum SectionFlag {
  kOfServer = 1,
  kOfSentinel = 2,
  kWithNode = 4,  // vigil::InfoFields supplies further fields for the section.
  kOnlyInAll = 8,
  kOnlyByName = 16,
};
constexpr struct InfoSection {
  const char* title;
  const char* name;
  int flags;
  void (*add)(Facts&, Fields&) = nullptr;
} kInfoSections[] = {
    {"Server", "server", kOfServer | kOfSentinel | kWithNode, ServerSection},
    {"Clients", "clients", kOfServer | kOfSentinel, ClientsSection},
    {"Memory", "memory", kOfServer | kWithNode, MemorySection},
    {"Persistence", "persistence", kOfServer | kWithNode, PersistenceSection},
    {"Stats", "stats", kOfServer | kOfSentinel | kWithNode, StatsSection},
    {"Replication", "replication", kOfServer | kWithNode, ReplicationSection},
    {"CPU", "cpu", kOfServer | kOfSentinel, CpuSection},
    {"Modules", "modules", kOfServer},
    {"Commandstats", "commandstats", kOfServer | kOnlyInAll, CommandsSection},
    {"Errorstats", "errorstats", kOfServer, ErrorsSection},
    {"Latencystats", "latencystats", kOfServer | kOnlyInAll, LatenciesSection},
    {"Cluster", "cluster", kOfServer, ClusterSection},
    {"Keyspace", "keyspace", kOfServer, KeyspaceSection},
    {"Sentinel", "sentinel", kOfSentinel, SentinelSection},
    {"Forwarding", "forwarding", kOfServer | kWithNode | kOnlyByName},
    {"Caches", "caches", kOfServer | kWithNode | kOnlyByName},
    {"Hotkeys", "hotkeys", kOfServer | kWithNode | kOnlyByName},
    {"Bigkeys", "bigkeys", kOfServer | kWithNode | kOnlyByName},
};

bool IsAskedFor(const InfoSection& section, Arguments words) {
  const bool in_all = !(section.flags & kOnlyByName);
  const bool in_default = in_all && !(section.flags & kOnlyInAll);
  if (words.empty()) return in_default;
  return std::ranges::any_of(words, [&](std::string_view word) {
    return Is(word, section.name) || (in_default && Is(word, "default")) ||
           (in_all && (Is(word, "all") || Is(word, "everything")));
  });
}

}  // namespace

void Info(State& state, Call& call) {
  const Node* const node = call.service().node();
  const ShownNode* const shown = call.shown();
  Facts facts{state, call.service(),
              shown  ? shown->status
              : node ? call.service().ShownStatus()
                     : NodeStatus{},
              shown};
  std::string text;
  for (const InfoSection& section : kInfoSections) {
    if (!(section.flags & (node ? kOfServer : kOfSentinel)) ||
        !IsAskedFor(section, call.arguments.subspan(1)))
      continue;
    Fields fields;
    if (section.add) section.add(facts, fields);
    if (node && (section.flags & kWithNode)) fields.AddAll(InfoFields(facts.status, section.name));
    absl::StrAppend(&text, text.empty() ? "# " : "\r\n# ", section.title, "\r\n", fields.text());
  }
  call.reply.Verbatim(text);
}

}  // namespace vigil::redis::server
