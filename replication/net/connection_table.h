// ConnectionTable: tracks the connections that a node has accepted, and closes those that exceed a
// limit.
//
//   Add ─▶ unauthenticated ── Authenticated() ─▶ stays until its peer closes it
//               │                                     └── idle for longest in a full table ─▶ closed
//               └── too old, has sent too much, or the table is full ─▶ closed
//
// A table that is full of members' connections closes the least recently used one, and not the new
// one. The new one may be needed for a write or an election. The idle one is opened again on demand.
//
// gRPC 1.51 has no such limits. It checks the size of a message only after receiving all of it, and
// it limits streams and metadata only if the peer acknowledges the limits. The table closes these
// gaps by limiting the bytes received on an unauthenticated connection. The class
// UnauthenticatedCalls additionally limits the number of calls.
//
// gRPC owns the descriptors. It does not report when it closes one, and has no API to close a
// connection. So the table inspects the sockets and shuts them down directly.
//
// The peers of a Unix socket cannot be distinguished. The table counts them as authenticated,
// because the permissions of the socket's directory control who may connect.
//
// Thread-safety: Authenticated(), OwnEndpoint() and NoteFloodOfCalls() are thread-safe. All other
// methods must be called from a single thread.
#ifndef VIGIL_REPLICATION_NET_CONNECTION_TABLE_H_
#define VIGIL_REPLICATION_NET_CONNECTION_TABLE_H_

#include <sys/types.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "replication/auth/credentials.h"

namespace vigil::replication {

// How many connections a node accepts, given the process' limit on descriptors.
struct ConnectionLimits {
  // The other half of the descriptors is for outgoing connections, files and the application.
  explicit ConnectionLimits(size_t descriptors) : total(std::min<size_t>(descriptors / 2, 1024)) {}

  size_t total;
  // The remaining eighth is always free for connections that have yet to authenticate.
  size_t authenticated = total - total / 8;
  // Further clients are disconnected, so that they cannot displace members.
  size_t clients = std::min<size_t>(total / 4, 120);
  // The size of the largest group that this node can lead. Each replica has three connections to its
  // master: for the log, for forwarded writes, and for pings.
  size_t nodes = total / 4;
};

class ConnectionTable {
 public:
  // The maximum number of connections that have not authenticated.
  static constexpr size_t kUnauthenticatedMax = 256;
  // Room for Access::kAdmin beyond ConnectionLimits::clients, so that clients cannot lock out
  // operators.
  static constexpr size_t kOperatorsMax = 16;
  // Extra room beyond the limits for connections that are shut down but not yet closed by gRPC.
  static constexpr size_t kClosingMax = 32;
  // Limits for a connection that has not authenticated. A member needs only a few KiB, for a TLS
  // handshake and two small calls, and its own timeout equals this time limit.
  static constexpr uint64_t kUnauthenticatedBytesMax = 32 << 10;
  static constexpr absl::Duration kUnauthenticatedTimeMax = absl::Seconds(10);
  // Tighter byte limits, for one unauthenticated connection and for all of them together. They
  // apply if peers need a secret but no client certificate. Anybody's bytes then reach gRPC's
  // parser, where they can take many times their size in memory.
  static constexpr uint64_t kAnonymousBytesMax = 12 << 10;
  static constexpr uint64_t kAnonymousTotalBytesMax = 192 << 10;
  // Replaces kAnonymousTotalBytesMax for a second after NoteFloodOfCalls(). A dozen bytes can open
  // a call for which gRPC allocates about 11 KB, so even this much input can take 20 MB.
  static constexpr uint64_t kFloodedTotalBytesMax = 24 << 10;

  // `credentials` must outlive the table. If they require no authentication, a peer counts as
  // authenticated after its first call, which may have any size.
  explicit ConnectionTable(const Credentials& credentials);

  bool full() const { return connections_.size() >= ConnectionsMax() + kClosingMax; }
  // Whether Sweep() may have work to do, even if nothing is added.
  bool needs_sweeps() const;

  // Registers a connection. `peer` is "IP address:port", or empty for a Unix socket. Call this
  // before gRPC gets the descriptor.
  // REQUIRES: !full().
  void Add(int descriptor, const std::string& peer, MonoTime now);

  // Marks a connection as authenticated. `peer` is gRPC's name for the peer. Call this before
  // replying to the peer.
  void Authenticated(std::string peer, Access access = Access::kMember);

  // Returns this node's end of the connection from `peer`, or "" if the connection is closed or
  // uses a Unix socket.
  std::string OwnEndpoint(const std::string& peer);

  // Reports that unauthenticated connections have opened too many calls, so that Sweep() closes
  // such connections sooner. Cancelling the calls is not enough, because any other thread that
  // polls gRPC in this process keeps reading new calls from the sockets. Thread-safe.
  void NoteFloodOfCalls() { saw_flood_ = true; }

  struct Closed {
    std::string host;
    std::string why;
  };
  // Closes the connections that exceed a limit, and returns their hosts and the reasons.
  std::vector<Closed> Sweep(MonoTime now);
  // Closes the connections whose send buffers are full. Call this before the gRPC server shuts down,
  // which would otherwise wait until those peers read again or time out.
  void CloseStalled();

 private:
  enum class State { kUnauthenticated, kAuthenticated, kClient, kOperator, kClosing };
  struct Connection {
    int descriptor;
    ino_t inode;  // Detects that the descriptor number has been reused.
    std::string host;
    std::string port;
    MonoTime accepted;
    State state;
    uint64_t received_bytes = 0;
  };

  struct Ends {
    std::pair<std::string, std::string> peer;  // host and port
    std::string own;
  };

  void Refresh();
  size_t CountOpen() const;
  size_t CountAuthenticated() const;
  size_t ConnectionsMax() const;
  // Returns the member's connection on which nothing has arrived for longest. Returns the newest if
  // all are busy, and null if there is none.
  Connection* ChooseIdlest();
  // Returns the connection to close to make room, or null if all are authenticated.
  Connection* ChooseVictim();
  // Returns a connection to close if the unauthenticated connections have together sent more than
  // `total_max` bytes, and null otherwise.
  Connection* ChooseVictimByBytes(uint64_t total_max);

  const Credentials& credentials_;
  std::vector<Connection> connections_;  // the oldest first
  ConnectionLimits limits_;              // As of the last Add().
  bool scarce_ = false;  // True if the process was short of descriptors at the last Add().

  std::atomic<bool> saw_flood_ = false;
  MonoTime flooded_until_;

  Mutex mu_;
  std::map<ino_t, Ends> ends_ ABSL_GUARDED_BY(mu_);
  // The peers that have authenticated since the last Sweep(). They are collected only while
  // `collects_` is true, which means that another Sweep() will follow.
  std::map<std::string, Access> authenticated_ ABSL_GUARDED_BY(mu_);
  bool collects_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_CONNECTION_TABLE_H_
