// Clients is the registry of the sessions of one port. It implements the features that involve all
// clients: MONITOR, CLIENT PAUSE, and the eviction of clients when the port is full.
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
  // Registers a client and returns its mailbox. The client gets the next free id, unless a reserved
  // `id` is given.
  std::shared_ptr<Mailbox> Add(Peer peer, std::optional<uint64_t> id = {});
  // Reserves `id` and all lower ids for clients that are handed over from another service.
  void ReserveId(uint64_t id);
  void Remove(Mailbox& mailbox);
  // Returns the number of clients, not counting evicted clients.
  size_t size() const;
  // Returns the client with the given id, or null if there is no such client.
  std::shared_ptr<Mailbox> Find(int64_t id) const;
  // Returns all clients, ordered by id.
  std::vector<std::shared_ptr<Mailbox>> List() const;

  // These two functions maintain the set of unauthenticated clients. A client stays in the set
  // until it has sent a command as an authenticated client.
  void AddUnauthenticated(const Mailbox& mailbox);
  void RemoveUnauthenticated(const Mailbox& mailbox);
  // Disconnects the oldest unauthenticated client of the host that has the most such clients. So a
  // flood from one host only displaces that host's connections. Does nothing and returns false if
  // there are at most `spared` unauthenticated clients.
  bool EvictUnauthenticated(size_t spared = 0);
  // Returns the number of evicted clients whose connection is still open.
  size_t evicting() const;

  // Wakes every session, so that each session rechecks its deadlines.
  void WakeAll() const;

  void SetMonitor(Mailbox& mailbox, bool on);
  bool monitored() const { return monitored_; }
  void NotifyMonitors(std::string_view lines, size_t max_output_bytes);

  // Pauses writes, or all commands if `all` is true. A call can make an existing pause longer or
  // stricter, but never shorter or weaker.
  void Pause(absl::Time now, absl::Time until, bool all);
  void Unpause();
  // Returns when the pause ends for write commands, or for other commands if `writes` is false.
  // Returns a time in the past if such commands are not paused.
  absl::Time PausedUntil(bool writes) const {
    return absl::FromUnixMillis(writes || pause_all_ ? pause_end_ms_.load() : 0);
  }
  // Returns true if write commands (or other commands, if `writes` is false) are paused at `now`.
  // Cheap enough to call for every command.
  bool IsPaused(bool writes, absl::Time now) const {
    return pause_end_ms_ != 0 && PausedUntil(writes) > now;
  }

 private:
  std::atomic<bool> monitored_ = false;
  std::atomic<int64_t> pause_end_ms_ = 0;
  std::atomic<bool> pause_all_ = false;

  mutable Mutex mutex_;  // Also serializes changes of the atomics above.
  std::map<uint64_t, std::shared_ptr<Mailbox>> by_id_ ABSL_GUARDED_BY(mutex_);
  std::set<Mailbox*> monitors_ ABSL_GUARDED_BY(mutex_);
  // The ids of the unauthenticated clients, by host. No set is empty.
  std::map<std::string, std::set<uint64_t>> unauthenticated_ ABSL_GUARDED_BY(mutex_);
  std::set<uint64_t> evicted_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
};

// Returns the client's line in CLIENT LIST.
std::string ClientLine(const Mailbox& client, absl::Time now);

// Returns the RESP-encoded line that MONITOR shows for a command. `source` is the client's address,
// or "lua".
std::string MonitorLine(int database, std::string_view source, const RedisCommand& command,
                        Arguments arguments);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_CLIENTS_H_
