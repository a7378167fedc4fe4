// MasterMonitor: monitors one master for a sentinel. It performs the I/O for the pure MasterView.
//
// A witness (see GroupLink) reports which server is master. The monitor also polls the servers'
// Redis ports in "rounds", at least about once a second. A round learns the group's name and
// secret, asks each server for INFO, exchanges addresses with the other sentinels through the
// servers, and sends the servers the timeouts from sentinel.conf. Rounds block, on threads that all
// monitors share. A failover never waits for a round.
//
// Thread-safety: thread-safe. `on_event` is called under the monitor's lock.
// Lifetime: the destructor waits for the current round, which can take seconds if servers hang.
#ifndef VIGIL_SERVER_SENTINEL_PORT_MASTER_MONITOR_H_
#define VIGIL_SERVER_SENTINEL_PORT_MASTER_MONITOR_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/scheduler.h"
#include "vigil/server/peers/addresses.h"
#include "vigil/server/peers/openssl_connection.h"
#include "vigil/server/process/process.h"
#include "vigil/server/sentinel_port/global_options.h"
#include "vigil/server/sentinel_port/group_link.h"
#include "vigil/server/sentinel_port/master_view.h"
#include "vigil/server/sentinel_port/redis_surveyor.h"

namespace vigil::redis {

class MasterMonitor {
 public:
  // The parts of the sentinel that monitors use. The Owner must outlive its monitors.
  struct Owner {
    const Config& config;
    const Addresses& addresses;
    const Process& process;
    std::string id;
    const GlobalOptions& globals;
    std::optional<TlsOptions> tls;  // For connections to the servers.
    std::function<void(MasterView&, const PublishedEvent&)> on_event;
    std::shared_ptr<ClientRuntime> runtime;  // Shared by all GroupLinks.
    Scheduler& rounds;
  };

  MasterMonitor(const MonitorConfig& config, const Owner& owner);
  ~MasterMonitor();

  // Returns kResourceExhausted if no thread can be started.
  absl::Status Start() { return job_.Start(); }
  // Runs `use` under the lock, and then reports the events of the view.
  void WithView(absl::FunctionRef<void(MasterView&)> use);
  // Executes SENTINEL FAILOVER. If the master responds, waits for the handover. Otherwise starts a
  // failover and returns without waiting.
  absl::Status Failover();
  // Starts SENTINEL RESET, and returns without waiting.
  void Reset();

 private:
  MasterView Snapshot();
  void OnReport(const WitnessReport& report);
  void WakeForUpdate();
  MonoTime Step();
  void Round();
  void SurveyRedis(const MonitorConfig& config);
  absl::StatusOr<ServerConnection> ConnectTo(const Endpoint& server,
                                             const MonitorConfig& config) const;
  bool Answers(const Endpoint& server, const MonitorConfig& config) const;
  void Identify(const Endpoint& server, const MasterView& seen);
  absl::Duration OutageOf(const Endpoint& server, const ServerInfo& info) const;
  // Asks `server` for the group's secret. Returns false if the connection is broken.
  bool LearnSecret(ServerConnection& server, const MonitorConfig& config);
  void Link(const MasterView& seen);
  void Ask(const std::string& name, const Endpoint& address, const MonitorConfig& config);
  void SendTimeouts(const MasterView& seen);
  bool ListsASecondMaster(const MasterView& seen) const;
  void RemoveDeadServers(const MasterView& seen);
  void WarnOnce(const std::string& what, const absl::Status& status) {
    owner_.process.WarnOnce(what, status, own_.errors[what]);
  }

  const Owner& owner_;
  const MonoTime started_;

  Mutex mutex_;
  MasterView view_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> resetting_ = false;
  // True if a witness report or a reset followed the last round.
  std::atomic<bool> has_update_ = true;

  struct {              // Used only by job_.
    std::string group;  // Empty until a server has answered.
    std::string secret;
    std::string password;             // The auth-pass with which `group` and `secret` were learnt.
    size_t turn = 0;                  // The round-robin counter for choosing a missing server.
    std::set<std::string> unreached;  // The addresses that failed while `group` was empty.
    absl::Duration outage;  // The outage of the server that answered first, until Link() uses it.
    std::map<std::string, ServerConnection> connections;  // Indexed by address.
    // For each node, its run ID and the timeouts that were last sent to it.
    std::map<std::string, std::string> sent_timeouts;
    std::map<std::string, absl::Status> errors;  // The last error of each kind.
    std::optional<MonoTime> reset_by;            // The deadline of a pending SENTINEL RESET.
    RedisSurveyor surveyor;
    absl::Duration pause;  // The delay between the last round and the next.
  } own_;
  Scheduler::Job job_{owner_.rounds, [this] { return Step(); }};
  GroupLink link_;  // Declared last, because its callbacks use the members above.
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_MASTER_MONITOR_H_
