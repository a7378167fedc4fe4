// ChangeReader: turns the log into the batches of one subscriber, a step at a time.
//
//   waits for its start ─┬──────────────────────────▶ follows the log
//                        └─ initial ─▶ InitialKeys ─▶   │
//                                          ▲            │ with initial: a gap, or a swap
//                                          └────────────┘
//
// Thread-safety: thread-compatible. Lifetime: its source lives while it is called.
#ifndef VIGIL_INTERNAL_WATCH_CHANGE_READER_H_
#define VIGIL_INTERNAL_WATCH_CHANGE_READER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/base/tuple.h"
#include "engine/concurrency/clock.h"
#include "engine/engine.h"
#include "engine/log/change_filter.h"
#include "engine/record/databases.h"
#include "engine/record/element_effect.h"
#include "replication/protocol/log_facts.h"
#include "vigil/change.h"
#include "vigil/internal/watch/change_cursor.h"
#include "vigil/internal/watch/group_now.h"
#include "vigil/internal/watch/initial_keys.h"

namespace vigil {

// Whether a copy of the watched keys cannot follow this batch.
bool NeedsReload(const ChangeBatch& batch);

class ChangeReader {
 public:
  // A batch has the changes of this much log that pass the filter, or of one
  // record if that is larger.
  static constexpr size_t kGroupBytes = 256 << 10;
  // If this many records have no change for a subscriber, it gets an empty
  // batch, so that its position does not grow old.
  static constexpr uint64_t kSilentRecordsMax = 100'000;

  struct Source {
    const engine::Engine& engine;
    std::function<replication::LogFacts()> facts;
  };
  struct Progress {
    bool moved = true;  // false: there is nothing to do before the log moves
    std::optional<ChangeBatch> batch = {};
  };

  // kInvalidArgument: an option is out of range.
  static absl::Status Check(const WatchOptions& options, int databases);

  // With a `start` it waits until this node has caught up with that.
  // REQUIRES: the options have passed Check().
  ChangeReader(const Source& source, const WatchOptions& options, Now start,
               size_t initial_bytes_max = SIZE_MAX);
  ChangeReader(const ChangeReader&) = delete;

  Progress Step();
  LogPosition position() const { return cursor_.position(); }
  const WatchOptions& options() const { return options_; }

 private:
  void MoveTo(const std::optional<LogPosition>& after);
  Progress Load();
  Progress Follow();
  Progress Read(const replication::LogFacts& facts, uint64_t end);
  Progress Deliver(ChangeBatch batch);

  const Source& source_;
  WatchOptions options_;
  const size_t initial_bytes_max_;
  engine::ChangeFilter filter_;
  ChangeCursor cursor_{{}};
  Now start_;
  bool fell_out_ = false;  // of the log, and has read nothing since
  uint64_t delivered_ = 0;
  // The database numbers at the cursor, if they are known.
  std::optional<engine::DatabaseNumbers> numbers_;
  bool loads_;  // the next batch is an initial one
  std::optional<InitialKeys> keys_;
  uint64_t keys_generation_ = 0;  // of the log to which they belong
};

// A kElement effect as change streams and dropped writes report it.
//
// Fills in `element` and `value` of a Change or a DroppedWrite.
template <typename Report>
void DecodeElement(ValueType type, std::string_view effect, bool with_value, Report& report) {
  engine::ElementEffect from = engine::ElementEffect::Decode(effect);
  ElementChange& to = report.element;
  to = {.kind = from.kind,
        .type = type,
        .name = std::string(from.name),
        .count = from.count,
        .score = from.score};
  if (to.kind == ElementChange::Kind::kFieldExpiry) {
    to.expires_at = ToTime({static_cast<int64_t>(from.position)});
  } else {
    to.position = from.position;
  }
  if (!with_value) return;
  if (to.type == ValueType::kStream) return internal::TupleReader(from.value).Read(to.fields);
  report.value = from.value;
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_CHANGE_READER_H_
