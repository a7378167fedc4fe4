// Procedure: a named transaction that runs on the master, wherever it is called. A call takes one
// round trip, is applied once, and never conflicts with other writers.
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
// The rules for the body of a transaction (transaction.h) also apply to a procedure. A procedure
// runs on the caller's thread or on a network thread of the master, and may run on several threads
// at once. While it runs, later writes of the calling replica or client wait. Anybody with write
// access can call it, with any keys and any argument. docs/guide.md explains how to add or change a
// procedure in a running group.
#ifndef VIGIL_PROCEDURE_H_
#define VIGIL_PROCEDURE_H_

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

class Transaction;

// The function of a procedure. Its result and its changes together must not exceed the size limit
// of a batch (WriteCommands::Write).
using Procedure = std::function<absl::StatusOr<std::string>(
    Transaction&, absl::Span<const KeyName> keys, std::string_view argument)>;

struct CallOptions {
  // TransactOptions describes these fields.
  bool all_keys = false;
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
  Duration busy_after = absl::Seconds(5);
};

struct CallResult {
  std::string value;     // The value that the procedure returned.
  bool changed = false;  // True if the procedure wrote or published something.
  Receipt receipt;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_PROCEDURE_H_
