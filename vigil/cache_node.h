// CacheNode: the caches, sessions, rate limits, locks and messages of one replica of a service. All replicas open it with the same options,
// find each other through the service's database, and need neither a volume nor an operator.
//
//   auto node = vigil::CacheNode::Open({.group = "shop", .secret = secret, .listen = "[::]:7001",
//                                       .registry = vigil::PostgresRegistry(database_url)});
//   vigil::Cache<Product> products(**node, "products", {.ttl = 10min});
//
// A CacheNode has no disk. If its group loses its quorum for ten seconds, the group *starts over*: the
// remaining replicas found a new, empty group. A program that needs durable keys, queues or
// collections opens a Node beside it. The two kinds never join the same group.
//
// The caches work as soon as Open has returned. Until the node has copied a group's entries, it
// keeps each loaded value for CacheOptions::max_staleness. An invalidation or a Set does not need
// that copy. It only waits, within its timeout, while a new node looks for its group and joins it.
// If the node has found no group, the call returns kUnavailable at once, and the invalidation is
// delivered later. So the readiness of a service must not depend on the group.
//
// With a `registry`, the replicas never form two groups, so an OK from an invalidation speaks for all
// of them. One replica is enough for a group, and a lost group is replaced within 30 seconds. That
// takes about 40 seconds if the only voter still runs, and alone has lost the registry.
//
// Table, RateLimiter, Lock and LeaderElection (recipes/) also take a CacheNode:
//
//   vigil::Table<Session> sessions(**node, "session:", {.ttl = 30min, .sliding = true});
//
// This *shared state* survives deploys, scaling and the loss of a minority of the voters. If the group
// starts over, all of it is lost at once. It is never evicted, and takes at most half of `max_memory`.
// Its calls, and Publish, return kUnavailable while the node has no group, or the group no lease in the
// registry. On a new replica they wait for the group, within their time-out. With `peers` they return
// kFailedPrecondition. docs/deploying.md has the details.
//
// Without a database, the replicas can find each other by a name (`peers`). A listed address that
// does not answer may then hide a group, and so delays a founding: by two minutes, or by eleven if it
// refuses connections. While most listed addresses stay away, there is no group. A name server that
// repeats an old list for minutes can cause two groups. docs/deploying.md describes both ways.
//
// Thread-safety: thread-safe. Callbacks, exit() and fork() are handled as for a Node (node.h).
// Lifetime: the node must outlive every call of its caches and recipes. The destructor calls Close().
#ifndef VIGIL_CACHE_NODE_H_
#define VIGIL_CACHE_NODE_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/async.h"
#include "vigil/duration.h"
#include "vigil/registry.h"
#include "vigil/security.h"
#include "vigil/status.h"
#include "vigil/subscription.h"

namespace vigil {
class CacheNodeParts;
}

#pragma GCC visibility push(default)
namespace vigil {

struct CacheNodeOptions {
  // The group's name, which `registry` and `peers` require. Nodes of different groups refuse each other.
  // Range: 1 to 64 characters from A-Z a-z 0-9 . - _
  std::string group = {};

  // The addresses of all replicas, including this one, as "host:port" or "[IPv6]:port". A host name
  // stands for all its addresses, so one name is enough. The name must list the replicas
  // themselves, not a load balancer. Range: up to 256 addresses.
  //
  // Without `peers` and `registry`, the caches are private to this process, and the node opens no
  // port. `group` and the secrets must then be empty, too, so that an unset variable cannot make a
  // shared cache private. Give both options only while a fleet moves from one to the other.
  std::vector<std::string> peers = {};

  // The secret that all replicas share. See SecurityOptions::secrets. Range: empty, or 16 to 1024
  // bytes.
  std::string secret = {};
  // A further secret. Two nodes accept each other if they have one secret in common. To replace a
  // secret, first deploy both secrets, and then only the new one.
  std::string second_secret = {};

  // The memory limit for the entries and the shared state. Every replica holds all entries, and the least useful ones
  // are evicted at the limit. A new limit applies once all voting replicas have it. See
  // Options::max_memory for the size of the process. Range: at least 1 MiB.
  size_t max_memory = 256 << 20;
  // The memory limit for shared objects (cache.h), on top of `max_memory`. 0 means a quarter of
  // `max_memory`. See Options::max_object_memory.
  size_t max_object_memory = 0;

  // If set, all connections use TLS. Replicas dial each other by IP address. So turn
  // TlsOptions::check_host off, unless each certificate names the IP address of its replica.
  std::optional<TlsOptions> tls = {};
  // See SecurityOptions::protected_mode.
  bool protected_mode = true;

  // The IP address and port to listen on. Set this to run several nodes on one machine. By default,
  // the node listens on the port of `peers`. It listens on all interfaces, unless all `peers` are
  // loopback addresses. Without `peers`, this option is required: "[::]:7001" is every interface.
  std::string listen = {};
  // The address at which the other replicas reach this one. Set this if the port is mapped. By
  // default, the node uses `listen`, or else its address on the route to its peers. A founder
  // that has no `peers` goes by the default route.
  std::string advertise = {};

  // The registry through which the replicas find each other (registry.h). All replicas of a group
  // must use the same database.
  std::shared_ptr<Registry> registry = {};
  // How long a group may act after its master has last written to the registry. If the registry is
  // away for longer, invalidations fail and the replicas cache locally, but they keep their entries. A
  // lost group is replaced only after this time, and a few seconds more. The ttl of a lock may be at most
  // this long. Range: 5 s to 1 h.
  Duration registry_lease = absl::Seconds(20);

  // The longest time that Close() takes, apart from a running callback or a leader's job. In a healthy group, Close()
  // returns much sooner. Range: 100 ms to 1 h.
  Duration close_timeout = absl::Seconds(20);

  // See Options::logger. If empty, warnings go to standard error.
  std::function<void(LogSeverity, std::string_view)> logger = {};

  // Returns kInvalidArgument, naming an option that is out of range, or kFailedPrecondition if
  // `protected_mode` forbids these options. Reads no file, and resolves no name.
  absl::Status Validate() const;
};

// Non-blocking versions of the calls of a CacheNode, for event loops (see async.h).
class AsyncCacheNode {
 public:
  Deferred<Receipt> Publish(OneString channel, OneString message,
                            const WriteOptions& options = {}) const {
    return async_->Publish(channel, message, options);
  }
  Deferred<Subscription> Subscribe(OneString channel,
                                   std::function<void(std::string_view message)> callback,
                                   std::function<void()> on_gap = {}) const {
    return async_->Subscribe(channel, std::move(callback), std::move(on_gap));
  }

 private:
  friend class CacheNode;
  explicit AsyncCacheNode(Async& async) : async_(&async) {}

  Async* async_;
};

class CacheNode {
 public:
  // Opens the node's port, and returns without waiting for the name server or for other replicas.
  // Returns the errors of Validate(), kUnavailable if the port is in use, kResourceExhausted if the
  // process lacks threads or descriptors, or an error that names an unusable certificate.
  static absl::StatusOr<std::unique_ptr<CacheNode>> Open(const CacheNodeOptions& options = {});

  CacheNode(const CacheNode&) = delete;
  CacheNode& operator=(const CacheNode&) = delete;
  ~CacheNode();

  // Waits until this node serves the entries of a group that has a quorum. Returns
  // kDeadlineExceeded with the reason, or kCancelled if the node is closed. This call is meant for
  // tests and for jobs. A service should take requests without it.
  absl::Status WaitUntilReady(Duration timeout = absl::Seconds(30));

  // Sends `message` to the subscribers of `channel` on all replicas, as WriteCommands::Publish does.
  absl::StatusOr<Receipt> Publish(OneString channel, OneString message,
                                  const WriteOptions& options = {});
  // Calls `callback` with each later message of `channel`, on the callback thread, as Store::Subscribe
  // does. A new replica first waits up to five seconds for its group, and then subscribes even without
  // one. The subscription goes on in each new group. `on_gap` is called whenever the node has found a
  // group again, and if the callbacks fall behind by 16 MiB of messages.
  absl::StatusOr<Subscription> Subscribe(OneString channel,
                                         std::function<void(std::string_view message)> callback,
                                         std::function<void()> on_gap = {});
  AsyncCacheNode async();

  // Calls `listener` on the callback thread each time this node has arrived in another group than its
  // last one. The sessions, rate limits and locks of the former group are gone by then. A replica that
  // was started after the loss is not told. NodeStatus::new_groups counts these events.
  Subscription OnStartOver(std::function<void()> listener);

  // Returns the status, which Metrics() and InfoText() can format (metrics.h). The statistics of the
  // caches, and the FormationCounters, last as long as this object. The
  // node's name and the other counters begin anew in each group.
  NodeStatus status() const;

  // Stops the jobs of a LeaderElection, delivers the remaining invalidations, and gives up this node's vote, so that the other replicas
  // keep their quorum and their entries. Call this at SIGTERM, after the last request. Later calls
  // of the caches and recipes return kCancelled. Idempotent.
  //   kUnavailable         an invalidation was not delivered; the node is closed all the same
  //   kFailedPrecondition  the caller is a callback of this node, or a forked child
  absl::Status Close();

 private:
  friend class CacheNodeParts;
  CacheNode() = default;

  CacheNodeParts* parts_ = nullptr;  // Owned, but not freed in a forked child or during exit().
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_CACHE_NODE_H_
