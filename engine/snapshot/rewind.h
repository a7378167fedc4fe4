// Rewind: what a replica needs to replace the tail of its log that its group
// does not have: an old master's last writes, which reached no other node.
//
//     own log      1 ......... common | tail: its keys are asked for, then it goes
//     present entries of those keys           ─┐
//     group's log              common | 1 2 3 ─┴─▶ exact, when the log is there up to
//                                                  where the entries were looked up
//
// Only keys that the tail touched can differ from the group's: every other key
// is as it was at `common`, the last record that both logs share. Entries
// carry versions, so applying the group's log after `common` makes them exact,
// as after a snapshot.
//
// Of each key only the last effect is kept, so that the switch has little to do,
// and a key that changes all the time costs no more than another. A patch is
// folded into the value or the patch before it. These effects
// take at most `bytes_max`. The log itself is not kept here, except for its
// newest part.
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
  // `ring`: the newest records of the own log up to `common`. Those of the
  // group's log are added to it, and the oldest leave it, as in any log in
  // memory of `log_memory_bytes`.
  Rewind(LogRing ring, size_t log_memory_bytes, size_t bytes_max)
      : common_(ring.last_index()),
        log_memory_bytes_(log_memory_bytes),
        bytes_max_(bytes_max),
        ring_(std::move(ring)) {}

  // Takes the next records of the tail.
  //   kUnimplemented      one of them empties or swaps databases, so that it
  //                       touches more keys than can be asked for
  //   kResourceExhausted  `bytes_max` is exceeded
  //   kDataLoss           not records
  absl::Status AddTail(std::string_view records);

  // The keys that the tail touched, each as an encoded kDelete, in pieces of
  // about `bytes_max`; at least one piece. REQUIRES: no log was added yet.
  std::vector<std::string> Keys(size_t bytes_max) const;

  // Takes the present entries of those keys, and returns their number.
  // Keys whose entry never comes do not exist. kDataLoss: something other
  // than such entries, or they come after the log, whose patches need them.
  absl::StatusOr<size_t> AddEntries(std::string_view records);
  // Takes the group's next records. kDataLoss: not records. kOutOfRange: a gap.
  // kResourceExhausted: `bytes_max` is exceeded; this rewind is of no use then.
  absl::Status AddLog(std::string_view records);

  size_t key_count() const { return tail_keys_; }  // that the tail touched
  uint64_t last_index() const { return ring_.last_index(); }
  size_t bytes() const { return bytes_ + std::min(log_bytes_, ring_.bytes()); }

  // Calls visit(effect, of_tail) once for each key that the tail or the group's
  // log has touched. `effect` is its entry as a kSet, or a kDelete if there is no
  // such key; or, unless `of_tail`, a kPatch of its entry at `common`. Those of the engine's own database come first: a flush, which is
  // one of them, would otherwise look at every key that came before it.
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
  // What takes `before` bytes now will take `after`.
  absl::Status Resize(size_t before, size_t after);
  absl::Status AddTailKey(const RecordView& effect);
  absl::Status Put(const RecordView& effect);
  absl::Status Fold(const RecordView& patch, Effect& into);

  const uint64_t common_;
  const size_t log_memory_bytes_;
  const size_t bytes_max_;
  size_t bytes_ = 0;  // of effects_
  size_t tail_keys_ = 0;
  // Sorted, so that Keys() depends on nothing but the tail.
  std::map<Key, Effect> effects_;
  size_t log_bytes_ = 0;  // of all records of the group's log
  LogRing ring_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_REWIND_H_
