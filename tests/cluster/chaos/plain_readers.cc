#include "tests/cluster/chaos/plain_readers.h"

#include <cstdint>

#include "absl/time/clock.h"
#include "tests/cluster/chaos/message.h"
#include "tests/cluster/chaos/read_checker.h"
#include "tests/support/process/mono_ns.h"
#include "tests/support/process/parent.h"

namespace vigil::chaos {
namespace {

constexpr KeyName kCounter{"counter", {.database = 4}};  // Checker does not know this database.
// Each thread has several turns while the fault `stutter` pauses a replica.
constexpr absl::Duration kCounterPeriod = absl::Milliseconds(20);
// Short, so that the threads end soon after they are stopped.
constexpr absl::Duration kCounterTimeout = absl::Milliseconds(500);

// A deposed master's report may be outdated. If a quorum still confirms the master of `epoch`, then
// there was no newer master before this call.
bool IsNewestMaster(const Node& node, uint64_t epoch) {
  const auto read_nothing = [] {};
  if (!node.Read(Freshness::Linearizable(), read_nothing, kCounterTimeout).ok()) return false;
  const RoleView view = node.role();
  return view.role == NodeRole::kMaster && view.epoch == epoch;
}

}  // namespace

void RaiseCounter(const std::stop_token& stop, Node* node) {
  for (; !stop.stop_requested(); absl::SleepFor(kCounterPeriod)) {
    const auto raised = node->Increment(
        kCounter.name, 1, {.timeout = kCounterTimeout, .database = kCounter.database});
    if (raised.ok()) process::SendReport(Raised{raised->value, process::MonoNs()});
  }
}

void ReadCounter(const std::stop_token& stop, const Node* node) {
  for (; !stop.stop_requested(); absl::SleepFor(kCounterPeriod)) {
    PlainRead read{.at = process::MonoNs()};
    const auto value = node->Get(kCounter.name, {.database = kCounter.database});
    if (!value.ok() && !absl::IsNotFound(value.status())) {
      process::SendReport(RefusedRead{});
    } else if (value.ok() && !process::ParseField(value->data, read.count)) {
      process::SendReport(StaleRead{"the counter is no number"});
    } else {
      process::SendReport(read);
    }
  }
}

void ReportNodesInSync(const std::stop_token& stop, const Node* node) {
  for (; !stop.stop_requested(); absl::SleepFor(kCounterPeriod)) {
    if (node->role().role != NodeRole::kMaster) continue;
    const int64_t from = process::MonoNs();
    const NodeStatus status = node->status();
    const int64_t until = process::MonoNs();
    if (status.role.role != NodeRole::kMaster || !IsNewestMaster(*node, status.role.epoch))
      continue;
    process::SendReport(SeenInSync{status.role.master, from, until});
    for (const ReplicaStatus& replica : status.replicas) {
      if (replica.in_sync) process::SendReport(SeenInSync{replica.name, from, until});
    }
  }
}

}  // namespace vigil::chaos
