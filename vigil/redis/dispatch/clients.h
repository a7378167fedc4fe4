// Clients: the sessions of one port, and what concerns them all: MONITOR,
// CLIENT PAUSE, and who must leave when the port is full.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_REDIS_DISPATCH_CLIENTS_H_
#define VIGIL_REDIS_DISPATCH_CLIENTS_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/mutex.h"
#include "vigil/redis/dispatch/command_table.h"
#include "vigil/redis/pubsub/mailbox.h"
#include "vigil/redis/resp/request_parser.h"

namespace vigil::redis {

inline constexpr std::string_view kMaxClientsError = "ERR max number of clients reached";

class Clients {
 public:
  // With the next id, or with a reserved one.
  std::shared_ptr<Mailbox> Add(Peer peer, std::optional<uint64_t> id = {});
  // Keeps this id, and all lower ones, for clients that come from another service.
  void ReserveId(uint64_t id);
  void Remove(Mailbox& mailbox);
  // Without those that were evicted.
  size_t size() const;
  // Null if there is none.
  std::shared_ptr<Mailbox> Find(int64_t id) const;
  // In the order of their ids.
  std::vector<std::shared_ptr<Mailbox>> List() const;

  // A *stranger* has not yet sent a command as an authenticated client.
  void AddStranger(const Mailbox& mailbox);
  void RemoveStranger(const Mailbox& mailbox);
  // Ends the oldest stranger of the host that has the most, so that a flood from one
  // host displaces only itself. False if there are no more than `spared` strangers.
  bool EvictStranger(size_t spared = 0);
  // Returns when the oldest unauthenticated client connected, or InfiniteFuture if there is none.
  absl::Time OldestPendingLogin() const;
  // How many of the evicted still have their connection.
  size_t evicting() const;

  // Makes each session look at its deadlines again.
  void WakeAll() const;

  void SetMonitor(Mailbox& mailbox, bool on);
  bool monitored() const { return monitored_; }
  void TellMonitors(std::string_view lines, size_t max_output_bytes);

  // Holds back writes, or all commands. A pause only ever gets longer or stricter.
  void Pause(absl::Time now, absl::Time until, bool all);
  void Unpause();
  // The end of the pause for such a command; in the past if there is none.
  absl::Time PausedUntil(bool writes) const {
    return absl::FromUnixMillis(writes || pause_all_ ? pause_end_ms_.load() : 0);
  }
  // Cheap while there is no pause, so that each command can ask.
  bool IsPaused(bool writes, absl::Time now) const {
    return pause_end_ms_ != 0 && PausedUntil(writes) > now;
  }

 private:
  std::atomic<bool> monitored_ = false;
  std::atomic<int64_t> pause_end_ms_ = 0;
  std::atomic<bool> pause_all_ = false;

  mutable Mutex mutex_;  // also for changes of the above
  std::map<uint64_t, std::shared_ptr<Mailbox>> by_id_ ABSL_GUARDED_BY(mutex_);
  std::set<Mailbox*> monitors_ ABSL_GUARDED_BY(mutex_);
  // Ids, by host. No set is empty.
  std::map<std::string, std::set<uint64_t>> strangers_ ABSL_GUARDED_BY(mutex_);
  std::set<uint64_t> evicted_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
};

// What CLIENT LIST shows of a client.
std::string ClientLine(const Mailbox& client, absl::Time now);

// What MONITOR shows of a command, encoded. `source` is an address, or "lua".
std::string MonitorLine(int database, std::string_view source, const RedisCommand& command,
                        Arguments arguments);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_CLIENTS_H_
