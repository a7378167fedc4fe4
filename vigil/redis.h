// RedisServer: a Redis port for a node. Redis' clients and tools, in any language,
// then share the data of this process. docs/reference.md lists the commands.
//
//   auto redis = vigil::RedisServer::Start(*node, {.port = 6379});
//   if (!redis.ok()) return redis.status();
//
// It is a library of its own: link vigil::redis.
//
// Thread-safety: thread-safe. Clients are served by the server's own threads.
// Lifetime: if the node is closed or destroyed first, the connections end, and on new ones
// every command gets an error. Do not destroy it in a callback of the node. The
// destructor closes all connections, and waits for the commands that are running:
// for a write at most `write_timeout`. A forked child may destroy it, to no effect.
#ifndef VIGIL_REDIS_H_
#define VIGIL_REDIS_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/node.h"
#include "vigil/operation.h"
#include "vigil/options.h"
#include "vigil/security.h"

#pragma GCC visibility push(default)
namespace vigil {

// The directive of redis.conf that has the same meaning is given in parentheses.
struct RedisServerOptions {
  // The addresses or host names to listen on. "*" is every IPv4 address, "::*"
  // every IPv6 one. An address after a "-" is skipped if this machine does not
  // have it. (bind)
  std::vector<std::string> bind = {"127.0.0.1"};

  // The port without TLS. 0: any free one; nullopt: none. (port)
  std::optional<int> port = 6379;

  // The port with TLS, likewise. `tls.client_certificates` demands a certificate
  // of the authority from each client; without it no authority is needed. The
  // files are read again when CONFIG SET names one of them;
  // reload_period and check_host have no effect, and `optional` is refused. (tls-port)
  std::optional<int> tls_port = {};
  TlsOptions tls = {};

  // The path of a Unix socket, and its mode. Empty: none. (unixsocket,
  // unixsocketperm)
  std::string unix_socket = {};
  int unix_socket_permissions = 0700;

  // How many threads serve clients. Range: 1 to 128; 0: one for every two cores,
  // up to 8. (io-threads)
  int threads = 0;

  // A client is disconnected if it has not finished the TLS handshake, and sent the
  // password if there is one, so long after it has connected. Range: 1 ms to 1 h.
  Duration auth_timeout = absl::Seconds(10);

  // Users, each as a name and the rules of ACL SETUSER, with spaces between them:
  // "shop on >secret ~cart:* +@hash". Unless it is among them, the user "default" has all
  // rights. (user)
  std::vector<std::string> users = {};

  // In place of `users`: a file with a line "user NAME RULE..." for each. ACL LOAD reads it
  // again, and ACL SAVE replaces it. (aclfile)
  std::string acl_file = {};

  // --- CONFIG SET can change what follows.

  // The password of the user "default", unless that is declared without nopass.
  // Empty: none. (requirepass)
  std::string password = {};

  // How many refusals ACL LOG keeps. (acllog-max-len)
  size_t acl_log_length = 128;

  // While the default user has no password, refuse the clients of other machines.
  // (protected-mode)
  bool protected_mode = true;

  // What the reply to a write means: with Ack::kQuorum, that no failover loses it.
  // A connection can choose its own, by CLIENT ACK.
  Ack ack = Ack::kMemory;

  // With Ack::kMemory, a reply waits until the operating system has the write, so
  // that a killed process loses none that it has answered. As in Redis, the threads
  // that serve clients then write the log, and a slow disk delays reads, too.
  // (appendonly)
  bool append_only = false;

  // How long a write may wait for its Ack, under back-pressure, or for the master.
  // Range: 1 ms to 1 h.
  Duration write_timeout = absl::Seconds(5);

  // Whether a replica forwards writes to the master, so that clients may connect
  // to any node. It needs Options::forward_writes. Off: it answers READONLY, by
  // which Redis' clients learn of a failover.
  bool forward_writes = false;

  // Whether a replica answers reads while it is not linked to its master. Off: it answers
  // MASTERDOWN, from at most 100 ms after the link is down. (replica-serve-stale-data)
  bool serve_stale_data = true;

  // Which keyspace notifications are sent, in Redis' letters: "KEA" for all.
  // (notify-keyspace-events)
  std::string notify_keyspace_events = {};

  // More clients are refused. So is one that would leave the process less than an
  // eighth of its file descriptors (ulimit -n; at least 16, at most 256). But a
  // connection that has not authenticated gives its place to a new one.
  // At least 1. (maxclients)
  size_t max_clients = 10'000;

  // A client that is silent for so long is disconnected, unless it is a subscriber
  // or waits for a reply. Zero: never. (timeout)
  Duration idle_timeout = absl::ZeroDuration();

  // After so much silence TCP probes whether a client's machine is still there.
  // Range: 0 (never) to 9 h. (tcp-keepalive)
  Duration tcp_keepalive = absl::Seconds(300);

  // A client is disconnected if it exceeds one of the next four. Each is at least
  // 1 KiB. The longest argument (proto-max-bulk-len):
  size_t max_bulk_bytes = 512 << 20;
  // An incomplete command, with those queued by MULTI (client-query-buffer-limit):
  size_t max_input_bytes = 1 << 30;
  // Replies that it has not read; 0: no limit (client-output-buffer-limit normal):
  size_t max_output_bytes = 1 << 30;
  // The same for subscribers and MONITOR (client-output-buffer-limit pubsub):
  size_t max_subscriber_output_bytes = 32 << 20;

  // The soft limits of the last two: a client is also disconnected if it leaves more than
  // `bytes` unread for all of `time`. 0 bytes: no limit.
  struct SoftLimit {
    size_t bytes = 0;
    absl::Duration time = absl::ZeroDuration();
  };
  SoftLimit output_soft_limit = {};
  SoftLimit subscriber_output_soft_limit = {8 << 20, absl::Minutes(1)};

  // Commands that run for at least so long are kept for SLOWLOG; the newest so
  // many of them. Infinite: none. (slowlog-log-slower-than, slowlog-max-len)
  Duration slow_log_threshold = absl::Milliseconds(10);
  size_t slow_log_length = 128;

  // A script that runs longer, or needs more memory, is ended and undone. While it
  // runs, every other read and write of the node waits. Zero: no time limit. (lua-time-limit)
  Duration script_time_limit = absl::Seconds(5);
  size_t max_script_bytes = 256 << 20;

  // Up to so many elements, of so many bytes each, OBJECT ENCODING names Redis' compact
  // encoding. They do not change how Vigil stores a collection.
  struct Encodings {
    size_t max_hash_entries = 512;           // (hash-max-listpack-entries)
    size_t max_hash_value_bytes = 64;        // (hash-max-listpack-value)
    size_t max_intset_entries = 512;         // (set-max-intset-entries)
    size_t max_set_entries = 128;            // (set-max-listpack-entries)
    size_t max_set_value_bytes = 64;         // (set-max-listpack-value)
    size_t max_sorted_set_entries = 128;     // (zset-max-listpack-entries)
    size_t max_sorted_set_value_bytes = 64;  // (zset-max-listpack-value)
  };
  Encodings encodings = {};

  // Is told why clients were disconnected or could not be accepted, on the threads
  // that serve clients, perhaps on several at once. Empty: nobody is.
  std::function<void(LogSeverity, std::string_view)> logger = {};

  // kInvalidArgument names the first option that is out of range.
  absl::Status Validate() const;
};

class RedisServer {
 public:
  // Listens, and serves clients from now on.
  //   kInvalidArgument    an option is out of range, `ack` needs a data_dir that
  //                       the node lacks, a user has a bad rule, or the certificate
  //                       and key cannot be read or do not fit together
  //   kUnavailable        an address cannot be listened on
  //   kResourceExhausted  the process lacks descriptors or threads
  static absl::StatusOr<std::unique_ptr<RedisServer>> Start(Node& node,
                                                            const RedisServerOptions& options = {});

  virtual ~RedisServer() = default;
  RedisServer(const RedisServer&) = delete;
  RedisServer& operator=(const RedisServer&) = delete;

  // The ports that it listens on; 0: none.
  virtual int port() const = 0;
  virtual int tls_port() const = 0;

  // Returns a connection from within this process: one end of a socket pair, blocking and
  // close-on-exec, which the caller closes. For these alone the server needs no port.
  //   kResourceExhausted   the process lacks descriptors
  //   kFailedPrecondition  the process is a forked child
  virtual absl::StatusOr<int> Connect() = 0;

 protected:
  RedisServer() = default;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REDIS_H_
