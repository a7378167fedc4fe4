// FreshRead: the state machine of one read from this node's memory that waits until the data is as
// fresh as the caller asked for.
//
//   Freshness      Steps
//   kLocal         Read at once.
//   kMaxStaleness  Read at once if this node was confirmed as up to date recently enough.
//                  Otherwise ask the master for its log position, catch up, and then read.
//   kAtLeast       Wait until this node's log has the requested record, and then read. Catch up
//                  first if the data are older than a plain read allows.
//   kLinearizable  Ask the master for its log position, which the master confirms with a quorum.
//                  Catch up, read, and wait until the data that was read is committed in the same
//                  epoch. Start over if the master has changed.
//
// A linearizable read first reads the data, and then waits until that data is committed. The wait
// is needed because the master and the replicas apply writes to memory before they are committed.
//
// Thread-safety: Cancel() may be called from any thread. `run` must run the steps one after the
// other. No thread waits.
// Lifetime: every step that is still to run keeps the read alive. `node` must live until the read
// has ended.
#ifndef VIGIL_INTERNAL_READ_FRESH_READ_H_
#define VIGIL_INTERNAL_READ_FRESH_READ_H_

#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "vigil/freshness.h"
#include "vigil/internal/read/staleness_limit.h"

namespace vigil {

// Returns the error for reads while the data is only on disk (Engine::loading).
absl::Status DataNotLoaded();

// The parts of a node that all of its reads use.
struct FreshNode {
  engine::Engine& engine;
  replication::Replicator& replicator;
  const Clock& clock;
  const StalenessLimit& staleness;

  // Returns the age of the data, given a time from Replicator::fresh_as_of(). The age is infinite
  // if the data was never confirmed to be fresh.
  absl::Duration AgeOf(MonoTime as_of) const;
};

class FreshRead : public std::enable_shared_from_this<FreshRead> {
 public:
  using Run = std::function<void(std::function<void()> step)>;
  using Done = std::function<void(absl::StatusOr<ReadPoint>)>;
  struct Request {
    Freshness freshness;
    MonoTime deadline;
    std::function<void()> read;  // Reads the data. May be empty.
    Run run;
    Done done;  // Called exactly once, in a step that `run` executes.
  };

  FreshRead(FreshNode& node, Request request) : node_(node), request_(std::move(request)) {}

  // Starts the read. Must be called only once.
  void Begin();
  // Ends the read with `why`, unless it has ended already.
  void Cancel(const absl::Status& why);
  // Ends the read because its time is up, unless it has ended already.
  void Expire();

 private:
  using Step = void (FreshRead::*)(const replication::ReadAnswer&);

  replication::Replicator::ReadAnswered Then(Step then);
  void Start();
  void CatchUp();
  void OnCaughtUp(const replication::ReadAnswer& answer);
  void OnRecord(const replication::ReadAnswer& answer);
  bool CallRead();
  void ReadNow();
  void AwaitCommit(const Epoch& epoch);
  void OnCommitted(const replication::ReadAnswer& answer);
  void GiveUp(const absl::Status& why);
  void Finish(absl::StatusOr<ReadPoint> result);

  FreshNode& node_;
  Request request_;
  bool ended_ = false;
  replication::Token waits_for_ = 0;
  Step next_ = nullptr;  // The step that gets the answer to `waits_for_`.
  MonoTime as_of_;       // The value of Replicator::fresh_as_of() just before request_.read ran.
  ReadPoint seen_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_FRESH_READ_H_
