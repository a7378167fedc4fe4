// Workbench: one shard, and transactions on it, without an engine or a log. For tests of drafts,
// trees and rules.
#ifndef VIGIL_TESTS_SUPPORT_WORKBENCH_H_
#define VIGIL_TESTS_SUPPORT_WORKBENCH_H_

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "engine/draft/workspace.h"
#include "engine/memory/page_pool.h"
#include "engine/types/invocation.h"

namespace vigil::engine {

class Workbench {
 public:
  Workbench(const WriteLimits& limits, const Clock& clock) : limits_(limits), clock_(clock) {}

  // One transaction. Its draft is applied, as the next record, if `use` returns true.
  void With(absl::FunctionRef<bool(Workspace&)> use) {
    const TransactionScope scope{.all_keys = true};
    Workspace workspace({scope, limits_, stats(), clock_, 0, last_index_}, data_, {},
                        /*all_keys=*/true);
    workspace.locks().Lock([] {});
    if (use(workspace)) workspace.draft().Apply(data_, ++last_index_, nullptr);
    workspace.locks().Unlock();
  }
  // As Transaction::Execute.
  absl::Status Execute(const internal::Command& command, Workspace& workspace,
                       internal::Outcome& outcome) const {
    RuleCall call(command);
    if (absl::Status s = call.Decode(limits_); !s.ok()) return s;
    OperationTimer timer = StartTimer();
    return Invocation::Run(call, workspace, timer, outcome);
  }
  OperationTimer StartTimer() const { return {stats(), clock_, OperationKind::kCollection, 0, {}}; }

  uint64_t last_index() const { return last_index_; }
  size_t cells() const {
    return data_.Read(0, [](const Shard& shard) { return shard.cells(); });
  }

 private:
  // Shared, because it is large.
  static Stats& stats() {
    static Stats* const stats = new Stats(absl::InfiniteDuration(), 0);
    return *stats;
  }

  const WriteLimits limits_;
  const Clock& clock_;
  PagePool pool_;
  DataSet data_{ShardSet({.hash_seed = 1}, 1, pool_), /*metered=*/false};
  uint64_t last_index_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_WORKBENCH_H_
