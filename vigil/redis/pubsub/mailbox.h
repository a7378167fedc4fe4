// Mailbox: the side of a session that other threads see. They leave messages and
// late replies in it, and read what CLIENT LIST shows.
//
// Thread-safety: thread-safe. Lifetime: shared; it may outlive its session and the
// server, and then drops what it is given.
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
  std::string address = {};  // "127.0.0.1:50312", "[::1]:50312", "/path:0"
  std::string local_address = {};
  int descriptor = -1;
  bool is_local = true;  // by loopback or a Unix socket
  bool is_unix = false;
};

// A session, as of the last time that it ran.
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
  int64_t queued = -1;  // commands since MULTI; -1: no MULTI
  size_t watched = 0;   // keys
  size_t input_bytes = 0;
  size_t output_bytes = 0;
  bool blocked = false;
  bool paused = false;  // counts as blocked, except for CLIENT UNBLOCK
  bool monitor = false;
  bool no_evict = false;
  bool no_touch = false;

  bool is_subscriber() const { return channels + patterns + shard_channels > 0; }
};

// As told by CLIENT SETINFO. It is no part of ClientInfo, which each run of a session copies.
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

  // Sends encoded replies between those of commands. A leading '>' becomes '*' in
  // RESP2. If more than `bytes_max` (0: no limit) wait here, the session ends.
  void Push(std::string_view encoded, size_t bytes_max);
  // Runs `task` on the session's thread, between commands.
  void Post(Task task);
  // Ends the session.
  void Kill();
  // As Post, for a task that ends a blocked command.
  void Interrupt(Task task);
  // After Kill, or until such a task has run. Nothing is popped for the client meanwhile.
  bool interrupted() const { return interruptions_ != 0; }

  // --- For the session.

  // `wake` is called when mail arrives, under the lock: it only schedules
  // Session::Run. Empty: the session has ended.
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
