// MasterMonitor: a sentinel's watch over one master. The shell of MasterView.
//
// A witness says who is master (GroupLink). In its rounds, the monitor learns the group's name and
// secret on a Redis port. Once a second it asks each server for INFO, greets the other sentinels
// there, and passes on the times of sentinel.conf. A round blocks, on a thread that the monitors
// share. No failover waits for a round.
//
// Thread-safety: thread-safe. `on_event` is called under its lock.
// Lifetime: the destructor waits for the round, for seconds if servers hang.
#ifndef VIGIL_SERVER_SENTINEL_PORT_MASTER_MONITOR_H_
#define VIGIL_SERVER_SENTINEL_PORT_MASTER_MONITOR_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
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
  // The sentinel. It outlives its monitors.
  struct Owner {
    const Config& config;
    const Addresses& addresses;
    const Process& process;
    std::string id;
    const GlobalOptions& globals;
    std::optional<TlsOptions> tls;  // towards the servers
    std::function<void(MasterView&, const PublishedEvent&)> on_event;
    std::shared_ptr<ClientRuntime> runtime;  // for the links
    Scheduler& rounds;
  };

  MasterMonitor(const MonitorConfig& config, const Owner& owner);
  ~MasterMonitor();

  // kResourceExhausted: the system refuses a thread.
  absl::Status Start() { return job_.Start(); }
  // Runs `use` under the lock, and then reports the events of the view.
  void WithView(absl::FunctionRef<void(MasterView&)> use);
  // SENTINEL FAILOVER. It waits for a handover, but not for the replacement of a silent master.
  absl::Status Failover();
  // SENTINEL RESET. Does not wait.
  void Reset();

 private:
  MasterView Snapshot();
  void OnReport(const WitnessReport& report);
  void OnNews();
  MonoTime Step();
  void Round();
  void SurveyRedis(const MonitorConfig& config);
  absl::StatusOr<ServerConnection> ConnectTo(const Endpoint& server,
                                             const MonitorConfig& config) const;
  bool Answers(const Endpoint& server, const MonitorConfig& config) const;
  void Identify(const Endpoint& server, const MasterView& seen);
  // False: the connection is broken.
  bool LearnSecret(ServerConnection& server, const MonitorConfig& config);
  void Link(const MasterView& seen);
  void Ask(const std::string& name, const Endpoint& address, const MonitorConfig& config);
  void PassOnTimes(const MasterView& seen);
  bool ListsASecondMaster(const MasterView& seen) const;
  void RemoveTheDead(const MasterView& seen);
  void WarnOnce(const std::string& what, const absl::Status& status) {
    owner_.process.WarnOnce(what, status, own_.errors[what]);
  }

  const Owner& owner_;

  Mutex mutex_;
  MasterView view_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> resetting_ = false;
  std::atomic<bool> has_news_ = true;  // a report, or a reset

  struct {              // the job's
    std::string group;  // empty: no server has answered
    std::string secret;
    std::string password;  // the auth-pass with which these two were learnt
    size_t turn = 0;       // among the servers to identify
    std::map<std::string, ServerConnection> connections;  // by address
    std::map<std::string, std::string> passed_on;         // to each run of a node
    std::map<std::string, absl::Status> errors;           // the last of each kind
    std::optional<MonoTime> reset_by;  // the deadline of a pending SENTINEL RESET
    RedisSurveyor surveyor;
    absl::Duration pause;  // after the last round
  } own_;
  Scheduler::Job job_{owner_.rounds, [this] { return Step(); }};
  GroupLink link_;  // its callbacks use the above
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_MASTER_MONITOR_H_
