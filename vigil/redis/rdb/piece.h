// Piece: a bounded chunk of a key's value, independent of its RDB encoding. A reader passes these
// chunks to a Visitor, so that neither needs a whole collection in memory.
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

// The number of bytes between two calls of an OnRdbProgress callback.
inline constexpr uint64_t kProgressBytes = 1 << 20;

struct Key {
  std::string name = {};
  int database = 0;
  absl::Time expires_at = absl::InfiniteFuture();
  ValueType type = ValueType::kString;
};

// Returns `status` with the key's name added to the message.
inline absl::Status WithKeyName(const Key& key, const absl::Status& status) {
  if (status.ok()) return status;
  const RdbUnsupported text{key.database, key.name, std::string(status.message())};
  return engine::WithReason(engine::ReasonIn(status), {status.code(), text.ToString()});
}

// One element of a list, a set, a sorted set or a hash.
struct PieceElement {
  std::string name = {};
  std::string value = {};                          // Only for a hash field.
  absl::Time expires_at = absl::InfiniteFuture();  // Only for a hash field.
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

// A consumer of a stream group. One with many pending entries is split over several chunks.
struct Consumer {
  // An entry's ID, last delivery time and delivery count.
  using Pending = std::tuple<StreamId, absl::Time, uint64_t>;

  std::string group;
  std::string name = {};
  absl::Time seen_at = {};
  std::optional<absl::Time> active_at = {};
  std::vector<Pending> pending = {};
};

// A string is a single chunk. A stream is delivered as its entries, then its counters, and then
// each group followed by its consumers.
using Piece =
    std::variant<std::string, Elements, StreamEntry, StreamCounters, StreamGroup, Consumer>;

// The store's limits, as in Options. A key that exceeds them is reported as unsupported.
struct SizeLimits {
  int databases = INT32_MAX;
  size_t max_key_bytes = SIZE_MAX;
  size_t max_value_bytes = SIZE_MAX;  // Also limits each element and each stream entry.
};

// Receives the contents of RDB data. The chunks of a key are followed by OnKeyEnd() or
// OnUnsupported(). Returning an error stops the reader.
class Visitor {
 public:
  virtual ~Visitor() = default;
  virtual absl::Status OnPiece(const Key&, const Piece&) { return {}; }
  virtual absl::Status OnKeyEnd(const Key&) { return {}; }
  virtual absl::Status OnUnsupported(const RdbUnsupported&) { return {}; }
  virtual absl::Status OnLibrary(const std::string& /*source*/) { return {}; }
  // Receives a metadata field of the file, such as "redis-ver" or "repl-stream-db".
  virtual void OnAuxiliary(const std::string& /*name*/, const std::string& /*value*/) {}
};

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_PIECE_H_
