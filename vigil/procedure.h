// Procedure: a transaction with a name, which runs on the master wherever it is called. A
// call takes one round trip, is applied once, and never loses against other writers.
//
//   // In the options of every node:
//   options.procedures["sign"] =
//       [](vigil::Transaction& t, auto keys, std::string_view name)
//           -> absl::StatusOr<std::string> {
//         if (t.Exists(keys[0].name)) return absl::AlreadyExistsError("signed");
//         if (auto set = t.Set(keys[0].name, name); !set.ok()) return set.status();
//         return "thank you";
//       };
//   // On any node or client:
//   auto answer = client->Call("sign", {"contract:7"}, "Ada");
//
// All that transaction.h says of a body holds for a procedure. It runs on the caller's
// thread, or on a network thread of the master, and on several threads at once. While it
// runs, later writes of the calling replica or client wait. Whoever may write can call it,
// with any keys and any argument. docs/guide.md says how to add or change one in a running group.
#ifndef VIGIL_PROCEDURE_H_
#define VIGIL_PROCEDURE_H_

#include <functional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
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
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
  Duration busy_after = absl::Seconds(5);
};

struct CallResult {
  std::string value;     // what the procedure returned
  bool changed = false;  // it wrote or published something
  Receipt receipt;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_PROCEDURE_H_
