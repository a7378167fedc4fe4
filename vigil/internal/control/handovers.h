// Handovers: the calls of the application that move the master. The sentinel does
// the work (sentinel/failover/failover_calls.h); this class lets threads wait for
// it, no longer than their time-out, even if it hangs in the disk.
//
// Thread-safety: thread-safe.
// Lifetime: the arguments of the constructor must outlive it. A call that its
// token has ended touches it no more.
#ifndef VIGIL_INTERNAL_CONTROL_HANDOVERS_H_
#define VIGIL_INTERNAL_CONTROL_HANDOVERS_H_

#include <stop_token>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/logger.h"
#include "replication/replicator.h"
#include "sentinel/monitor.h"

namespace vigil {

class Handovers {
 public:
  // REQUIRES: `monitor` has started.
  Handovers(replication::Replicator& replicator, sentinel::Monitor& monitor,
            const Clock& clock, Logger logger)
      : replicator_(replicator),
        monitor_(monitor),
        clock_(clock),
        logger_(std::move(logger)) {}

  // As in Node. Once `closing` is requested, the result is kCancelled.
  absl::Status Failover(const std::string& target, absl::Duration timeout,
                        std::stop_token closing);
  void SetHealth(const absl::Status& health);

  // For a node that closes: if it is master, hands over if it can.
  void Leave(absl::Duration timeout);

 private:
  absl::Status Await(const std::string& target, absl::Duration timeout,
                     bool leaving, std::stop_token stop);

  replication::Replicator& replicator_;
  sentinel::Monitor& monitor_;
  const Clock& clock_;
  const Logger logger_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_HANDOVERS_H_
