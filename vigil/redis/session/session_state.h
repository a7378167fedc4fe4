// SessionState holds the per-connection state that commands can change. RESET restores the
// defaults.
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

namespace vigil {
class ChangeGuard;
}  // namespace vigil

namespace vigil::redis {

class CacheRead;

struct SessionState {
  enum class Replies { kOn, kOff, kSkipNext, kSkip };

  std::string name;
  int database = 0;
  int protocol = 2;
  Login login;
  // The durability level for writes, set by CLIENT ACK. If not set, the port's default applies.
  std::optional<Ack> ack;
  // The client's last write, for WAIT and CLIENT RECEIPT. The index is 0 if there was no write.
  Receipt last_write;
  std::optional<Freshness> freshness;  // Set by CLIENT FRESHNESS. Not set for local reads.
  Replies replies = Replies::kOn;
  bool monitor = false;
  bool no_evict = false;
  bool no_touch = false;
  bool rdb_only = false;  // Set by REPLCONF RDB-ONLY: the client wants only the RDB file from SYNC.
  std::optional<TrackingMode> tracking;

  bool in_multi = false;
  bool multi_failed = false;  // True if a command after MULTI could not be queued.
  CommandQueue queue;         // The commands queued since MULTI, and the watched keys.

  std::array<std::set<std::string, std::less<>>, kTopics> subscriptions;

  // The reads of caches that have no result yet, oldest first (recipes/cache_read.h).
  std::vector<std::shared_ptr<CacheRead>> cache_reads;
  std::shared_ptr<ChangeGuard> change_guard;  // From CACHE.GUARD until CACHE.FINISH.

  void EndMulti() {
    in_multi = multi_failed = false;
    queue = {};
  }
  // Returns true if the connection can move to another node with this state: it has no
  // subscriptions, MONITOR, tracking, open MULTI, watched keys, unfinished cache reads or guard.
  bool is_portable() const {
    return !has_subscriber_limits() && !tracking && !in_multi && queue.watched().empty() &&
           cache_reads.empty() && change_guard == nullptr;
  }
  bool has_subscriber_limits() const { return is_subscriber() || monitor; }
  bool is_subscriber() const {
    return !subscriptions[kChannel].empty() || !subscriptions[kPattern].empty() ||
           !subscriptions[kShardChannel].empty();
  }
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_SESSION_STATE_H_
