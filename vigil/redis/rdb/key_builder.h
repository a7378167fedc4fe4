// KeyBuilder: writes keys to a store, one Piece (a bounded chunk of a value) at a time, with
// ordinary writes. An existing key of the same name is replaced.
//
// A key's expiry is set last. If the key expired halfway, the remaining chunks would create a new,
// partial key.
#ifndef VIGIL_REDIS_RDB_KEY_BUILDER_H_
#define VIGIL_REDIS_RDB_KEY_BUILDER_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "vigil/redis/rdb/piece.h"
#include "vigil/types/handle.h"

namespace vigil::redis::rdb {

class KeyBuilder final : public Visitor {
 public:
  // A few writes to one key, small enough for one log record.
  using Step = absl::FunctionRef<absl::Status(WriteCommands&)>;
  // Runs a step on a store or in a transaction.
  using Run = std::function<absl::Status(const KeyName&, Step)>;

  KeyBuilder(Run run, const AckOptions& options) : run_(std::move(run)), options_(options) {}

  absl::Status OnPiece(const Key& key, const Piece& piece) override;
  // Returns kAborted if the collection has fewer elements than were written.
  absl::Status OnKeyEnd(const Key& key) override;
  // Deletes the key that is unfinished, if there is one.
  absl::Status Abandon();

 private:
  absl::Status Write(const std::string& value);
  absl::Status Write(absl::Span<const PieceElement> elements);
  absl::Status Write(const StreamEntry& entry);
  absl::Status Write(const StreamCounters& counters);
  absl::Status Write(const StreamGroup& group);
  absl::Status Write(const Consumer& consumer);
  absl::Status Add(WriteCommands& to, absl::Span<const PieceElement> elements) const;
  absl::Status Delete();
  absl::Status CheckSize();

  KeyName name() const { return {key_.name, {key_.database}}; }
  // Returns `options` with this builder's Ack and timeout filled in.
  template <typename Options>
  Options With(Options options) const {
    options.ack = options_.ack;
    options.timeout = options_.timeout;
    return options;
  }

  const Run run_;
  const AckOptions options_;
  Key key_;
  uint64_t pieces_ = 0;        // The number of chunks received for the unfinished key.
  uint64_t non_expiring_ = 0;  // The number of non-expiring elements written to the unfinished key.
};

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_KEY_BUILDER_H_
