// WritePath: runs the product's Writer and AckQueue without threads, as CommandExecutor does for
// asynchronous writes.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_WRITE_PATH_H_
#define VIGIL_TESTS_SIMULATION_NODE_WRITE_PATH_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/engine.h"
#include "tests/simulation/node/disk_worker.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/node/member.h"
#include "tests/simulation/world/fault_profile.h"
#include "tests/simulation/world/node_clock.h"
#include "tests/support/mutation.h"
#include "vigil/internal/write/ack_queue.h"
#include "vigil/internal/write/replication_port.h"
#include "vigil/internal/write/writer.h"

namespace vigil::simulation {

// By which the checks know a call on a collection.
std::string NameOf(const Command& command);

// Every node has this procedure. It appends its argument to its key.
inline constexpr char kAppendProcedure[] = "append";
// And this one, which pops and writes. It returns the first job of its first key, or nothing. With
// a job, it stores its argument in its second key.
inline constexpr char kBookProcedure[] = "book";
// The new size of the value, after kAppendProcedure or a plain Append.
uint64_t AppendedSize(Command::Kind kind, std::string_view tuple);

class WritePath final : private ReplicationPort {
 public:
  WritePath(Host& host, engine::Engine& engine, Member& member, DiskWorker& disk,
            const NodeClock& clock, const FaultProfile& faults);

  struct Applied {
    Epoch epoch;
    engine::MutationResult result;  // of the first mutation
  };
  // One mutation, or a batch of them. `done` may be called before it returns; on an error it is not
  // called.
  absl::Status Write(absl::Span<const engine::Mutation> mutations, Ack ack, absl::Duration timeout,
                     const std::function<void(const Applied&)>& applied, AckQueue::Done done);
  // Waits for the Ack of what writer() has decided.
  void Await(const Written& written, AckQueue::Done done);
  // Answers the writes that have reached their Ack, or their time-out.
  void Advance();

  void Flush() override;

  Writer& writer() { return writer_; }
  const ReplicationPort& port() const { return *this; }

  std::function<void()> on_missed_quorum;

 private:
  // --- ReplicationPort
  replication::WriteTerms write_terms() const override {
    // A node refuses quorum writes in the available mode. The checks need them to see what commits.
    replication::WriteTerms terms = member_.write_terms();
    terms.strict |= expects_takeovers_;
    return terms;
  }
  replication::CommitPoint commit_point() const override {
    replication::CommitPoint point = member_.commit_point();
    if (has_many_followers_) point.followers = 100'000;
    return point;
  }
  replication::EndedEpoch ended_epoch() const override { return member_.ended_epoch(); }
  bool isolated() const override { return member_.isolated(); }
  Lineage lineage() const override { return member_.view().lineage; }
  Epoch EpochAt(uint64_t index) const override {
    return member_.log_facts().history.EpochAt(index);
  }
  uint64_t epoch_id() const override { return IdOf(member_.log_facts().history.last_epoch()); }
  bool Shares(uint64_t epoch_id, uint64_t index) const override {
    return member_.log_facts().history.Shares(epoch_id, index);
  }
  absl::Status NotMaster() const override {
    return absl::FailedPreconditionError("not the master");
  }
  void Want(const replication::Awaited& awaited) override;
  void HoldFills(uint64_t after, uint64_t last) override { member_.HoldFills(after, last); }
  void AwaitCommits(MonoTime, absl::FunctionRef<bool()> done) override { done(); }

  Host& host_;
  Member& member_;
  DiskWorker& disk_;
  const NodeClock& clock_;
  const bool expects_takeovers_;
  const bool has_many_followers_;
  replication::Awaited unflushed_;
  Writer writer_;
  AckQueue queue_;
  Subscription append_procedure_;
  Subscription book_procedure_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_WRITE_PATH_H_
