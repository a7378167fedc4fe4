// Order: an operator's REPLICAOF with the address of another server, the *target*.
//
//              the target has this server's master
//    kApart ─────────────────────────────────────▶ kTrailing ─ either votes ─▶ fulfilled
//      │  ▲                                           │
//      │  └──── the target has left with a fork ──────┘
//      ├─ as a voter it loses its master ─▶ kMasterless ─ it is elected ─▶ overruled
//      └─ the target has another master ─▶ join that
//
// Pure. Thread-compatible.
#ifndef VIGIL_SERVER_PLACEMENT_ORDER_H_
#define VIGIL_SERVER_PLACEMENT_ORDER_H_

#include <optional>

#include "engine/concurrency/clock.h"
#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

class Order {
 public:
  enum class Outcome {
    kWait,
    kFulfilled,
    kOverruled,  // by a failover, as in Redis, while the target is down
    kAbandoned,  // by a voter, as Redis' sentinels correct a server that has a wrong master
    kRefused,   // by a voter of a strict group
    kHandOver,  // to the target
    kReseed,    // its node may find the master through the target
    kJoin,
  };

  explicit Order(MonoTime now) : given_at_(now), apart_since_(now) {}

  // `target`: nullopt if it does not answer. `can_reseed`: the node has another seed, and would keep
  // its data if it were opened again. REQUIRES: `own` has data; others can see pending().
  Outcome Decide(const ServerFacts& own,
                 const std::optional<ServerFacts>& target, bool can_reseed,
                 Look look, MonoTime now);

  // The server does not follow the target yet.
  bool pending() const { return state_ != State::kTrailing; }

 private:
  enum class State { kApart, kMasterless, kTrailing };

  Outcome Approach(const ServerFacts& own, const ServerFacts& master,
                   bool can_reseed, MonoTime now) const;

  State state_ = State::kApart;
  MonoTime given_at_;
  MonoTime apart_since_;  // from a master that the target leads to
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_ORDER_H_
