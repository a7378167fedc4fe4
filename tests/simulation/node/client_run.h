// ClientRun: one run of an Update's body as on a vigil::Client, with the product's
// RemoteTransaction. Each step travels to a node that believes that it is the master.
//
// A body blocks in each step, but the simulation has one thread. So the body starts again with each
// answer, and is given the answers so far, until it asks for no further one.
//
// It checks that a master that resumes a transaction answers as it would after a replay.
//
// Thread-compatible. Lifetime: it owns itself, and ends with the process `home`.
#ifndef VIGIL_TESTS_SIMULATION_NODE_CLIENT_RUN_H_
#define VIGIL_TESTS_SIMULATION_NODE_CLIENT_RUN_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "tests/simulation/node/process.h"
#include "tests/simulation/node/transaction_path.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil::simulation {

class ClientRun : public std::enable_shared_from_this<ClientRun> {
 public:
  // The client lives in `home`, which commits the run, and runs the body again after a conflict.
  ClientRun(World& world, std::vector<std::unique_ptr<Process>>& processes, Process& home,
            std::shared_ptr<TransactionPath::Call> call);
  void Start();

 private:
  using Answer = absl::StatusOr<admin::DryRunReply>;

  void RunBody();
  // Sends `request` until it is answered, or until the time-out.
  void Send(const admin::DryRunRequest& request, absl::Duration pause);
  void Serve(Process& master, const admin::DryRunRequest& request, size_t step);
  void CheckAgainstReplay(Process& master, admin::DryRunRequest request,
                          const admin::DryRunReply& resumed);
  bool Carries(const Process& from, const Process& to);

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  Process& home_;
  const uint64_t home_starts_;
  const std::shared_ptr<TransactionPath::Call> call_;
  const uint64_t further_steps_;  // Reads before the body, so that some runs are long.
  std::vector<KeyName> keys_;
  std::vector<Answer> answers_;
  std::string proposal_;  // The reads and writes in answers_.
  Position read_at_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_CLIENT_RUN_H_
