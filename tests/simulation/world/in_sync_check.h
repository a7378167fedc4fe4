// InSyncCheck: a node that the newest master counts as in sync has every write that has returned
// with an in-sync Ack. So the next read there sees the write.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_IN_SYNC_CHECK_H_
#define VIGIL_TESTS_SIMULATION_WORLD_IN_SYNC_CHECK_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/node/process.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class InSyncCheck {
 public:
  // `client` begins each complaint, and the name of the counter of checks.
  InSyncCheck(World& world, std::vector<std::unique_ptr<Process>>& processes, std::string client)
      : world_(world), processes_(processes), client_(std::move(client)) {}

  void OnReturned(const Position& record) {
    newest_[record.epoch] = std::max(newest_[record.epoch], record.index);
    Check();
  }

  void Check() {
    for (const auto& master : processes_) {
      const Epoch epoch = master->alive() ? master->member().commit_point().epoch : Epoch{};
      if (!epoch || !world_.checks.IsNewest(epoch)) continue;
      const Branch log = master->member().branch();
      for (const auto& [replica, progress] : master->member().status().replicas) {
        if (!progress.in_sync) continue;
        for (const auto& node : processes_) {
          // The master may not have noticed yet that a node has restarted. Such a node has no
          // stream from the master, and serves no read.
          if (node->alive() && node->member().core().state().id == replica.id &&
              node->member().followed().epoch == epoch &&
              !node->member().core().replica().chained())
            CheckNode(*node, log);
        }
      }
    }
  }

 private:
  void CheckNode(Process& node, const Branch& log_of_master) {
    ++world_.faults[client_ + "_in_sync_check"];
    const Branch data = node.member().branch();
    for (const auto& [epoch, index] : newest_) {
      const Position record{epoch, index};
      if (!log_of_master.Holds(record) || data.Holds(record)) continue;
      world_.checks.Fail(absl::StrCat(client_, ": ", node.name(),
                                      " is in sync, but lacks the write at ", ToString(record)));
    }
  }

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  const std::string client_;
  // The highest index of each epoch among the writes. A log that has that record has the others.
  std::map<Epoch, uint64_t> newest_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_IN_SYNC_CHECK_H_
