// The state that the server commands (server.h) share, and the functions that implement them.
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

// Returns the modification time of the RDB file in seconds since 1970, or 0 if there is no file.
int64_t DumpWrittenAt(const ServerHost& host);

// Thread-safety: thread-safe.
// Lifetime: the state lives as long as the command table, and so as long as the table's service.
struct State {
  explicit State(ServerHost given) : host(std::move(given)), config(host.config) {
    saves.unix_time = DumpWrittenAt(host);
  }

  // Returns the Redis address of the node that has the given name and internal address.
  Endpoint AddressOf(const NodeStatus& status, const std::string& name,
                     const std::string& address) const;

  const ServerHost host;
  const absl::Time started = SteadyNow();

  std::atomic<int64_t> latency_threshold_ms = host.config.Number("latency-monitor-threshold");

  // The progress and history of saving RDB files.
  struct {
    std::atomic<bool> running = false;
    std::atomic<bool> failed = false;
    std::atomic<uint64_t> count = 0;
    // The time and the log index of the last successful save. The time is 0 if there is no file, so
    // that backup monitoring notices the missing file.
    std::atomic<int64_t> unix_time = 0;
    std::atomic<uint64_t> index = 0;
    std::atomic<int64_t> uptime_ms = 0;              // The uptime at the last successful save.
    absl::Time next_attempt = absl::InfinitePast();  // Used only by SaveIfDue().
  } saves;

  Mutex config_mutex;  // Held for the whole of a CONFIG SET or a change of the ACL users.
  Config config ABSL_GUARDED_BY(config_mutex);

  Mutex mutex;
  // A copy of the directive `save`, for threads that must not wait for `config_mutex`.
  std::string save_points ABSL_GUARDED_BY(mutex) = host.config.Text("save");
  // True if SHUTDOWN has saved the RDB file. nullopt if no SHUTDOWN was executed.
  std::optional<bool> shutdown_has_saved ABSL_GUARDED_BY(mutex);
  absl::Time latency_reset ABSL_GUARDED_BY(mutex) = absl::Now();
  // The values that the last INFO command sampled.
  struct {
    absl::Time at = absl::InfinitePast();
    uint64_t commands = 0;
    uint64_t per_second = 0;
    uint64_t memory_peak = 0;
  } sample ABSL_GUARDED_BY(mutex);
  // The address and last call time of each sentinel that has called recently, by sentinel id.
  std::map<std::string, std::pair<Endpoint, absl::Time>> sentinels ABSL_GUARDED_BY(mutex);
};

// Replies with OK, or with "ERR " followed by the message of `status`.
void ReplyWith(const absl::Status& status, Reply& reply);

void Info(State& state, Call& call);

void AddAclCommands(CommandTable& table, std::shared_ptr<State> state);

// Returns `state.config`, updated with the options and users that are currently in use.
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
