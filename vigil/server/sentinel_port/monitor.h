// Monitor: a sentinel's watch over one master. The shell of MasterView.
//
// A vigil::Client tells it of a new master at once. Its thread asks each server for
// INFO once a second, greets the other sentinels there, and gives the group what
// sentinel.conf says: a vote for each replica, the quorum and the times.
//
// Thread-safety: thread-safe. `on_events` is called under its lock.
// Lifetime: the destructor waits for the thread, for seconds if servers hang.
#ifndef VIGIL_SERVER_SENTINEL_PORT_MONITOR_H_
#define VIGIL_SERVER_SENTINEL_PORT_MONITOR_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/mutex.h"
#include "engine/base/thread.h"
#include "vigil/client.h"
#include "vigil/server/peers/addresses.h"
#include "vigil/server/peers/openssl_connection.h"
#include "vigil/server/process/process.h"
#include "vigil/server/sentinel_port/master_view.h"

namespace vigil::redis {

class Monitor {
 public:
  // The sentinel. It outlives its monitors.
  struct Owner {
    const Config& config;
    const Addresses& addresses;
    const Process& process;
    std::string id;
    Endpoint announce;
    std::function<void(MasterView&, const std::vector<SentinelEvent>&)>
        on_events;
  };

  Monitor(MonitorConfig config, const Owner& owner);
  ~Monitor();

  // kResourceExhausted: the system refuses the thread.
  absl::Status Start();
  // Runs `use` under the lock, and then reports the events of the view.
  void WithView(absl::FunctionRef<void(MasterView&)> use);
  absl::Status Failover();
  // Removes the file in which it remembers the servers over a restart.
  void Forget() const;

 private:
  void Run();
  // True: the topology has changed.
  bool AwaitChange(absl::Duration time);
  std::shared_ptr<Client> client();
  void SetClient(std::shared_ptr<Client> next);
  void Discover(const MonitorConfig& config);
  void ExplainNoMaster(const MonitorConfig& config);
  void Ask(const std::string& name, const Endpoint& address,
           const Credentials& credentials);
  void Steer(const MonitorConfig& config);
  void Remember(const MonitorConfig& config);

  const Owner& owner_;
  const std::string file_;

  Mutex mutex_;
  MasterView view_ ABSL_GUARDED_BY(mutex_);
  bool topology_changed_ ABSL_GUARDED_BY(mutex_) = false;
  // Changed only by the thread.
  std::shared_ptr<Client> client_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> stopping_ = false;  // set under the lock, for `wake_`
  CondVar wake_;

  // The thread's own.
  ClientOptions connected_;
  std::map<std::string, ServerConnection> connections_;  // by node
  std::map<std::string, std::string>
      steered_;  // what each run of a node was given
  std::string remembered_;
  std::map<std::string, absl::Status> errors_;  // the last of each kind
  Thread thread_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_MONITOR_H_
