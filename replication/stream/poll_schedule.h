// PollSchedule: when the thread of a LogFeed next looks for records. To wake it for each
// record would cost the writer more than the write, so it polls while records keep coming.
//
//   asleep ── a record ──▶ polls ── other threads keep sending ──▶ polls less often
//      ▲                   │   ▲                                        │
//      └── nothing new ────┘   └───────────── they stop ────────────────┘
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_REPLICATION_STREAM_POLL_SCHEDULE_H_
#define VIGIL_REPLICATION_STREAM_POLL_SCHEDULE_H_

#include <algorithm>
#include <optional>

#include "absl/time/time.h"

namespace vigil::replication {

class PollSchedule {
 public:
  // How long a record waits for others to share its message, unless somebody waits for it.
  static constexpr absl::Duration kInterval = absl::Milliseconds(1);
  // While other threads send, all records travel with theirs. Those that come just after
  // their last message may wait for so many intervals.
  static constexpr int kIntervalsMax = 4;
  // After so many polls without a record, the thread sleeps until the next record.
  static constexpr int kIdlePolls = 4;
  // Likewise, while the replica has yet to acknowledge records, or to hear that they are
  // committed. After that the next heartbeat tells it.
  static constexpr int kUnsettledPolls = 128;

  // What has happened since the last poll.
  struct Poll {
    bool sent = false;  // records, by any thread
    bool others_sent = false;
    bool settled =
        false;  // the replica holds them all, and knows that they are committed
  };

  // Returns the pause before the next poll; nullopt: until there is a record.
  std::optional<absl::Duration> After(const Poll& poll) {
    intervals_ = poll.others_sent ? std::min(intervals_ + 1, kIntervalsMax) : 0;
    if (poll.sent) polls_ = 0;
    if (polls_ >= (poll.settled ? kIdlePolls : kUnsettledPolls))
      return std::nullopt;
    ++polls_;
    return kInterval * std::max(intervals_, 1);
  }

 private:
  int polls_ = kUnsettledPolls;  // since the last record
  int intervals_ = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_POLL_SCHEDULE_H_
