// ReadPath: a single-threaded replacement for vigil/internal/read/fresh_read.h. It waits until the
// node is as fresh as the read demands, reads, and waits until what it saw is committed.
//
// Thread-compatible. If the process dies, its reads are never answered.
#ifndef VIGIL_TESTS_SIMULATION_NODE_READ_PATH_H_
#define VIGIL_TESTS_SIMULATION_NODE_READ_PATH_H_

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "engine/engine.h"
#include "tests/simulation/node/disk_worker.h"
#include "tests/simulation/node/member.h"
#include "vigil/freshness.h"

namespace vigil::simulation {

class ReadPath {
 public:
  // Gets the position of the last record that the read saw.
  using Done = std::function<void(absl::StatusOr<Position>)>;

  ReadPath(engine::Engine& engine, Member& member, DiskWorker& disk)
      : engine_(engine), member_(member), disk_(disk) {}

  // Calls read() when the node is fresh enough, perhaps several times: the last call counts. A
  // staleness counts as zero.
  void Read(const Freshness& freshness, MonoTime deadline, std::function<void()> read, Done done);

 private:
  struct Request {
    bool linearizable;
    MonoTime deadline;
    std::function<void()> read;
    Done done;
  };
  using Shared = std::shared_ptr<const Request>;

  void ReadNow(const Shared& request);
  void CatchUp(const Shared& request);
  void AwaitCommit(const Shared& request, const Epoch& epoch);

  engine::Engine& engine_;
  Member& member_;
  DiskWorker& disk_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_READ_PATH_H_
