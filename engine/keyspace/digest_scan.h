// DigestScan: a walk through one shard that sees its cells as they were at one index of the log,
// while writers go on. A cell that a later record changes before the walk has come to it is seen
// just before that change (copy-on-write, without the copy).
//
// Pure. Thread-safety: thread-compatible, as a part of its shard.
#ifndef VIGIL_ENGINE_KEYSPACE_DIGEST_SCAN_H_
#define VIGIL_ENGINE_KEYSPACE_DIGEST_SCAN_H_

#include <array>
#include <cstdint>
#include <memory>
#include <utility>

#include "engine/keyspace/cell.h"
#include "engine/keyspace/hash_table.h"

namespace vigil::engine {

// Gets the cells of all shards. Thread-safe.
class DigestSink {
 public:
  // Until the record has its index, all records are earlier ones.
  static constexpr uint64_t kNotAppended = UINT64_MAX;

  virtual ~DigestSink() = default;
  virtual uint64_t index() const = 0;
  virtual void Add(const Cell& cell) noexcept = 0;
};

class DigestScan {
 public:
  explicit DigestScan(std::shared_ptr<DigestSink> sink) : sink_(std::move(sink)) {}

  bool IsFor(const DigestSink& sink) const { return sink_.get() == &sink; }
  uint64_t& position() { return position_; }

  // Whether the cell was there at the sink's index, and is unchanged.
  bool Sees(const Cell& cell) const {
    return cell.version() <= sink_->index() && cell.version() >= floors_[cell.database()];
  }
  // The record `index` is about to change or erase `cell`.
  [[gnu::noinline]] void BeforeChange(uint64_t hash, const Cell* cell, uint64_t index) const {
    if (cell != nullptr && index > sink_->index() && Sees(*cell) &&
        hash % HashTable::kPositionEnd >= position_)
      sink_->Add(*cell);
  }
  void OnFlush(uint8_t database, uint64_t floor) {
    if (floor <= sink_->index()) floors_[database] = floor;
  }

 private:
  const std::shared_ptr<DigestSink> sink_;
  uint64_t position_ = 0;
  std::array<uint64_t, 256> floors_ = {};  // as they were at the sink's index
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_DIGEST_SCAN_H_
