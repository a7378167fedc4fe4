// The script "external_replica": the group follows another system. Clients try to write all the
// time.
#include "tests/simulation/world/scripts.h"
#include "tests/support/source_stream.h"

namespace vigil::simulation {
namespace {

using engine::SourceStream;

// As a RedisFollower does on each node that believes itself the master.
void ApplySourceCommand(Process& node) {
  const auto written = node.writes().writer().Apply(
      {.ack = Ack::kMemory}, {.from_source = true}, [&](const Admitted& admitted) {
        return SourceStream::Advance(node.engine(), admitted.gate);
      });
  if (written.ok()) node.writes().Await(*written, [](const auto&) {});
}

}  // namespace

// One master after the other is cut off, and runs ahead. It may then lose its process or its power.
// Each successor resumes at its own offset. At last the store is promoted.
void Scripts::FollowOverFailovers(Process& first) {
  Process* master = &first;
  const auto follow_until = [&](absl::FunctionRef<bool()> done) {
    return Await("external replica: the group does not go on", [&] {
      for (Process* node : All()) {
        if (!node->alive() || node->engine().loading()) continue;
        ApplySourceCommand(*node);
        world_.checks.Fail(SourceStream::Inspect(node->engine()).defect);
      }
      return done();
    });
  };
  const auto follow_a_while = [&] {
    uint64_t left = world_.random.Uniform(30);
    return follow_until([&] { return left-- == 0; });
  };
  for (int round = 0; round < 4; ++round) {
    Process& former = *master;
    const auto is_replaced = [&] {
      for (Process* other : {&After(former, 1), &After(former, 2)}) {
        if (other->member().core().is_settled_master()) master = other;
      }
      return master != &former;
    };
    const auto is_back = [&] {
      const replication::MemberView view = former.member().view();
      return view.formed && view.position.epoch == master->member().view().position.epoch;
    };
    if (!follow_a_while()) return;
    Isolate({&former});
    if (!follow_a_while()) return;
    const uint64_t fault = world_.random.Uniform(3);
    if (fault == 0) former.Kill("kill");
    if (fault == 1) former.CutPower();
    if (!follow_until(is_replaced)) return;
    former.Start();
    Isolate({});
    if (!follow_until(is_back)) return;
  }
  const auto is_promoted = [&] {
    return master->engine().external_replica_phase() == engine::ExternalReplicaPhase::kOff;
  };
  if (!follow_until(is_promoted)) return;
  const uint64_t promoted_at = SourceStream::Inspect(master->engine()).offset;
  if (Merge(master->member().view().position) == nullptr) return;
  for (Process* node : All()) {
    const auto [offset, defect] = SourceStream::Inspect(node->engine());
    world_.checks.Fail(offset == promoted_at ? defect
                                             : "external replica: a node has another offset");
  }
}

}  // namespace vigil::simulation
