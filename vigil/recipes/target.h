// What all recipes have in common. Each is made as Recipe(store, name, options). That reads and
// writes nothing, and cannot fail: if an option is out of range, the calls are kInvalidArgument.
// Recipes are cheap to make and to copy, and thread-safe. Their store must outlive them.
// A call is kUnimplemented, and changes nothing, if it finds data in a newer version's format.
#ifndef VIGIL_RECIPES_TARGET_H_
#define VIGIL_RECIPES_TARGET_H_

#include "absl/status/status.h"
#include "vigil/store.h"
#include "vigil/transaction.h"

#pragma GCC visibility push(default)
namespace vigil {

// For the recipes that also work in a transaction or procedure.
class StoreOrTransaction {
 public:
  StoreOrTransaction(Store& target) : store(&target) {}              // NOLINT
  StoreOrTransaction(Transaction& target) : transaction(&target) {}  // NOLINT

  WriteCommands& commands() const {
    if (store != nullptr) return *store;
    return *transaction;
  }
  absl::Status RequireStore() const {
    if (store != nullptr) return absl::OkStatus();
    return absl::FailedPreconditionError("this call of a recipe does not work in a transaction");
  }

  Store* store = nullptr;  // one of the two is null
  Transaction* transaction = nullptr;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_TARGET_H_
