// DigestScan visits the cells (stored keys) of one shard as they were at one log index, while
// writes continue. If a later record changes a cell that the scan has not reached yet, the cell is
// visited just before the change. This gives the effect of copy-on-write without a copy.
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

// Receives the cells that the scans of all shards visit. index() is the log index of the digest
// request, and so identifies the state of the data that the scans must see. Thread-safe.
class DigestSink {
 public:
  // The value of index() until the digest request is in the log. Every record then counts as
  // earlier than the request.
  static constexpr uint64_t kNotAppended = UINT64_MAX;

  virtual ~DigestSink() = default;
  virtual uint64_t index() const = 0;
  virtual void Add(const Cell& cell) noexcept = 0;
};

class DigestScan {
 public:
  explicit DigestScan(std::shared_ptr<DigestSink> sink) : sink_(std::move(sink)) {}

  bool IsFor(const DigestSink& sink) const { return sink_.get() == &sink; }
  uint64_t& cursor() { return cursor_; }

  // Returns true if the cell existed at the sink's index, and has not changed since.
  bool Sees(const Cell& cell) const {
    return cell.version() <= sink_->index() && cell.version() >= floors_[cell.database()];
  }
  // Must be called before the record with `index` changes or erases `cell`.
  [[gnu::noinline]] void BeforeChange(uint64_t hash, const Cell* cell, uint64_t index) const {
    if (cell != nullptr && index > sink_->index() && Sees(*cell) &&
        hash % HashTable::kCursorEnd >= cursor_)
      sink_->Add(*cell);
  }
  void OnFlush(uint8_t database, uint64_t floor) {
    if (floor <= sink_->index()) floors_[database] = floor;
  }

 private:
  const std::shared_ptr<DigestSink> sink_;
  uint64_t cursor_ = 0;
  // For each database, the index of its last flush at or before the sink's index.
  std::array<uint64_t, 256> floors_ = {};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_DIGEST_SCAN_H_
