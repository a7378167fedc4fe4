// PlacementDriver: gathers the facts for Placement, and executes its steps in an order that is safe
// at any crash. All its effects go through a Host, so the simulation runs this very code.
//
//   BeforeOpen ─▶ Refresh ─▶ (Plan ─▶ Probe ─▶ Advance)... ─▶ wants_reopen ─▶ BeforeOpen
//
// Thread-compatible. Probe uses no member, so the caller need not hold its lock while that waits.
// Lifetime: the host outlives it.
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

// For Options::join: the servers that a node asks whether it may give up a damaged directory.
std::vector<std::string> ServersOfGroup(const Placement& placement);

class PlacementDriver {
 public:
  struct Query {
    std::set<std::string> addresses;
    std::string operators_master;  // the only address that may get the password without a proof
    ServerFacts own;
    uint64_t requests = 0;  // how many REPLICAOF had come before
  };

  class Host {
   public:
    virtual ~Host() = default;
    // --- With an open node
    // Returns the NodeFacts, and the fields that are known only of the own server.
    virtual ServerFacts ReadFacts() = 0;
    virtual bool HasWrites() = 0;  // as MayHaveWrites
    // Returns an entry for each address of the query.
    virtual Probes Probe(const Query& query) = 0;
    // Shows the refusal to clients, the note to other servers, and the route to the node.
    virtual void Publish(const Placement& placement, const ServerFacts& own) = 0;
    // Sends the claims of the step, and then does what the step asks of the running node.
    virtual absl::Status Execute(const Placement::Step& step) = 0;
    // --- Each of these is atomic and durable
    virtual absl::Status Save(const PlacementState& state) = 0;
    virtual absl::Status RewriteConfig(const std::string& replicaof, const KnownServers& known) = 0;
    virtual absl::Status SetDataAside() = 0;  // REQUIRES: no node is open
  };

  // `saved`: from the last run, at the present address. `known`: the comments in redis.conf.
  PlacementDriver(Host& host, PlacementState saved, PlacementSettings settings, KnownServers known,
                  bool is_new);

  // Then open the node with placement().route().
  absl::Status BeforeOpen();
  // Reads and publishes the facts. Call it before a new node has clients.
  ServerFacts Refresh(MonoTime now);
  // Call it several times a second. nullopt: no decision is due.
  std::optional<Query> Plan(MonoTime now);
  static Probes Probe(Host& host, Query query);
  absl::Status Advance(const Query& query, const Probes& probes, MonoTime now);

  // REPLICAOF; empty: NO ONE. Waits for that server. kAlreadyExists: it is the master already.
  absl::Status Request(const std::string& master, MonoTime now);
  void OnClaimed(const std::string& claimer, MonoTime now);
  void SetDownAfter(absl::Duration time) { placement_.SetDownAfter(time); }
  // After the node has closed for good.
  void OnHandedOver(const std::string& successor);

  bool wants_reopen() const { return wants_reopen_; }
  const Placement& placement() const { return placement_; }

 private:
  Query QueryOf(const ServerFacts& own) const;
  absl::Status Decide(const Probes& probes, MonoTime now, const Placement* before_request);
  void Persist(const ServerFacts& own);

  Host& host_;
  Placement placement_;
  // As last given to Host::RewriteConfig.
  std::string replicaof_;
  KnownServers known_;
  MonoTime next_probe_{INT64_MIN};
  uint64_t requests_ = 0;
  bool has_writes_ = false;  // of this node, so that its log is not read again
  bool wants_reopen_ = false;
  bool replaces_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_DRIVER_H_
