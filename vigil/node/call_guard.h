// CallGuard: whether a call of the application may enter the node.
//
//   in the process that opened it   yes
//   in a forked child               no: it has none of the node's threads
//   in the body of a transaction    no: the body holds locks. Its transaction fails
#ifndef VIGIL_NODE_CALL_GUARD_H_
#define VIGIL_NODE_CALL_GUARD_H_

#include "absl/status/status.h"
#include "engine/base/fork.h"
#include "vigil/write/transaction_impl.h"

namespace vigil {

class CallGuard {
 public:
  bool forked() const { return origin_.forked(); }
  // Ask only for a call that is then refused: a transaction takes note of it.
  bool refuses() const { return forked() || TransactionImpl::RefusesCall(); }
  // REQUIRES: refuses().
  absl::Status Refusal() const {
    return forked() ? OpenedBeforeFork() : TransactionImpl::CalledFromBody();
  }

 private:
  const ForkDetector origin_;
};

}  // namespace vigil

#endif  // VIGIL_NODE_CALL_GUARD_H_
