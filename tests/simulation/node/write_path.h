// WritePath: a single-threaded replacement for vigil/write/writer.h. It checks
// whether the node may write, applies the write, and waits for its Ack.
// AckQueue and its judgement are the real ones.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_WRITE_PATH_H_
#define VIGIL_TESTS_SIMULATION_NODE_WRITE_PATH_H_

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/engine.h"
#include "tests/simulation/node/disk_worker.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/node/member.h"
#include "tests/simulation/world/fault_profile.h"
#include "tests/simulation/world/node_clock.h"
#include "vigil/write/ack_queue.h"

namespace vigil::simulation {

class WritePath {
 public:
  WritePath(Host& host, engine::Engine& engine, Member& member,
            DiskWorker& disk, const NodeClock& clock,
            const FaultProfile& profile)
      : host_(host),
        engine_(engine),
        member_(member),
        disk_(disk),
        clock_(clock),
        profile_(profile) {}

  struct Applied {
    Epoch epoch;
    engine::MutationResult result;  // of the first mutation
    uint64_t index = 0;             // whose Ack the write waits for
  };
  // One mutation, or a batch of them. `note`: is stored with one mutation.
  // `done` may be called before it returns.
  absl::StatusOr<Applied> Write(absl::Span<const engine::Mutation> mutations,
                                Ack ack, absl::Duration timeout,
                                std::function<void(const Applied&)> applied,
                                AckQueue::Done done,
                                engine::DedupEntry* note = nullptr);
  // Waits for the Ack of a record that is in the log already, whoever wrote it.
  // On an error `done` is not called.
  absl::Status Rejoin(uint64_t index, Ack ack, absl::Duration timeout,
                      AckQueue::Done done);
  // Answers the writes that have reached their Ack, or their time-out.
  void Advance();

 private:
  absl::Status Check(Ack ack) const;
  void Await(PendingAck pending, Ack ack, absl::Duration timeout,
             AckQueue::Done done);
  AckProgress progress() const;

  Host& host_;
  engine::Engine& engine_;
  Member& member_;
  DiskWorker& disk_;
  const NodeClock& clock_;
  const FaultProfile& profile_;
  AckQueue queue_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_WRITE_PATH_H_
