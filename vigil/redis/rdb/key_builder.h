// KeyBuilder: makes keys of pieces, by ordinary writes. Each key replaces the one of its name.
//
// A key gets its expiry last. If it expired half-way, its later pieces would make a
// new key.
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
  // A few writes to one key, which fit into a record.
  using Step = absl::FunctionRef<absl::Status(WriteCommands&)>;
  // Runs a step on a store or in a transaction.
  using Run = std::function<absl::Status(const KeyName&, Step)>;

  KeyBuilder(Run run, const AckOptions& options) : run_(std::move(run)), options_(options) {}

  absl::Status OnPiece(const Key& key, const Piece& piece) override;
  // kAborted: the collection does not have the elements that were written.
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
  // `options` with the Ack and the time-out of all writes.
  template <typename Options>
  Options With(Options options) const {
    options.ack = options_.ack;
    options.timeout = options_.timeout;
    return options;
  }

  const Run run_;
  const AckOptions options_;
  Key key_;
  uint64_t pieces_ = 0;   // of the key that is unfinished
  uint64_t lasting_ = 0;  // its elements that do not expire
};

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_KEY_BUILDER_H_
