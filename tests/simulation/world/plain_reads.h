// PlainReads: applications that read without naming a Freshness. It checks what such reads may miss:
//
//   - A node that is in sync misses no write that has returned with an in-sync Ack (InSyncCheck).
//   - No node serves a read without a quorum write that returned more than max_staleness ago.
//   - The Version that a read has returned matches no other write, on any node.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_PLAIN_READS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_PLAIN_READS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "tests/simulation/node/process.h"
#include "tests/simulation/world/in_sync_check.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class PlainReads {
 public:
  PlainReads(World& world, std::vector<std::unique_ptr<Process>>& processes)
      : world_(world), processes_(processes) {}

  void Start();

 private:
  // The highest index of each epoch among some writes. A log that has that record has the others.
  using Newest = std::map<Epoch, uint64_t>;
  struct Returned {
    Position record;
    MonoTime at;
  };

  void OnReturned(const Position& record, Ack ack);
  void Next();
  void Read(Process& node);
  void CheckVersions(Process& node);

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  InSyncCheck in_sync_{world_, processes_, "read"};
  std::deque<Returned> recent_;  // The quorum writes that are not in `overdue_` yet.
  Newest overdue_;               // The quorum writes that bind every node.
  // For each Version::epoch_id, the newest write that a read may have returned with it.
  std::map<uint64_t, Position> versions_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_PLAIN_READS_H_
