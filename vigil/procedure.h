// Procedure: a transaction with a name, which runs on the master wherever it is called. A
// call takes one round trip, is applied once, and never loses against other writers.
//
//   // On every node that can become master:
//   auto registered = node->RegisterProcedure("sign",
//       [](vigil::Transaction& t, auto keys, std::string_view name)
//           -> absl::StatusOr<std::string> {
//         if (t.Exists(keys[0].name)) return absl::AlreadyExistsError("signed");
//         if (auto set = t.Set(keys[0].name, name); !set.ok()) return set.status();
//         return "thank you";
//       });
//   // On any node or client:
//   auto answer = client->Call("sign", {"contract:7"}, "Ada");
//
// All that transaction.h says of a body holds for a procedure. It runs on the caller's
// thread, or on a network thread of the master, and on several threads at once. While it
// runs, later writes of the calling replica or client wait. Whoever may write can call it,
// with any keys and any argument.
#ifndef VIGIL_PROCEDURE_H_
#define VIGIL_PROCEDURE_H_

#include <functional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "vigil/freshness.h"
#include "vigil/internal/command.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

class Transaction;

// Its result and its changes together may be as large as a batch (WriteCommands::Write).
using Procedure = std::function<absl::StatusOr<std::string>(
    Transaction&, absl::Span<const KeyName> keys, std::string_view argument)>;

struct CallOptions {
  // As in TransactOptions.
  bool all_keys = false;
  Ack ack = Ack::Default();
  Duration timeout = absl::Seconds(5);
  Duration busy_after = absl::Seconds(5);
  // If the argument has versions of keys: where they were read (Node::Read). The call is
  // kAborted if a failover or SwapDatabases may have given them to other values.
  ReadPoint read_at = {};
};

struct CallResult {
  std::string value;     // what the procedure returned
  bool changed = false;  // it wrote or published something
  Receipt receipt;
};

namespace internal {

inline Request CallRequest(std::string_view name,
                           absl::Span<const KeyName> keys,
                           std::string_view argument,
                           const CallOptions& options) {
  Request request({.kind = Command::Kind::kCall,
                   .value = argument,
                   .ack = options.ack,
                   .receipt = {options.read_at.epoch, options.read_at.index},
                   .timeout = options.timeout},
                  name, options.all_keys, options.busy_after);
  for (const KeyName& key : keys) request.AddKey(key);
  return request;
}

template <>
inline void Outcome::ReadInto(CallResult& result) const {
  TupleReader in(tuple.view());
  const bool changed = in.Bool();
  result = {std::string(in.rest()), changed, receipt};
}

}  // namespace internal
}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_PROCEDURE_H_
