// Answers: collects the results of asynchronous operations, in order.
#ifndef VIGIL_TESTS_VIGIL_ANSWERS_H_
#define VIGIL_TESTS_VIGIL_ANSWERS_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"

namespace vigil {

// Thread-safety: thread-safe. Lifetime: it must outlive the operations.
class Answers {
 public:
  struct Answer {
    int name;
    absl::Status status;
  };

  auto For(int name) {
    return [this, name](const auto& result) {
      MutexLock lock(mu_);
      answers_.push_back({name, result.status()});
      changed_.NotifyAll();
    };
  }

  // Waits until there are `n` results, and returns them. Returns fewer after 30 s.
  std::vector<Answer> Await(size_t n) {
    const MonoTime deadline = SystemClock().Mono() + absl::Seconds(30);
    MutexLock lock(mu_);
    while (answers_.size() < n && changed_.WaitUntil(mu_, deadline)) {
    }
    return answers_;
  }
  std::vector<Answer> Now() { return Await(0); }

 private:
  Mutex mu_;
  CondVar changed_;
  std::vector<Answer> answers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_TESTS_VIGIL_ANSWERS_H_
