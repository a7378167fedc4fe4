// ChangePoll: one long poll for the watches of a client. It ends as soon as any of them has
// a batch. The client has the positions, so nothing is kept between two polls, and any
// master can answer the next one.
//
// Thread-safety: Step() is for one thread. Lifetime: as ChangeReader.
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
  // Together they make a request of a quarter of a megabyte.
  static constexpr size_t kWatchesMax = 256;
  static constexpr size_t kPrefixBytesMax = 1 << 10;

  struct Request {
    std::vector<WatchOptions> watches;
    // A node does not notice that a caller has gone. So a poll ends the one before it
    // that has the same number, unless that is 0.
    uint64_t session = 0;
    MonoTime deadline;  // if it has passed, the poll only tells the positions
    // Gets one batch for each watch, perhaps with nothing but its position.
    std::function<void(std::vector<ChangeBatch>)> done;
  };
  enum class State { kWaits, kMoved, kEnded };

  static absl::Status Check(const Request& request, int databases);
  ChangePoll(const ChangeReader::Source& source, Request request);

  // REQUIRES: it has not ended.
  State Step(MonoTime now);
  void Supersede() { superseded_ = true; }
  const Request& request() const { return request_; }
  // Whether any of its watches has that option.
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
