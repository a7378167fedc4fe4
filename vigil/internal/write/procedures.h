// Procedures: those that are registered on one node (vigil/procedure.h). Writer runs them.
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

// Outcome::tuple of a kCall. The error of a procedure travels in it, as the result of a
// write that changed nothing, so that nobody on the way takes it for a refusal.
struct ProcedureAnswer {
  // With what the body asked for; a second copy of the call must wait for it, too.
  Ack ack = Ack::kMemory;
  absl::StatusOr<std::string> result;
  bool changed = false;

  std::string Encode() const;
  static ProcedureAnswer Decode(std::string_view tuple);
};

class Procedures {
 public:
  // As HookedNode::RegisterProcedure.
  absl::StatusOr<Subscription> Register(std::string_view name, Procedure procedure);
  // kUnimplemented: there is none of that name. kUnknown: it threw.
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
