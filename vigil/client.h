// Client: a group as a program without a node uses it. Given the address of any
// node, it finds the others and the master, and follows failovers.
//
//   auto client = vigil::Client::Connect({.addresses = {"shop-a.internal:7001"}});
//   if (!client.ok()) return client.status();
//   auto set = (*client)->Set("cart:42", "tea", {.ack = vigil::Ack::kQuorum});
//
// It is a Store (store.h). Writes travel like those of a replica, so they
// wait for a master, and are applied once however often they have to be sent. Their
// time-out must be positive. Reads go to the master, so they see these writes.
//
// What the network adds:
//   - A read takes up to 1 MiB of arguments. That of a handle returns up to 64 MiB
//     (Reason::kTooLarge), GetMany 16 MiB (kResourceExhausted).
//   - Scan begins at cursor 0, and a count above 1000 is 1000.
//   - Up to 24 calls that wait for an element learn of it at once; further ones ask ten
//     times a second.
//   - Update fetches the strings among its keys, up to 16 MiB. Each write in its body, and
//     each call of a handle, is a round trip that carries the writes so far, up to 1 MiB
//     (Reason::kTooLarge). Such a call fails once another writer has come first: return its
//     error, and the body runs again. Transaction::Watch and whole databases are refused
//     (kFailedPrecondition). Even with read_only it needs ClientAccess::kWrite.
//   - Watch and Subscribe wait for a master, for ClientOptions::timeout at least. There may
//     be 256 of them at once, with prefixes and channels of up to 1 KiB (kResourceExhausted).
//     WatchOptions::initial takes up to 16 MiB, a record 48 MiB (ChangeBatch::status).
//
// Errors are those of Store and Admin, and for every call:
//   kUnavailable       the node, or a master, was not in reach in time; nothing
//                      was changed
//   kPermissionDenied  the secret does not allow this (ClientAccess); nothing was
//                      changed
//   kDeadlineExceeded  of a change: also if the node stopped answering; the outcome
//                      is unknown
//
// Thread-safety: all methods may be called from any thread, including from
// callbacks. Share one client: it has three threads, and a connection to each node
// and one more to the master. A node takes 120 connections of clients.
// Callbacks: a thread of the client runs them, one at a time, under no lock. They
// may begin before Connect returns. What they throw is caught, logged and counted.
// Lifetime: stop your own threads before you destroy the client, and never destroy
// it in one of its callbacks. At exit() its calls are cancelled, and in the child
// of a fork() they return kFailedPrecondition.
#ifndef VIGIL_CLIENT_H_
#define VIGIL_CLIENT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/admin.h"
#include "vigil/dropped_writes.h"
#include "vigil/options.h"
#include "vigil/security.h"
#include "vigil/status.h"
#include "vigil/store.h"

#pragma GCC visibility push(default)
namespace vigil {

// A member or read replica, with its labels; or a newcomer, if it is among the given
// addresses.
struct TopologyNode : MemberStatus {
  // OK: it answers this client. Otherwise why not, or that it is being asked. A
  // frozen node is noticed within three seconds.
  absl::Status reachable;
  int sdown_count = 0;  // how many of the nodes that answer see it down
  // The group has recorded it, and it is the master or has caught up with that. False
  // for a member that has lost its data and has no vote again yet, and for all nodes
  // while the group takes no writes.
  bool ready = false;
};

// A group, as its nodes last described it. A new master shows at once, other
// changes within two seconds.
struct Topology {
  std::string group;
  // The newest master that any node has named; empty: none. One that has died stays
  // here until it is replaced. One that is replaced may not know it yet: only a
  // quorum Ack or a linearizable read proves that a node is the master.
  std::string master;
  std::string master_address;
  uint64_t epoch = 0;               // of that master
  std::string unavailable_reason;   // why no master takes writes; empty: one does
  std::vector<TopologyNode> nodes;  // ordered by name

  // Null: there is no such node.
  const TopologyNode* Find(std::string_view name) const;
};

struct ClientOptions {
  // Of any nodes of the group, in the form of Options::members; one that answers is
  // enough. With a secret, each must be spelt as in that node's own `members`.
  // Range: 1 to 64 addresses.
  std::vector<std::string> addresses = {};
  // Nodes of another group are ignored. Empty: the group of the first that answers.
  std::string group = {};
  // One of the nodes' SecurityOptions::clients. (A member's secret works, too.)
  // Empty: the group has no secret.
  std::string secret = {};
  // Of a group with TLS. Leave out the certificate and the key if it does not ask
  // for client_certificates. The files are read once.
  std::optional<TlsOptions> tls = {};
  // How long a call that has no time-out of its own may take, and how long a change
  // waits for a master. Range: positive.
  Duration timeout = absl::Seconds(5);
  // The Ack of the writes that name none.
  Ack default_ack = Ack::kMemory;
  // Gets the latest topology after each change. If it is slow it misses some in
  // between, never the last one.
  std::function<void(const Topology&)> on_topology = {};
  // Gets the events of every node's sentinel, from when that node first answered,
  // in that node's order. So several nodes report the same failover.
  std::function<void(const std::string& node, const Event&)> on_event = {};
  // As Options::logger. A client logs only exceptions of callbacks, and watches that fail.
  std::function<void(LogSeverity, std::string_view)> logger = {};

  // kInvalidArgument names the first option that is out of range.
  absl::Status Validate() const;
};

class Client : public Store {
 public:
  // Returns when a node has answered; the group need not have a master. With a
  // `wait` of zero it returns at once, and calls wait for the group instead.
  //   kInvalidArgument     an option is out of range, or a file cannot be read
  //   kUnavailable         every address has failed once, or none answered in time
  //   kUnauthenticated     the secret or a certificate was refused
  //   kFailedPrecondition  the nodes belong to another group
  //   kUnimplemented       what answers there is no Vigil node
  //   kResourceExhausted   the process lacks descriptors, threads or memory
  static absl::StatusOr<std::unique_ptr<Client>> Connect(const ClientOptions& options,
                                                         Duration wait = absl::Seconds(5));

  // --- The group. `node` is the name of one; empty: the master. kNotFound: the
  // topology has no such node.

  virtual Topology topology() const = 0;  // does not wait
  // How often a callback of ClientOptions has thrown.
  virtual uint64_t callback_exceptions() const = 0;
  virtual absl::StatusOr<NodeStatus> status(const std::string& node = {}) const = 0;
  // Up to 256, the oldest first.
  virtual absl::StatusOr<std::vector<Event>> RecentEvents(const std::string& node = {}) const = 0;
  // As vigil::ListDroppedFiles, for the node's data_dir. Empty if it has none.
  virtual absl::StatusOr<std::vector<DroppedFile>> ListDroppedFiles(
      const std::string& node = {}) const = 0;

  // What an operator does with `node` (admin.h). Changes of members need the master,
  // and Recover a surviving member. All but ConfigGet need ClientAccess::kAdmin.
  // Backup takes an absolute path, and no TaskOptions::cancel. After Failover,
  // topology() may show the new master a moment later. Lifetime: the client's.
  virtual Admin& admin(const std::string& node = {}) = 0;

 protected:
  explicit Client(Ack default_ack) : Store(default_ack) {}
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_CLIENT_H_
