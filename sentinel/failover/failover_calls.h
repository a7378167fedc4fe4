// FailoverCalls: the calls of Admin::Failover that wait on this node, which need
// not be the master.
//
//   Add ─▶ fresh views ─▶ is there a successor? ─▶ request() ─▶ it is master, and
//                           │ no                                takes writes
//                           ▼                                     ▼
//                         Reply: nothing was changed            Reply: OK
//
// The request travels with every ping until the call ends, so the master keeps
// nothing, and neither a lost message nor another master needs any handling.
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
  // The references outlive it.
  FailoverCalls(const Options& options, Topology& topology, Handover& handover, Outbox& outbox)
      : options_(options), topology_(topology), handover_(handover), outbox_(outbox) {}

  void Add(const FailoverAsked& asked, MonoTime now);
  // Answers the calls that have ended, and lets the oldest other one ask.
  void Advance(MonoTime now);

  // For the pings of this step.
  const std::optional<HandoverRequest>& request() const { return request_; }
  MonoTime deadline() const;

 private:
  struct Call {
    FailoverAsked asked;
    uint64_t fresh_from = 0;  // the first ping after the call
    MonoTime fresh_by;        // slower peers are not waited for
    // The master that is to be replaced; nullopt until the views are fresh.
    std::optional<std::string> replaces = {};
    bool requested = false;  // a master may have heard of it
  };

  // nullopt: the call goes on.
  std::optional<absl::Status> Evaluate(Call& call, MonoTime now);
  Hindrance Pursue(Call& call, MonoTime now);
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
