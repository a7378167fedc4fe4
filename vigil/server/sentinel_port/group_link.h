// GroupLink: a sentinel's connections to the nodes of one group.
//
// The link's Witness decides whether the master is up, but learns of changes only by polling. The
// link's Client is notified of each change immediately, and wakes the witness. The client also
// sends the operator's commands.
//
// Thread-safety: calls of Update() and Reset() must not overlap. The other methods are thread-safe.
// Lifetime: the destructor waits for running callbacks. Callbacks run without the link's lock. They
// must not block, because the callbacks of all links share two threads.
#ifndef VIGIL_SERVER_SENTINEL_PORT_GROUP_LINK_H_
#define VIGIL_SERVER_SENTINEL_PORT_GROUP_LINK_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "vigil/client.h"
#include "vigil/internal/hooks.h"
#include "vigil/witness.h"

namespace vigil::redis {

class GroupLink {
 public:
  struct Listener {
    std::function<void(const WitnessReport&)> on_report;
    std::function<void(const Topology&)> on_topology;
    std::function<void(const Event&)> on_event;
  };
  GroupLink(std::shared_ptr<ClientRuntime> runtime, Listener listener)
      : runtime_(std::move(runtime)), listener_(std::move(listener)) {}
  ~GroupLink() { Reset(); }

  // Connects, or applies changed options. `nodes` are the addresses that the witness has reported.
  // `outage` is passed to StartWitnessOn() if a witness is started.
  absl::Status Update(WitnessOptions options, const std::vector<std::string>& nodes,
                      absl::Duration outage);
  // Disconnects. The next Update() creates a new witness and a new client.
  void Reset();

  // Both methods return null while not connected.
  std::shared_ptr<Witness> witness();
  std::shared_ptr<Client> client();

 private:
  absl::Status UpdateWitness(const WitnessOptions& options, absl::Duration outage);
  void SetWitness(std::shared_ptr<Witness> next);
  void SetClient(std::shared_ptr<Client> next);

  const std::shared_ptr<ClientRuntime> runtime_;
  const Listener listener_;
  WitnessOptions witness_options_;
  ClientOptions client_options_;
  Mutex mutex_;
  std::shared_ptr<Witness> witness_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<Client> client_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_GROUP_LINK_H_
