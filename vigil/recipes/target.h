// What all recipes (locks, leader elections, queues, rate limiters and tables) have in common.
//
// Each recipe is constructed as Recipe(store, name, options). The constructor reads and writes
// nothing, and cannot fail. If an option is out of range, later calls return kInvalidArgument.
// Recipes are thread-safe, and cheap to construct and copy. Their store must outlive them. A call
// that finds data in a newer version's format returns kUnimplemented and changes nothing.
//
// Each recipe but Queue also takes a CacheNode in place of the store. cache_node.h says what differs.
#ifndef VIGIL_RECIPES_TARGET_H_
#define VIGIL_RECIPES_TARGET_H_

#include <optional>

#include "absl/status/status.h"
#include "vigil/store.h"
#include "vigil/transaction.h"

#pragma GCC visibility push(default)
namespace vigil {

class CacheNode;

namespace internal {
// Returns the store on which the recipes of `node` run.
Store& StoreOf(CacheNode& node);
// Waits while a new CacheNode copies the data of its group. REQUIRES: the store is from StoreOf().
absl::Status AwaitCopy(Store& of_cache_node, std::optional<Duration> timeout);
}  // namespace internal

// The target of a recipe that works both on a store and in a transaction or procedure.
class StoreOrTransaction {
 public:
  StoreOrTransaction(Store& target) : store(&target) {}
  StoreOrTransaction(Transaction& target) : transaction(&target) {}

  WriteCommands& commands() const {
    if (store != nullptr) return *store;
    return *transaction;
  }
  absl::Status RequireStore() const {
    if (store != nullptr) return absl::OkStatus();
    return absl::FailedPreconditionError("this call of a recipe does not work in a transaction");
  }

  Store* store = nullptr;  // Exactly one of `store` and `transaction` is set.
  Transaction* transaction = nullptr;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_TARGET_H_
