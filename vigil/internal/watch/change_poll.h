// ChangePoll: one long poll for the watches of a client. The poll ends as soon as any watch has a
// batch. The client keeps the positions, so the node stores nothing between two polls, and any
// master can answer the next poll.
//
// Thread-safety: only one thread may call Step().
// Lifetime: `source` must be alive whenever a method is called.
#ifndef VIGIL_INTERNAL_WATCH_CHANGE_POLL_H_
#define VIGIL_INTERNAL_WATCH_CHANGE_POLL_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/watch/change_reader.h"

namespace vigil {

class ChangePoll {
 public:
  // The maximum number of watches in a poll, and the maximum length of a watch's key prefix.
  // Together they keep a request to about a quarter of a megabyte.
  static constexpr size_t kWatchesMax = 256;
  static constexpr size_t kPrefixBytesMax = 1 << 10;

  struct Request {
    std::vector<WatchOptions> watches;
    // If not 0, this poll ends the previous poll with the same session number. That is needed
    // because a node does not notice that a caller has gone.
    uint64_t session = 0;
    MonoTime deadline;  // If it has already passed, the poll only reports the positions.
    // Receives one batch for each watch. A batch may contain only its position.
    std::function<void(std::vector<ChangeBatch>)> done;
  };
  enum class State { kWaits, kMoved, kEnded };

  static absl::Status Check(const Request& request, int databases);
  ChangePoll(const ChangeReader::Source& source, Request request);

  // Reads the log for each watch, and calls `done` if the poll ends. REQUIRES: the poll has not
  // ended.
  State Step(MonoTime now);
  void Supersede() { superseded_ = true; }
  const Request& request() const { return request_; }
  // Returns true if `option` is set for any watch of this poll.
  bool Any(bool WatchOptions::*option) const {
    return std::ranges::any_of(request_.watches, option);
  }

 private:
  const Request request_;
  std::deque<ChangeReader> readers_;
  std::atomic<bool> superseded_{false};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_CHANGE_POLL_H_
