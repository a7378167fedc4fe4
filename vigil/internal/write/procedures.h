// Procedures: the table of procedures (vigil/procedure.h) that are registered on one node. Writer
// runs the procedures.
//
// Thread-safety: thread-safe. No lock of this class is held while a procedure runs.
#ifndef VIGIL_INTERNAL_WRITE_PROCEDURES_H_
#define VIGIL_INTERNAL_WRITE_PROCEDURES_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/concurrency/mutex.h"
#include "vigil/node.h"
#include "vigil/procedure.h"

namespace vigil {

// The result of a procedure call, as encoded in Outcome::tuple. An error of the procedure is also
// encoded here, as the result of a successful write that changed nothing. This keeps the forwarding
// code from mistaking the error for a refusal by the master.
struct ProcedureAnswer {
  // The strongest Ack that the caller or any of the procedure's writes asked for. It is stored with
  // the result, because a resent call does not run the procedure again but must wait for this Ack.
  Ack ack = Ack::kMemory;
  absl::StatusOr<std::string> result;
  bool changed = false;

  std::string Encode() const;
  static ProcedureAnswer Decode(std::string_view tuple);
};

class Procedures {
 public:
  // Implements HookedNode::RegisterProcedure.
  absl::StatusOr<Subscription> Register(std::string_view name, Procedure procedure);
  // Runs the procedure `name`. Returns kUnimplemented if no such procedure is registered, and
  // kUnknown if the procedure throws an exception.
  absl::StatusOr<std::string> Run(std::string_view name, Transaction& transaction,
                                  absl::Span<const KeyName> keys, std::string_view argument) const;

 private:
  struct Registered;
  struct Table {
    Mutex mu;
    std::map<std::string, std::shared_ptr<Registered>, std::less<>> by_name ABSL_GUARDED_BY(mu);
  };

  // Shared with the subscriptions, which may outlive the node.
  const std::shared_ptr<Table> table_ = std::make_shared<Table>();
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_PROCEDURES_H_
