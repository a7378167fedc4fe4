// What the commands of the server group share, and the functions that run them.
#ifndef VIGIL_REDIS_COMMANDS_SERVER_STATE_H_
#define VIGIL_REDIS_COMMANDS_SERVER_STATE_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/redis/commands/server.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/session/session.h"

namespace vigil::redis::server {

// In seconds since 1970; 0: there is no RDB file.
int64_t DumpWrittenAt(const ServerHost& host);

// Thread-safety: thread-safe. Lifetime: that of the table, and so of its service.
struct State {
  explicit State(ServerHost given) : host(std::move(given)), config(host.config) {
    saves.unix_time = DumpWrittenAt(host);
  }

  // Where clients reach a node of the group, which has this name and own address.
  Endpoint AddressOf(const NodeStatus& status, const std::string& name,
                     const std::string& address) const;

  const ServerHost host;
  const absl::Time started = SteadyNow();

  std::atomic<int64_t> latency_threshold_ms = host.config.Number("latency-monitor-threshold");

  // Of RDB files.
  struct {
    std::atomic<bool> running = false;
    std::atomic<bool> failed = false;
    std::atomic<uint64_t> count = 0;
    // Of the last that succeeded. Without a file 0, which a monitor of backups must see.
    std::atomic<int64_t> unix_time = 0;
    std::atomic<uint64_t> index = 0;
    std::atomic<int64_t> uptime_ms = 0;              // at the last one
    absl::Time next_attempt = absl::InfinitePast();  // for SaveIfDue alone
  } saves;

  Mutex config_mutex;  // held for a whole CONFIG SET, or change of users
  Config config ABSL_GUARDED_BY(config_mutex);

  Mutex mutex;
  // A copy, for a thread that must not wait for a CONFIG SET.
  std::string save_points ABSL_GUARDED_BY(mutex) = host.config.Text("save");
  std::optional<bool> shutdown_has_saved ABSL_GUARDED_BY(mutex);  // nullopt: no SHUTDOWN
  absl::Time latency_reset ABSL_GUARDED_BY(mutex) = absl::Now();
  // As of the last INFO.
  struct {
    absl::Time at = absl::InfinitePast();
    uint64_t commands = 0;
    uint64_t per_second = 0;
    uint64_t memory_peak = 0;
  } sample ABSL_GUARDED_BY(mutex);
  // The sentinels that have called lately, by id.
  std::map<std::string, std::pair<Endpoint, absl::Time>> sentinels ABSL_GUARDED_BY(mutex);
};

// "ERR " and the message, or OK.
void ReplyWith(const absl::Status& status, Reply& reply);

void Info(State& state, Call& call);

void AddAclCommands(CommandTable& table, std::shared_ptr<State> state);

// With the present options and users.
Config PresentConfig(const State& state, Service& service)
    ABSL_EXCLUSIVE_LOCKS_REQUIRED(state.config_mutex);
void ConfigGet(State& state, Call& call);
void ConfigSet(State& state, Call& call);
void ConfigRewrite(State& state, Call& call);

void Role(State& state, Call& call);
void ReplicaOf(State& state, Call& call);
void Failover(State& state, Call& call);
void Wait(Call& call);
void WaitAof(Call& call);
void ReplConf(State& state, Call& call);
bool HasSentinel(State& state);

void Save(State& state, Call& call);
void BackgroundSave(State& state, Call& call);
void SaveIfDue(State& state, Service& service);
void Shutdown(State& state, Call& call);
ExitSave DecideExitSave(State& state, const NodeStatus& status, const std::string& on_signal);
void LastSave(State& state, Call& call);
void Sync(State& state, Call& call);

void SlowLogGet(Call& call);
void LatencyLatest(State& state, Call& call);
void LatencyHistory(State& state, Call& call);
void LatencyReset(State& state, Call& call);
void LatencyHistogram(Call& call);
void DebugDigest(Call& call);
void MemoryUsage(Call& call);
void MemoryStats(State& state, Call& call);

}  // namespace vigil::redis::server

#endif  // VIGIL_REDIS_COMMANDS_SERVER_STATE_H_
