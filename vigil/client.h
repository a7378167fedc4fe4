// Client: gives a program that has no node access to a group over the network. Given the address of
// any node, the client finds the other nodes and the master, and follows failovers.
//
//   auto client = vigil::Client::Connect({.addresses = {"shop-a.internal:7001"}});
//   if (!client.ok()) return client.status();
//   auto set = (*client)->Set("cart:42", "tea");
//
// A Client is a Store (store.h). It forwards writes as a replica does: a write waits for a master,
// and is applied once however often it has to be sent. The time-out of a write must be positive.
// Reads go to the master, so they see the client's earlier writes.
//
// Limits that come from the network:
//   - The arguments of a read may have up to 1 MiB. A read through a handle may return up to 64 MiB
//     (Reason::kTooLarge), and GetMany up to 16 MiB (kResourceExhausted).
//   - Scan always begins at cursor 0, and its count is capped at 1000.
//   - Up to 24 calls that wait for an element are notified at once. Further calls poll ten times a
//     second.
//   - Update fetches the string values of its keys, up to 16 MiB. Each write in the body, and each
//     call of a handle, is a round trip. Such a call fails after a conflict with another writer.
//     Return that error from the body, and the body runs again. All keys and writes together,
//     with an overhead for each, may have 1 MiB (Reason::kTooLarge). Operations on whole databases
//     are refused (kFailedPrecondition). Update needs ClientAccess::kReadWrite, even with
//     read_only.
//   - The master keeps the changed values of running Updates. Besides the largest, they may take a
//     quarter of max_memory, but at least 16 MiB, and 128 MiB at most or without a limit. Beyond
//     that, an Update of more than about 25 commands waits for the others, in no fixed order. It
//     fails near its time-out (kUnavailable).
//   - With all_keys, the first read of an undeclared key is a round trip, too. After a conflict,
//     that read may return a newer value than the earlier reads, and the body then runs again.
//     After any other failure, such as a time-out, that read finds no key, and Update fails.
//   - Watch and Subscribe wait for a master for at least the default_timeout. A client may have
//     256 subscriptions at once, with prefixes and channels of up to 1 KiB (kResourceExhausted).
//     The snapshot of WatchOptions::initial may have up to 16 MiB, and a log record up to 48 MiB
//     (ChangeBatch::status).
//
// Calls return the errors of Store and Admin. In addition, every call may return:
//   kUnavailable       the node, or a master, was not in reach in time; nothing
//                      was changed
//   kPermissionDenied  the secret does not allow this (ClientAccess); nothing was
//                      changed
//   kDeadlineExceeded  the node stopped answering during a call that changes
//                      something; the outcome is unknown
//
// Thread-safety: all methods may be called from any thread, including from callbacks. Share one
// client: it has three threads, and a connection to each node and one more to the master. A node
// takes 120 connections of clients.
// Callbacks: a thread of the client runs them, one at a time, under no lock. They may begin before
// Connect returns. What they throw is caught, logged and counted.
// Lifetime: stop your own threads before you destroy the client, and never destroy it in one of its
// callbacks. At exit() its calls are cancelled, and in the child of a fork() they return
// kFailedPrecondition.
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

// A member or read replica, with its labels. A joining node is listed only if its address is in
// ClientOptions::addresses.
struct TopologyNode : MemberStatus {
  // OK if the node answers this client. Otherwise the status says why not, or that the first
  // request is still in flight. A frozen node is noticed within three seconds.
  absl::Status reachable;
  int sdown_count = 0;  // How many of the reachable nodes consider this node down.
  // True if the group has recorded this node, and the node is the master or has caught up with the
  // master. False for a member that has lost its data and has not regained its vote. False for all
  // nodes while the group accepts no writes.
  bool ready = false;
};

// A group, as its nodes last described it. The client learns of a new master at once, and of other
// changes within two seconds.
struct Topology {
  std::string group;
  // The newest master that any node has reported, or empty if there is none. A dead master stays
  // here until it is replaced. A replaced master may not know that yet: only a quorum Ack or a
  // linearizable read proves that a node is the master.
  std::string master;
  std::string master_address;
  uint64_t epoch = 0;               // The epoch of `master`.
  std::string unavailable_reason;   // Why no master accepts writes. Empty if a master does.
  std::vector<TopologyNode> nodes;  // Ordered by name.

  // Returns the node called `name`, or null if there is no such node.
  const TopologyNode* Find(std::string_view name) const;
};

struct ClientOptions {
  // The addresses of some nodes of the group, in the format of Options::members. One address that
  // answers is enough. With a secret, each address must be spelt as in that node's own `members`.
  // For a group of CacheNodes, give their `peers`. Range: 1 to 64 addresses.
  std::vector<std::string> addresses = {};
  // The group's name. Nodes of another group are ignored. If empty, the client uses the group of
  // the first node that answers.
  std::string group = {};
  // One of the secrets in the nodes' SecurityOptions::clients. (A member's secret works, too.)
  // Leave it empty if the group has no secret.
  std::string secret = {};
  // Set this if the group uses TLS. Omit the certificate and the key if the group does not require
  // client_certificates. Changed files are reloaded, as on a node.
  std::optional<TlsOptions> tls = {};
  // The time-out of the calls that do not specify one, and of plain reads. An
  // administrative change also waits this long for a master. Range: positive.
  Duration default_timeout = absl::Seconds(5);
  // The Ack for writes that do not specify one. kDefault means all that the group offers (ack.h).
  Ack default_ack = Ack::kDefault;
  // Called with the latest topology after each change. A slow callback may miss intermediate
  // topologies, but never the latest.
  std::function<void(const Topology&)> on_topology = {};
  // Called with the events of every node's sentinel, starting when that node first answered. The
  // events of one node arrive in order. Several nodes report the same failover.
  std::function<void(const std::string& node, const Event&)> on_event = {};
  // As Options::logger. A client logs only exceptions of callbacks, watches that fail, and reloads
  // of its certificates.
  std::function<void(LogSeverity, std::string_view)> logger = {};

  // Returns kInvalidArgument, naming the first option that is out of range, or OK.
  absl::Status Validate() const;
};

class Client : public Store {
 public:
  // Returns when a node has answered; the group need not have a master. With a `wait` of zero it
  // returns at once, and calls wait for the group instead.
  //   kInvalidArgument     an option is out of range, or a file cannot be read
  //   kUnavailable         every address has failed once, or none answered in time
  //   kUnauthenticated     the secret or a certificate was refused
  //   kFailedPrecondition  the nodes belong to another group; or `secret` or `tls` is set, and
  //                        OpenSSL does not work
  //   kUnimplemented       what answers there is no Vigil node
  //   kResourceExhausted   the process lacks descriptors, threads or memory
  static absl::StatusOr<std::unique_ptr<Client>> Connect(const ClientOptions& options,
                                                         std::optional<Duration> wait = {});

  // --- The group. In these methods `node` is the name of a node, or empty for the master. They
  // return kNotFound if the topology has no such node.

  virtual Topology topology() const = 0;  // Returns the last known topology without waiting.
  // Returns how many exceptions the callbacks in ClientOptions have thrown.
  virtual uint64_t callback_exceptions() const = 0;
  virtual absl::StatusOr<NodeStatus> status(const std::string& node = {}) const = 0;
  // Returns up to 256 of the node's most recent events, oldest first.
  virtual absl::StatusOr<std::vector<Event>> RecentEvents(const std::string& node = {}) const = 0;
  // Returns vigil::ListDroppedFiles for the node's data_dir, or an empty list if the node has no
  // data_dir.
  virtual absl::StatusOr<std::vector<DroppedFile>> ListDroppedFiles(
      const std::string& node = {}) const = 0;

  // Returns the administrative interface of `node` (admin.h). Membership changes must go to the
  // master, and Recover to a surviving member. All calls except ConfigGet need
  // ClientAccess::kAdmin. Backup needs an absolute path, and does not support TaskOptions::cancel.
  // After Failover, topology() may take a moment to show the new master. The result is valid as
  // long as the client.
  virtual Admin& admin(const std::string& node = {}) = 0;

 protected:
  Client(Ack default_ack, Duration default_timeout) : Store(default_ack, default_timeout) {}
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_CLIENT_H_
