// Rewind: the state with which a replica undoes the tail of its log that its group does not have.
// Such a tail is an old master's last writes, which reached no other node.
//
//     own log      1 ......... common | tail: its keys are fetched, then it is dropped
//     present entries of those keys           ─┐
//     group's log              common | 1 2 3 ─┴─▶ exact, once the log reaches the index
//                                                  at which the entries were looked up
//
// Only keys that the tail touched can differ from the group's: every other key is as it was at
// `common`, the last record that both logs share. Entries carry versions, so applying the group's
// log after `common` makes them exact, as after a snapshot.
//
// Only the last effect on each key is kept. So the commit has little to do, and a key that changes
// all the time costs no more than another. A patch is merged into the value or the patch before it.
// These effects take at most `bytes_max`. Only the newest part of the log itself is kept here.
//
// Pure. Thread-compatible.
#ifndef VIGIL_ENGINE_SNAPSHOT_REWIND_H_
#define VIGIL_ENGINE_SNAPSHOT_REWIND_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/log/log_ring.h"
#include "engine/record/record.h"

namespace vigil::engine {

class Rewind {
 public:
  // `ring` holds the newest records of this node's log, up to `common`. The group's records are
  // appended to the ring, and the oldest records are trimmed to keep it within `log_memory_bytes`.
  Rewind(LogRing ring, size_t log_memory_bytes, size_t bytes_max)
      : common_(ring.last_index()),
        log_memory_bytes_(log_memory_bytes),
        bytes_max_(bytes_max),
        ring_(std::move(ring)) {}

  // Adds the next records of the tail.
  //   kUnimplemented      a record empties or swaps databases, so it touches too many keys to fetch
  //   kResourceExhausted  `bytes_max` is exceeded
  //   kDataLoss           `records` is malformed
  absl::Status AddTail(std::string_view records);

  // Returns the keys that the tail touched, each as an encoded kDelete, in one or more chunks of
  // about `bytes_max`. REQUIRES: AddLog() has not been called.
  std::vector<std::string> Keys(size_t bytes_max) const;

  // Adds the master's present entries for the tail's keys, and returns their number. A key that
  // gets no entry is treated as deleted. Returns kDataLoss if `records` holds anything else, or if
  // it arrives after AddLog(), whose patches need the entries.
  absl::StatusOr<size_t> AddEntries(std::string_view records);
  // Adds the group's next records. Returns kDataLoss if they are malformed, and kOutOfRange if they
  // would leave a gap. Returns kResourceExhausted if `bytes_max` is exceeded; the rewind must then
  // be abandoned.
  absl::Status AddLog(std::string_view records);

  size_t key_count() const { return tail_keys_; }  // The number of keys that the tail touched.
  uint64_t last_index() const { return ring_.last_index(); }
  size_t bytes() const { return bytes_ + std::min(log_bytes_, ring_.bytes()); }

  // Calls visit(effect, of_tail) once for each key that the tail or the group's log has touched.
  // `of_tail` is true if the tail touched the key. `effect` is the key's entry as a kSet, or a
  // kDelete if the key does not exist. If `of_tail` is false, it may also be a kPatch (a partial
  // update) of the key's entry at `common`.
  //
  // The engine's internal entries are visited first, because they include the records of FLUSHDB.
  // Applying a FLUSHDB after newer keys would need a scan to count the keys that survive it.
  void ForEach(absl::FunctionRef<void(const RecordView&, bool)> visit) const;
  // Moves out the log.
  LogRing TakeRing() { return std::move(ring_); }

 private:
  using Key = std::pair<uint8_t, std::string>;
  struct Effect {
    uint64_t index = 0;
    WallTime expires_at;
    std::string value;
    RecordType type = RecordType::kDelete;
    Cause cause = Cause::kCommand;
    ValueType value_type = ValueType::kString;
    bool of_tail = false;
  };

  static size_t CostOf(size_t key_bytes, size_t value_bytes);
  // Accounts for an effect that changes from `before` to `after` bytes. Fails above bytes_max_.
  absl::Status Resize(size_t before, size_t after);
  absl::Status AddTailKey(const RecordView& effect);
  absl::Status Put(const RecordView& effect);
  absl::Status Fold(const RecordView& patch, Effect& into);

  const uint64_t common_;
  const size_t log_memory_bytes_;
  const size_t bytes_max_;
  size_t bytes_ = 0;  // The memory that effects_ uses.
  size_t tail_keys_ = 0;
  // Sorted, so that Keys() depends on nothing but the tail.
  std::map<Key, Effect> effects_;
  size_t log_bytes_ = 0;  // The total size of the records passed to AddLog().
  LogRing ring_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_REWIND_H_
