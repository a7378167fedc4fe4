// RedisServer: a Redis port for a node. Redis' clients and tools, in any language, then share the
// data of this process. docs/reference.md lists the commands.
//
//   auto redis = vigil::RedisServer::Start(*node, {.port = 6379});
//   if (!redis.ok()) return redis.status();
//
// It is a library of its own: link vigil::redis. This header is a preview (docs/compatibility.md).
//
// Thread-safety: thread-safe. Clients are served by the server's own threads.
// Lifetime: if the node is closed or destroyed first, the connections end, and on new ones every
// command gets an error. Do not destroy the server in a callback of the node. The destructor closes
// all connections, and waits for the commands that are running. A running write delays it by at
// most `write_timeout`, and unconfirmed pops by a second. In a forked child, destroying the server has no effect.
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
  // The addresses or host names to listen on. "*" is every IPv4 address, "::*" every IPv6 one. An
  // address after a "-" is skipped if this machine does not have it. (bind)
  std::vector<std::string> bind = {"127.0.0.1"};

  // The port for connections without TLS. 0 picks a free port, and nullopt disables the port.
  // (port)
  std::optional<int> port = 6379;

  // The port for TLS connections. 0 picks a free port, and nullopt disables the port. With
  // `tls.client_certificates`, each client must present a certificate signed by the CA. Otherwise
  // no CA is needed. The files are read again when CONFIG SET names one of them.
  // `tls.reload_period` and `tls.check_host` have no effect, and `tls.optional` is refused.
  // (tls-port)
  std::optional<int> tls_port = {};
  TlsOptions tls = {};

  // The path and file mode of a Unix socket. An empty path disables the socket. (unixsocket,
  // unixsocketperm)
  std::string unix_socket = {};
  int unix_socket_permissions = 0700;

  // How many threads serve clients. Range: 1 to 128; 0: one for every two cores, up to 8.
  // (io-threads)
  int threads = 0;

  // How long a new client has to finish the TLS handshake and to send the password, if there is
  // one. A slower client is disconnected. Range: 1 ms to 1 h.
  Duration auth_timeout = absl::Seconds(10);

  // Users, each as a name and the rules of ACL SETUSER, with spaces between them:
  // "shop on >secret ~cart:* +@hash". Unless it is among them, the user "default" has all rights.
  // (user)
  std::vector<std::string> users = {};

  // An alternative to `users`: a file with one line "user NAME RULE..." for each user. ACL LOAD
  // reads the file again, and ACL SAVE replaces it. (aclfile)
  std::string acl_file = {};

  // --- CONFIG SET can change what follows.

  // The password of the user "default", or empty for no password. Ignored if that user is declared
  // explicitly without the rule nopass. (requirepass)
  std::string password = {};

  // How many refusals ACL LOG keeps. (acllog-max-len)
  size_t acl_log_length = 128;

  // While the default user has no password, refuse the clients of other machines.
  // (protected-mode)
  bool protected_mode = true;

  // The Ack that a write reaches before the server replies. kDefault stands for the node's
  // Options::default_ack. With Ack::kMemory the server replies at once, as Redis does, and a failover
  // can lose writes that were answered. A connection can choose its own Ack with CLIENT ACK.
  Ack ack = Ack::kDefault;

  // If true, the reply to a write with Ack::kMemory waits until the write has been handed to the
  // operating system, so that killing the process loses no answered write. As in Redis, the threads
  // that serve clients then write the log, and a slow disk delays reads, too. (appendonly)
  bool append_only = false;

  // How long a write may wait for its Ack, under back-pressure, or for the master.
  // Range: 1 ms to 1 h.
  Duration write_timeout = absl::Seconds(5);

  // Whether a replica forwards writes to the master, so that clients may connect to any node. It
  // needs Options::forward_writes. Off: it answers READONLY, by which Redis' clients learn of a
  // failover.
  bool forward_writes = false;

  // Whether a replica answers reads while it is not linked to its master. Off: it answers
  // MASTERDOWN, from at most 100 ms after the link is down. Either way, reads obey the node's
  // Options::max_staleness. (replica-serve-stale-data)
  bool serve_stale_data = true;

  // Which keyspace notifications are sent, in Redis' letters: "KEA" for all.
  // (notify-keyspace-events)
  std::string notify_keyspace_events = {};

  // The maximum number of clients. A client is also refused if it would leave the process less than
  // an eighth of its file descriptors (ulimit -n; the reserve is between 16 and 256). At the limit,
  // an unauthenticated connection is closed to make room for a new connection. Range: at least 1.
  // (maxclients)
  size_t max_clients = 10'000;

  // A client that is silent for so long is disconnected, unless it is a subscriber or waits for a
  // reply. Zero: never. (timeout)
  Duration idle_timeout = absl::ZeroDuration();

  // How long a connection may be idle before TCP probes whether the client's machine is still
  // there. Range: 0 (never) to 9 h. (tcp-keepalive)
  Duration tcp_keepalive = absl::Seconds(300);

  // A client is disconnected if it exceeds one of the next four limits. Each limit is at least 1
  // KiB.
  //
  // Limits the size of one argument. (proto-max-bulk-len)
  size_t max_bulk_bytes = 512 << 20;
  // Limits an incomplete command plus the commands queued by MULTI. (client-query-buffer-limit)
  size_t max_input_bytes = 1 << 30;
  // Limits the replies that a client has not read yet. 0 means no limit.
  // (client-output-buffer-limit normal)
  size_t max_output_bytes = 1 << 30;
  // Limits the unread output of subscribers and MONITOR clients. (client-output-buffer-limit
  // pubsub)
  size_t max_subscriber_output_bytes = 32 << 20;

  // A soft limit on unread output. A client is also disconnected if it leaves more than `bytes`
  // unread continuously for `time`. If `bytes` is 0, there is no soft limit.
  struct SoftLimit {
    size_t bytes = 0;
    Duration time = absl::ZeroDuration();
  };
  SoftLimit output_soft_limit = {};
  SoftLimit subscriber_output_soft_limit = {8 << 20, absl::Minutes(1)};

  // SLOWLOG keeps the newest `slow_log_length` commands that ran for at least `slow_log_threshold`.
  // An infinite threshold disables the log. (slowlog-log-slower-than, slowlog-max-len)
  Duration slow_log_threshold = absl::Milliseconds(10);
  size_t slow_log_length = 128;

  // A script that exceeds this time or memory limit is aborted and undone. While a script runs,
  // every other read and write of the node waits. A time of zero means no time limit.
  // (lua-time-limit)
  Duration script_time_limit = absl::Seconds(5);
  size_t max_script_bytes = 256 << 20;

  // OBJECT ENCODING reports Redis' compact encoding for collections within these limits on the
  // number and size of elements. The limits do not change how Vigil stores a collection.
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

  // If set, receives the reasons why clients were disconnected or could not be accepted. It is
  // called on the threads that serve clients, possibly concurrently.
  std::function<void(LogSeverity, std::string_view)> logger = {};

  // Returns kInvalidArgument, naming the first option that is out of range, or OK.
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

  // Return the ports that the server listens on, or 0 for a disabled port.
  virtual int port() const = 0;
  virtual int tls_port() const = 0;

  // Returns an in-process connection to the server: one end of a socket pair, blocking and
  // close-on-exec, which the caller must close. A server that is used only in this way needs no
  // port.
  //   kResourceExhausted   the process lacks descriptors
  //   kFailedPrecondition  the process is a forked child
  virtual absl::StatusOr<int> Connect() = 0;

 protected:
  RedisServer() = default;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REDIS_H_
