// Promised: waits for the result of an asynchronous operation.
#ifndef VIGIL_TESTS_VIGIL_PROMISED_H_
#define VIGIL_TESTS_VIGIL_PROMISED_H_

#include <future>
#include <utility>

#include "absl/status/statusor.h"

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

}  // namespace vigil

#endif  // VIGIL_TESTS_VIGIL_PROMISED_H_
