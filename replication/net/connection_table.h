// ConnectionTable: the connections that a node has accepted, and which of them
// must be closed.
//
//   Add ─▶ unauthenticated ── Authenticated() ─▶ stays until its peer closes it
//               └── too old, has sent too much, or its place is needed ─▶ closed
//
// gRPC 1.51 has no such bounds: it looks at the size of a message when it has
// all of it, and limits streams and metadata only for a peer that acknowledges
// the limits. A bound on the bytes of a connection covers all of these.
//
// gRPC owns the descriptors. It does not tell when it closes one, and has no call
// that closes a connection. So the table looks at the sockets, and shuts them
// down.
//
// The peers of a Unix socket cannot be told apart. They count as authenticated
// here: the permissions of its folder say who may connect.
//
// Thread-safety: Authenticated() and OwnEndpoint() are thread-safe; the rest is
// for one thread.
#ifndef VIGIL_REPLICATION_NET_CONNECTION_TABLE_H_
#define VIGIL_REPLICATION_NET_CONNECTION_TABLE_H_

#include <sys/types.h>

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

class ConnectionTable {
 public:
  // A quarter of the descriptors that a process usually may have. The largest
  // group has 38 other nodes, each with three connections.
  static constexpr size_t kConnectionsMax = 256;
  // Of these. Further clients are closed, so that they keep no member out.
  static constexpr size_t kClientsMax = 120;
  // Of these, too: with Access::kAdmin, so that clients keep no operator out.
  static constexpr size_t kOperatorsMax = 16;
  // Those that gRPC has yet to close come on top.
  static constexpr size_t kClosingMax = 32;
  // A member needs a TLS handshake and two small calls to authenticate: a few
  // KiB. It gives up after this time itself.
  static constexpr uint64_t kUnauthenticatedBytesMax = 32 << 10;
  static constexpr absl::Duration kUnauthenticatedTimeMax = absl::Seconds(10);
  // Without mutual TLS, anybody's bytes reach gRPC's parser, where they can take many times their
  // size. Then these tighter bounds apply: to one unauthenticated connection, and to all together.
  static constexpr uint64_t kAnonymousBytesMax = 12 << 10;
  static constexpr uint64_t kAnonymousTotalBytesMax = 192 << 10;
  // Replaces the total for a second after NoteFloodOfCalls(). As calls, these bytes take 20 MB.
  static constexpr uint64_t kFloodedTotalBytesMax = 24 << 10;

  // `credentials` must outlive it. While they ask for no authentication, a peer's
  // first call counts as that, and may have any size.
  explicit ConnectionTable(const Credentials& credentials) : credentials_(credentials) {}

  bool full() const { return connections_.size() >= ConnectionsMax() + kClosingMax; }
  // Whether Sweep() may have work to do, even if nothing is added.
  bool needs_sweeps() const;

  // `peer` is "IP address:port", or empty for a Unix socket. Call it before gRPC
  // gets the descriptor. REQUIRES: !full().
  void Add(int descriptor, const std::string& peer, MonoTime now);

  // `peer` is as gRPC names it. Call it before the peer is told.
  void Authenticated(std::string peer, Access access = Access::kMember);

  // This node's end of the connection of `peer`. Empty: a Unix socket, or closed.
  std::string OwnEndpoint(const std::string& peer);

  // Reports that unauthenticated connections have opened too many calls. Cancelling the calls is
  // not enough: any other thread that polls gRPC in this process reads on meanwhile. Thread-safe.
  void NoteFloodOfCalls() { saw_flood_ = true; }

  struct Closed {
    std::string host;
    std::string why;
  };
  // Closes the connections that are beyond a bound.
  std::vector<Closed> Sweep(MonoTime now);

 private:
  enum class State { kUnauthenticated, kAuthenticated, kClient, kOperator, kClosing };
  struct Connection {
    int descriptor;
    ino_t inode;  // tells it from a later use of the descriptor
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
  size_t ConnectionsMax() const;
  // Null: all have authenticated.
  Connection* ChooseVictim();
  // Returns a connection to close if the unauthenticated connections have together sent more than
  // `total_max` bytes, and null otherwise.
  Connection* ChooseVictimByBytes(uint64_t total_max);

  const Credentials& credentials_;
  std::vector<Connection> connections_;  // the oldest first
  bool scarce_ = false;                  // at the last Add, the process was down to its reserve

  std::atomic<bool> saw_flood_ = false;
  MonoTime flooded_until_;

  Mutex mu_;
  std::map<ino_t, Ends> ends_ ABSL_GUARDED_BY(mu_);
  // Since the last sweep. Collected only while a further one is certain.
  std::map<std::string, Access> authenticated_ ABSL_GUARDED_BY(mu_);
  bool collects_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_CONNECTION_TABLE_H_
