// A Mailbox is the part of a session that other threads may use. They post messages and deferred
// replies to the mailbox, and read the information for CLIENT LIST from it.
//
// Thread-safety: thread-safe.
// Lifetime: ownership is shared. A mailbox may outlive its session and the server, and then
// discards everything that is posted to it.
#ifndef VIGIL_REDIS_PUBSUB_MAILBOX_H_
#define VIGIL_REDIS_PUBSUB_MAILBOX_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/mutex.h"

namespace vigil::redis {

class Session;
struct RedisCommand;

// The two ends of a connection.
struct Peer {
  std::string address = {};  // For example, "127.0.0.1:50312", "[::1]:50312" or "/path:0".
  std::string local_address = {};
  int descriptor = -1;
  bool is_local = true;  // True if the client connected over loopback or a Unix socket.
  bool is_unix = false;
};

// A snapshot of a session's state, taken when the session last ran.
struct ClientInfo {
  std::string name;
  std::string user;
  absl::Time connected_at;
  absl::Time active_at;
  const RedisCommand* last_command = nullptr;
  int database = 0;
  int protocol = 2;
  size_t channels = 0;
  size_t patterns = 0;
  size_t shard_channels = 0;
  int64_t queued = -1;  // The number of commands queued since MULTI, or -1 outside MULTI.
  size_t watched = 0;   // The number of watched keys.
  size_t input_bytes = 0;
  size_t output_bytes = 0;
  bool blocked = false;
  bool paused = false;  // A paused client is shown as blocked, but CLIENT UNBLOCK ignores it.
  bool monitor = false;
  bool no_evict = false;
  bool no_touch = false;

  bool is_subscriber() const { return channels + patterns + shard_channels > 0; }
};

// The client library that CLIENT SETINFO has reported. It is kept out of ClientInfo, because
// ClientInfo is copied each time a session runs.
struct ClientLibrary {
  std::string name;
  std::string version;
};

class Mailbox {
 public:
  using Task = std::function<void(Session&)>;
  struct Mail {
    std::vector<Task> tasks;
    bool overflowed = false;
    bool killed = false;
  };

  Mailbox(uint64_t id, Peer peer) : id_(id), peer_(std::move(peer)) {}

  uint64_t id() const { return id_; }
  const Peer& peer() const { return peer_; }
  ClientInfo info() const;
  ClientLibrary library() const;

  // Queues RESP-encoded messages, to be sent between the replies to commands. For a RESP2 client, a
  // leading '>' becomes '*'. If more than `bytes_max` bytes would be queued, the session ends. A
  // `bytes_max` of 0 means no limit.
  void Push(std::string_view encoded, size_t bytes_max);
  // Runs `task` on the session's thread, between commands.
  void Post(Task task);
  // Ends the session.
  void Kill();
  // Like Post(), but for a task that ends a blocked command. See interrupted().
  void Interrupt(Task task);
  // Returns true after Kill(), and while a task from Interrupt() is pending. During that time,
  // other threads must not pop an element for the client's blocked command.
  bool interrupted() const { return interruptions_ != 0; }

  // --- For the session.

  // Sets the function to call when mail arrives. `wake` runs under the mailbox's lock, so it must
  // only schedule Session::Run. An empty function means that the session has ended.
  void SetWake(std::function<void()> wake);
  void SetInfo(const ClientInfo& info);
  void SetLibrary(ClientLibrary library);
  bool has_mail() const { return has_mail_; }
  Mail Take();
  std::string TakePushed();

 private:
  void WakeLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const uint64_t id_;
  const Peer peer_;
  std::atomic<bool> has_mail_ = false;
  std::atomic<int> interruptions_ = 0;
  mutable Mutex mutex_;
  std::function<void()> wake_ ABSL_GUARDED_BY(mutex_);
  Mail mail_ ABSL_GUARDED_BY(mutex_);
  std::string pushed_ ABSL_GUARDED_BY(mutex_);
  ClientInfo info_ ABSL_GUARDED_BY(mutex_);
  ClientLibrary library_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_PUBSUB_MAILBOX_H_
