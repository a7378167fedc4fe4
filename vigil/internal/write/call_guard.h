// CallGuard: whether a call of the application may enter a node or a client.
//
//   in the process that opened it   yes
//   in a forked child               no: it has none of their threads
//   in the body of a transaction    no: the body holds locks. Its transaction fails
#ifndef VIGIL_INTERNAL_WRITE_CALL_GUARD_H_
#define VIGIL_INTERNAL_WRITE_CALL_GUARD_H_

#include "absl/status/status.h"
#include "engine/base/fork.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {

class CallGuard {
 public:
  bool forked() const { return origin_.forked(); }
  // Ask only for a call that is then refused: a transaction takes note of it.
  bool refuses() const { return forked() || RunningTransaction::RefusesCall(); }
  // REQUIRES: refuses().
  [[gnu::cold, gnu::noinline]] absl::Status Refusal() const {
    return forked() ? OpenedBeforeFork() : RunningTransaction::CalledFromBody();
  }

 private:
  const ForkDetector origin_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_CALL_GUARD_H_
