// QueueingDelay: how long the last message of a stream has waited on its way, by the times at
// which messages were sent and have arrived (Lindley's recursion). The two clocks need no common
// origin, and their rates may differ by a tenth.
//
// A master announces the end of its log when it sends a message, and the message may then wait
// in a socket's buffer. So a replica behind a slow link sees no lag but this.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_QUEUEING_DELAY_H_
#define VIGIL_REPLICATION_CORE_QUEUEING_DELAY_H_

#include <algorithm>
#include <optional>

#include "absl/time/time.h"
#include "engine/base/clock.h"

namespace vigil::replication {

class QueueingDelay {
 public:
  absl::Duration OnMessage(MonoTime sent, MonoTime arrived) {
    if (arrived_) {
      const absl::Duration apart = sent - sent_;
      delay_ = std::max(absl::ZeroDuration(),
                        delay_ + (arrived - *arrived_) - apart - apart / 10);
    }
    sent_ = sent;
    arrived_ = arrived;
    return delay_;
  }

 private:
  MonoTime sent_;
  std::optional<MonoTime> arrived_;
  absl::Duration delay_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_QUEUEING_DELAY_H_
