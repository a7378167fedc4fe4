// ChangeReader: turns the log into the batches of one subscriber, a step at a time.
//
//   waits for its start ─▶ loads the keys (InitialKeys; only with `initial`) ─▶ follows the log
//
// With WatchOptions::initial, the first batch holds the current keys. The keys are loaded again
// after a gap in the changes or a swap of databases.
//
// Thread-safety: thread-compatible.
// Lifetime: `source` must be alive whenever a method is called.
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

// Returns true if `batch` has a gap or a swap of databases, so that a copy of the watched keys must
// be loaded again.
bool NeedsReload(const ChangeBatch& batch);

class ChangeReader {
 public:
  // Each batch is made from this many bytes of the log, or from one record if that record is
  // larger. The batch holds the changes that pass the filter.
  static constexpr size_t kBatchLogBytes = 256 << 10;
  // After this many records without a matching change, a subscriber gets an empty batch. That keeps
  // the subscriber's position up to date.
  static constexpr uint64_t kSilentRecordsMax = 100'000;

  struct Source {
    const engine::Engine& engine;
    std::function<replication::LogFacts()> facts;
  };
  struct Progress {
    bool moved = true;  // False if there is nothing to do until the log advances.
    std::optional<ChangeBatch> batch = {};
  };

  // Returns kInvalidArgument if an option is out of range.
  static absl::Status Check(const WatchOptions& options, int databases);

  // `start` is an optional function that returns the position at which the subscription begins
  // (group_now.h). If it is set, the reader waits until this node's log has reached that position.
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
  // True if the reader has fallen behind the oldest available record, and has read nothing since.
  bool fell_behind_ = false;
  uint64_t delivered_ = 0;
  // Maps the database numbers in log records to the numbers that the application uses, as of the
  // cursor. The two differ after a swap of databases (SWAPDB). Nullopt if the mapping is unknown.
  std::optional<engine::DatabaseNumbers> numbers_;
  bool loads_;  // True if the next batch must hold the initial keys.
  std::optional<InitialKeys> keys_;
  uint64_t keys_generation_ = 0;  // LogFacts::generation at the time when keys_ was created.
};

// Decodes `effect`, the change to a collection in a kElement record, into the fields `element` and
// `value` of `report`. `Report` is Change or DroppedWrite.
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
    to.expires_at = ToTime({static_cast<int64_t>(from.rank)});
  } else {
    to.rank = from.rank;
  }
  if (!with_value) return;
  if (to.type == ValueType::kStream) return internal::TupleReader(from.value).Read(to.fields);
  report.value = from.value;
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_CHANGE_READER_H_
