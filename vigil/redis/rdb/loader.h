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
  // Also write the keys whose time is over.
  bool keep_expired = false;
  // If set, each write is made in the transaction that this runs, such as one of
  // UpdateFromSource. That transaction decides the time-out.
  std::function<absl::Status(Items<KeyName>, Transaction::Body)> transact = {};
  std::function<void(const std::string& name, const std::string& value)> on_auxiliary = {};
};

// Stops exactly after the checksum. The errors are those of ImportRdb, and of the input;
// but after one the store has a part of the keys, and they may be damaged.
absl::StatusOr<RdbProgress> Load(Input& in, Store& store, const LoadPlan& plan);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_LOADER_H_
