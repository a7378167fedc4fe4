// Piece: a bounded part of a key's value, whatever its encoding was. A reader passes pieces
// to a Visitor, so that neither holds a whole collection.
#ifndef VIGIL_REDIS_RDB_PIECE_H_
#define VIGIL_REDIS_RDB_PIECE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/base/reason.h"
#include "vigil/operation.h"
#include "vigil/redis/rdb.h"
#include "vigil/types/stream_values.h"

namespace vigil::redis::rdb {

// Between two calls of an OnRdbProgress.
inline constexpr uint64_t kProgressBytes = 1 << 20;

struct Key {
  std::string name = {};
  int database = 0;
  absl::Time expires_at = absl::InfiniteFuture();
  ValueType type = ValueType::kString;
};

// `status`, with the key in its message.
inline absl::Status Naming(const Key& key, const absl::Status& status) {
  if (status.ok()) return status;
  const RdbUnsupported text{key.database, key.name, std::string(status.message())};
  return engine::WithReason(engine::ReasonIn(status), {status.code(), text.ToString()});
}

// Of a list, a set, a sorted set or a hash.
struct PieceElement {
  std::string name = {};
  std::string value = {};                          // of a field
  absl::Time expires_at = absl::InfiniteFuture();  // of a field
  double score = 0;
};
using Elements = std::vector<PieceElement>;

struct StreamCounters {
  StreamId last_id = {};
  StreamId max_deleted_id = {};
  uint64_t entries_added = 0;
};

struct StreamGroup {
  std::string name;
  StreamId last_id;
  std::optional<int64_t> entries_read = {};
};

// A consumer with many pending entries takes several pieces.
struct Consumer {
  // An entry, when it was last delivered, and how often.
  using Pending = std::tuple<StreamId, absl::Time, uint64_t>;

  std::string group;
  std::string name = {};
  absl::Time seen_at = {};
  std::optional<absl::Time> active_at = {};
  std::vector<Pending> pending = {};
};

// A string is one piece. A stream is its entries, its counters, and then each group with its
// consumers.
using Piece =
    std::variant<std::string, Elements, StreamEntry, StreamCounters, StreamGroup, Consumer>;

// What the store takes, as in Options. A key beyond these is unsupported.
struct SizeLimits {
  int databases = INT32_MAX;
  size_t max_key_bytes = SIZE_MAX;
  size_t max_value_bytes = SIZE_MAX;  // also of an element, or of a stream's entry
};

// The pieces of a key are followed by OnKeyEnd or OnUnsupported. An error ends the reading.
class Visitor {
 public:
  virtual ~Visitor() = default;
  virtual absl::Status OnPiece(const Key&, const Piece&) { return {}; }
  virtual absl::Status OnKeyEnd(const Key&) { return {}; }
  virtual absl::Status OnUnsupported(const RdbUnsupported&) { return {}; }
  virtual absl::Status OnLibrary(const std::string& /*source*/) { return {}; }
  // A fact about the file, such as "redis-ver" or "repl-stream-db".
  virtual void OnAuxiliary(const std::string& /*name*/, const std::string& /*value*/) {}
};

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_PIECE_H_
