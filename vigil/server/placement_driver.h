// PlacementDriver: gathers the facts from which Placement decides which group a server is in, and
// executes Placement's steps in a crash-safe order. All side effects go through a Host, so that the
// simulation can run the same code.
//
// The caller calls BeforeOpen(), opens the node, and calls Refresh(). It then repeats Plan(),
// Probe() and Advance(). When wants_reopen() returns true, the caller closes the node, and starts
// again with BeforeOpen().
//
// Thread-safety: thread-compatible. Probe() is static, so the caller need not hold its lock while
// probing.
// Lifetime: the host must outlive the driver.
#ifndef VIGIL_SERVER_PLACEMENT_DRIVER_H_
#define VIGIL_SERVER_PLACEMENT_DRIVER_H_

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "vigil/redis/config/rewrite.h"
#include "vigil/server/placement/placement.h"

namespace vigil::redis {

// Returns the value for Options::join: the servers that a node consults before it discards a
// damaged directory.
std::vector<std::string> ServersOfGroup(const Placement& placement);

class PlacementDriver {
 public:
  struct Query {
    std::set<std::string> addresses;
    // The only address that may be sent the password without first proving its identity.
    std::string operators_master;
    ServerFacts own;
    uint64_t requests = 0;  // The number of REPLICAOF commands before this query.
  };

  class Host {
   public:
    virtual ~Host() = default;
    // --- These methods require an open node.
    // Returns the NodeFacts, plus the fields that are set only for the local server.
    virtual ServerFacts ReadFacts() = 0;
    virtual bool HasWrites() = 0;  // Returns true if the node's log may have writes.
    // Returns an entry for each address of the query.
    virtual Probes Probe(const Query& query) = 0;
    // Publishes the current state: Placement::Refusal() to clients, ServerFacts::ToNote() to other
    // servers, and Placement::route() to the node.
    virtual void Publish(const Placement& placement, const ServerFacts& own) = 0;
    // Notifies the servers in step.claimed that the group at step.claimer counts them as members.
    // Then executes the step on the running node.
    virtual absl::Status Execute(const Placement::Step& step) = 0;
    // --- Each of these methods is atomic and durable.
    virtual absl::Status Save(const PlacementState& state) = 0;
    virtual absl::Status RewriteConfig(const std::string& replicaof, const KnownServers& known) = 0;
    virtual absl::Status SetDataAside() = 0;  // REQUIRES: no node is open
  };

  // `saved` is the state from the last run, updated with the current address. `known` comes from
  // the comments that Vigil keeps in redis.conf.
  PlacementDriver(Host& host, PlacementState saved, PlacementSettings settings, KnownServers known,
                  bool is_new);

  // Prepares the server's files. The caller then opens the node with placement().route().
  absl::Status BeforeOpen();
  // Reads and publishes the facts. Call it before a new node has clients.
  ServerFacts Refresh(MonoTime now);
  // Returns the servers to probe, or nullopt if no decision is due. Call this several times a
  // second.
  std::optional<Query> Plan(MonoTime now);
  static Probes Probe(Host& host, Query query);
  absl::Status Advance(const Query& query, const Probes& probes, MonoTime now);

  // Executes REPLICAOF. An empty `master` means NO ONE. Blocks while probing `master`. Returns
  // kAlreadyExists if this server already follows `master`.
  absl::Status Request(const std::string& master, MonoTime now);
  void OnClaimed(const std::string& claimer, MonoTime now);
  void SetDownAfter(absl::Duration time) { placement_.SetDownAfter(time); }
  // Saves which server may be master from now on (Placement::OnClosed). Call this after the node has
  // closed for the last time.
  void OnClosed(const std::string& successor);

  bool wants_reopen() const { return wants_reopen_; }
  // True if the node is about to be replaced, and its data must be kept until the next node has its
  // group's data. False in the middle of a move, because the data from before that move are kept.
  bool abandons_data() const { return replaces_ && has_writes_ && !is_moving_; }
  // Returns the address of the running server of which this server has turned out to be a copy, or
  // an empty string. A copy must exit instead of reopening its node.
  const std::string& original() const { return original_; }
  const Placement& placement() const { return placement_; }

 private:
  Query QueryOf(const ServerFacts& own) const;
  absl::Status Decide(const Probes& probes, MonoTime now, const Placement* before_request);
  void Persist(const ServerFacts& own);

  Host& host_;
  Placement placement_;
  // replicaof_ and known_ are the values last passed to Host::RewriteConfig().
  std::string replicaof_;
  KnownServers known_;
  std::string original_;
  MonoTime next_probe_{INT64_MIN};
  uint64_t requests_ = 0;
  bool has_writes_ = false;  // Caches Host::HasWrites(), to avoid reading the log again.
  bool is_moving_ = false;
  bool wants_reopen_ = false;
  bool replaces_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_DRIVER_H_
