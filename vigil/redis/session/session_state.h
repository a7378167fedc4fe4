// SessionState: what commands change about their connection. RESET restores it.
#ifndef VIGIL_REDIS_SESSION_SESSION_STATE_H_
#define VIGIL_REDIS_SESSION_SESSION_STATE_H_

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "vigil/freshness.h"
#include "vigil/operation.h"
#include "vigil/redis/dispatch/runner.h"
#include "vigil/redis/dispatch/users.h"
#include "vigil/redis/pubsub/channels.h"
#include "vigil/redis/pubsub/tracking.h"

namespace vigil::redis {

class CacheRead;

struct SessionState {
  enum class Replies { kOn, kOff, kSkipNext, kSkip };

  std::string name;
  int database = 0;
  int protocol = 2;
  Login login;
  std::optional<Ack> ack;              // else that of the options
  Receipt last_write;                  // for WAIT and CLIENT RECEIPT; index 0: none
  std::optional<Freshness> freshness;  // of its reads; never kLocal
  Replies replies = Replies::kOn;
  bool monitor = false;
  bool no_evict = false;
  bool no_touch = false;
  bool rdb_only = false;  // by REPLCONF: of SYNC it wants only the file
  std::optional<TrackingMode> tracking;

  bool in_multi = false;
  bool multi_failed = false;  // a command could not be queued
  CommandQueue queue;         // with the watched keys

  std::array<std::set<std::string, std::less<>>, kTopics> subscriptions;

  // The reads of caches that have no result yet, oldest first (recipes/cache_read.h).
  std::vector<std::shared_ptr<CacheRead>> cache_reads;

  void EndMulti() {
    in_multi = multi_failed = false;
    queue = {};
  }
  // Whether it means the same on another node: nothing in it waits for news of this one.
  bool is_portable() const {
    return !has_subscriber_limits() && !tracking && !in_multi && queue.watched().empty() &&
           cache_reads.empty();
  }
  bool has_subscriber_limits() const { return is_subscriber() || monitor; }
  bool is_subscriber() const {
    return !subscriptions[kChannel].empty() || !subscriptions[kPattern].empty() ||
           !subscriptions[kShardChannel].empty();
  }
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_SESSION_STATE_H_
