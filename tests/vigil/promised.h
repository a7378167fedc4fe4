// Promised: waits for the result of an asynchronous operation.
#ifndef VIGIL_TESTS_VIGIL_PROMISED_H_
#define VIGIL_TESTS_VIGIL_PROMISED_H_

#include <future>
#include <utility>

#include "absl/status/statusor.h"
#include "vigil/async.h"

namespace vigil {

template <typename Result>
class Promised {
 public:
  auto done() {
    return [this](absl::StatusOr<Result> r) { promise_.set_value(std::move(r)); };
  }
  absl::StatusOr<Result> Get() { return promise_.get_future().get(); }

 private:
  std::promise<absl::StatusOr<Result>> promise_;
};

namespace test {

// Begins `call`, and waits for its result.
template <typename T>
absl::StatusOr<T> ResultOf(const Deferred<T>& call) {
  Promised<T> result;
  const AsyncOperation begun = call.Then(result.done());
  return begun.accepted() ? result.Get() : begun.status();
}

}  // namespace test
}  // namespace vigil

#endif  // VIGIL_TESTS_VIGIL_PROMISED_H_
