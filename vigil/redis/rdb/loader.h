// Loads an RDB file into a Store, in one pass.
//
//   Input ─▶ ReadFile ─ pieces ─┬─ strings ─▶ Batch ────────┬─▶ Store
//                               └─ the rest ─▶ KeyBuilder ──┘
#ifndef VIGIL_REDIS_RDB_LOADER_H_
#define VIGIL_REDIS_RDB_LOADER_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/rdb.h"
#include "vigil/redis/rdb/input.h"
#include "vigil/redis/rdb/piece.h"
#include "vigil/store.h"

namespace vigil::redis::rdb {

inline SizeLimits LimitsOf(Node& node) {
  const LimitsInForce now = Hooks(node).limits();
  return {now.databases, now.max_key_bytes, now.max_value_bytes};
}

struct LoadPlan {
  SizeLimits limits = {};
  ImportOptions options = {.ack = Ack::kMemory};
  // If true, keys that have already expired are written too.
  bool keep_expired = false;
  // If set, the loader runs each write in a transaction that this function starts. That
  // transaction's timeout applies. A replica of a Redis server uses this to write through
  // HookedNode::UpdateFromSource.
  std::function<absl::Status(Items<KeyName>, Transaction::Body)> transact = {};
  std::function<void(const std::string& name, const std::string& value)> on_auxiliary = {};
};

// Loads the file, and stops reading right after its checksum. Returns the errors of ImportRdb and
// of the input. Unlike ImportRdb, this does not verify the file first: after an error, the store
// may hold some of the keys, possibly with corrupt values.
absl::StatusOr<RdbProgress> Load(Input& in, Store& store, const LoadPlan& plan);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_LOADER_H_
