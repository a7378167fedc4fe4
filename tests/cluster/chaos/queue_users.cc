#include "tests/cluster/chaos/queue_users.h"

#include <string>

#include "absl/time/clock.h"
#include "tests/cluster/chaos/message.h"
#include "tests/support/process/parent.h"
#include "vigil/vigil.h"

namespace vigil::chaos {
namespace {

constexpr KeyName kOpenJobs{"open jobs", {kProtectedDatabase}};
// Short, so that the threads end soon after they are stopped.
constexpr absl::Duration kQueueTimeout = absl::Milliseconds(500);

Queue SharedQueue(Node& node) {
  return {node,
          "chaos",
          {.lease = absl::Seconds(1), .backoff = absl::Milliseconds(50), .timeout = kQueueTimeout}};
}

absl::Status CountJob(Transaction& t, int64_t delta) {
  return t.Increment(kOpenJobs.name, delta, {.database = kOpenJobs.database}).status();
}

}  // namespace

void PushJobs(const std::stop_token& stop, Node* node) {
  const Queue queue = SharedQueue(*node);
  const auto push = [&](Transaction& t) {
    const absl::Status counted = CountJob(t, 1);
    return counted.ok() ? queue.In(t).Push("job").status() : counted;
  };
  const auto compare = [&](Transaction& t) {
    const auto open = t.Get(kOpenJobs.name, {kOpenJobs.database});
    const std::string jobs = std::to_string(t.Hash(queue.key()).Size().value_or(0));
    return (open ? open->data : "0") == jobs ? absl::OkStatus() : absl::DataLossError("");
  };
  const auto check = [&] {
    if (absl::IsDataLoss(
            node->Update({kOpenJobs, queue.key()}, compare, {.read_only = true}).status()))
      process::SendReport(StaleRead{"the queue has lost a job, or has one too many"});
  };
  for (; !stop.stop_requested(); absl::SleepFor(absl::Milliseconds(50))) {
    node->Update({kOpenJobs, queue.key()}, push, {.timeout = kQueueTimeout}).IgnoreError();
    node->Read(Freshness::Local(), check).IgnoreError();
  }
}

void WorkOffJobs(const std::stop_token& stop, Node* node) {
  const Queue queue = SharedQueue(*node);
  const auto handler = [&](const Job& job) {
    const KeyName runs{job.id, {kProtectedDatabase}};
    const auto finish = [&](Transaction& t) -> absl::StatusOr<int64_t> {
      absl::Status done = CountJob(t, -1);
      done.Update(queue.In(t).Done(job));
      const auto counted = t.Increment(runs.name, 1, {.database = runs.database});
      done.Update(counted.status());
      if (!done.ok()) return done;
      return counted->value;
    };
    const auto run =
        node->Update({kOpenJobs, queue.key(), runs}, finish, {.timeout = kQueueTimeout});
    if (run.ok() && run->value != 1) process::SendReport(StaleRead{"a job came back after Done"});
    return run.status();
  };
  for (; !stop.stop_requested(); absl::SleepFor(absl::Milliseconds(50)))
    queue.Work(handler, stop).IgnoreError();
}

}  // namespace vigil::chaos
