// FailoverCalls: the calls of Admin::Failover that wait on this node, which need not be the master.
// Each call first pings the members for fresh *views*, the states that they report.
//
//   Add ─▶ fresh views ─▶ is there a successor? ─▶ request() ─▶ it is master, and
//                           │ no                                takes writes
//                           ▼                                     ▼
//                         Reply: nothing was changed            Reply: OK
//
// The request is repeated in every ping until the call ends. So the master stores nothing, and
// neither a lost message nor a change of master needs special handling.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_FAILOVER_FAILOVER_CALLS_H_
#define VIGIL_SENTINEL_FAILOVER_FAILOVER_CALLS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/handover.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/failover/successor.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

class FailoverCalls {
 public:
  // The arguments must outlive this object.
  FailoverCalls(const Options& options, Topology& topology, Handover& handover, Outbox& outbox)
      : options_(options), topology_(topology), handover_(handover), outbox_(outbox) {}

  void Add(const FailoverAsked& asked, MonoTime now);
  // Answers the calls that have ended, and lets the oldest remaining call set request().
  void Advance(MonoTime now);

  // Returns the handover request to send with the pings of this step, if any.
  const std::optional<HandoverRequest>& request() const { return request_; }
  MonoTime deadline() const;

 private:
  struct Call {
    FailoverAsked asked;
    uint64_t fresh_from = 0;  // The number of the first ping after the call.
    MonoTime fresh_by;        // The deadline for fresh views. Slower peers are not waited for.
    // The master that is to be replaced; nullopt until the views are fresh.
    std::optional<std::string> replaces = {};
    bool requested = false;  // True once a master may have received the request.
  };

  // Returns the final status of the call, or nullopt if the call continues.
  std::optional<absl::Status> Evaluate(Call& call, MonoTime now);
  HandoverObstacle Pursue(Call& call, MonoTime now);
  bool HasFreshViews(const Call& call) const;
  bool TakesWrites(const Instance& master) const;

  const Options& options_;
  Topology& topology_;
  Handover& handover_;
  Outbox& outbox_;
  std::vector<Call> calls_;
  std::optional<HandoverRequest> request_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_FAILOVER_CALLS_H_
