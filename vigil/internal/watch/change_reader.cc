#include "vigil/internal/watch/change_reader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil {
namespace {

engine::ChangeFilter FilterOf(const WatchOptions& options) {
  engine::ChangeFilter filter{.key_prefix = options.prefix, .kinds = options.kinds};
  if (options.database) {
    filter.database = static_cast<uint8_t>(*options.database);
  }
  return filter;
}

Change ToChange(const engine::ChangeView& view, bool with_value) {
  Change change{.index = view.index,
                .kind = view.kind,
                .database = view.database,
                .key = std::string(view.key),
                .expires_at = ToTime(view.expires_at),
                .offset = view.offset};
  if (change.kind == ChangeKind::kElement) {
    DecodeElement(view.type, view.value, with_value, change);
  } else if (with_value || change.kind == ChangeKind::kPublished) {
    change.value = view.value;
  }
  return change;
}

// Returns the mapping from the database numbers in log records to the numbers that the application
// uses, as of the record `index`. Each swap of databases (SWAPDB) changes the mapping, and the
// engine keeps only the current one. Returns nullopt for an index before the last swap, except for
// index 0, where nothing was swapped yet.
std::optional<engine::DatabaseNumbers> NumbersAt(const engine::Engine& engine, uint64_t index) {
  if (index == 0) return engine::DatabaseNumbers();
  if (index > engine.last_index()) return std::nullopt;
  // Read the map before last_swap_index(), so that a swap between the two reads is noticed.
  const std::string map = engine.database_map();
  if (engine.last_swap_index() > index) return std::nullopt;
  return engine::DatabaseNumbers(map);
}

}  // namespace

bool NeedsReload(const ChangeBatch& batch) {
  return batch.gap || std::ranges::count(batch.changes, ChangeKind::kSwapped, &Change::kind) != 0;
}

absl::Status ChangeReader::Check(const WatchOptions& options, int databases) {
  if (options.kinds == 0 || (options.kinds & ~(kAllChanges | ChangeKind::kPublished)) != 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("WatchOptions::kinds is ", options.kinds.bits,
                     "; it must be one or more ChangeKinds joined by |"));
  }
  if (options.database.has_value() && !engine::IsDatabase(*options.database, databases)) {
    return absl::InvalidArgumentError(absl::StrCat("WatchOptions::database is ", *options.database,
                                                   "; allowed: 0 to ", databases - 1));
  }
  if (options.after && options.from_local_data) {
    return absl::InvalidArgumentError(
        "WatchOptions::after and from_local_data are both set; allowed: one");
  }
  if (options.initial && (options.after || options.kinds != kAllChanges)) {
    return absl::InvalidArgumentError(
        "WatchOptions::initial is set; then `after` and `kinds` must not be");
  }
  return absl::OkStatus();
}

ChangeReader::ChangeReader(const Source& source, const WatchOptions& options, Now start,
                           size_t initial_bytes_max)
    : source_(source),
      options_(options),
      initial_bytes_max_(initial_bytes_max),
      start_(std::move(start)),
      loads_(options.initial) {
  if (loads_) options_.database = options.database.value_or(0);
  filter_ = FilterOf(options_);
  MoveTo(options.after);
}

// Moves the cursor to `after`. If `after` is nullopt, moves to the end of the log, including
// uncommitted records. That is the state that a read would see.
void ChangeReader::MoveTo(const std::optional<LogPosition>& after) {
  // Read the last index before the history, so that the history contains the epoch of that index.
  const uint64_t last = source_.engine.last_index();
  const replication::LogFacts facts = source_.facts();
  const Position to = after ? ToPosition(*after) : facts.history.PositionAt(last);
  cursor_ = ChangeCursor(to);
  delivered_ = to.index;
  numbers_.reset();
  // Use this node's mapping of database numbers only if the position is on this node's log.
  // Otherwise leave the mapping unknown.
  if (!facts.replacing && facts.history.PositionAt(to.index) == to)
    numbers_ = NumbersAt(source_.engine, to.index);
}

ChangeReader::Progress ChangeReader::Step() {
  Progress progress = Follow();
  if (options_.initial && progress.batch && NeedsReload(*progress.batch)) {
    loads_ = true;
    keys_.reset();
    return {};
  }
  if (!loads_ || start_) return progress;
  if (keys_ && progress.batch) {
    for (Change& change : progress.batch->changes) keys_->Apply(std::move(change));
  }
  Progress loaded = Load();
  loaded.moved |= progress.moved;
  return loaded;
}

// Scans one page of the initial keys. Step() alternates between a page and a part of the log, so
// the log need not retain its records for the whole scan.
ChangeReader::Progress ChangeReader::Load() {
  const replication::LogFacts facts = source_.facts();
  if (facts.replacing || source_.engine.absent() != 0) {
    keys_.reset();
    return {.moved = false};
  }
  // Restart the scan if the log was replaced or rewound, because the scan may have seen undone
  // writes.
  if (!keys_ || keys_generation_ != facts.generation) {
    MoveTo(std::nullopt);
    keys_.emplace(source_.engine, options_, initial_bytes_max_);
    keys_generation_ = facts.generation;
  }
  if (keys_->too_large()) {
    return Deliver({.status = absl::ResourceExhaustedError(
                        absl::StrCat("the initial keys have more than ", initial_bytes_max_,
                                     " bytes; watch a longer prefix, or without values"))});
  }
  if (keys_->ScanPage()) return {};
  const uint64_t at = position().index;
  if (!keys_->IsCompleteAt(at) || (at > facts.commit && !options_.uncommitted))
    return {.moved = false};
  ChangeBatch batch{.changes = std::move(*keys_).Take(), .initial = true};
  keys_.reset();
  loads_ = false;
  return Deliver(std::move(batch));
}

ChangeReader::Progress ChangeReader::Follow() {
  // Get the index at which the subscription starts, and wait if it is not known yet. Do so before
  // reading the history of epochs, so that the history covers that index.
  uint64_t start = 0;
  if (start_) {
    const std::optional<Position> known = start_();
    if (!known) return {.moved = false};
    start = known->index;
  }
  const replication::LogFacts facts = source_.facts();
  if (facts.replacing) return {.moved = false};
  const uint64_t last = source_.engine.last_index();
  if (start > last) return {.moved = false};
  if (const auto gap = cursor_.Settle(facts, last)) {
    return Deliver({.gap = gap});
  }
  start_ = nullptr;
  // If this node lagged behind its master when the subscription began, the records up to `start`
  // are older than the subscription and are not delivered. Report them as a gap (a range of missed
  // changes), because the subscriber may have read this node's data before they were applied.
  if (start >= cursor_.next()) {
    return Deliver({.gap = cursor_.SkipTo(start + 1, facts.history)});
  }
  const uint64_t end = options_.uncommitted ? last : std::min(facts.commit, last);
  if (cursor_.next() > end) return {.moved = false};
  if (!numbers_) numbers_ = NumbersAt(source_.engine, cursor_.next() - 1);
  // Use the default mapping of database numbers for a watch of published messages only. Those
  // messages belong to no database.
  if (!numbers_ && options_.kinds == static_cast<uint32_t>(ChangeKind::kPublished))
    numbers_.emplace();
  if (numbers_) return Read(facts, end);
  // Report the changes up to the last swap as a gap, because their database numbers are unknown.
  const uint64_t swap = source_.engine.last_swap_index();
  if (swap < cursor_.next() || swap > end) return {.moved = false};
  return Deliver({.gap = cursor_.SkipTo(swap + 1, facts.history)});
}

ChangeReader::Progress ChangeReader::Read(const replication::LogFacts& facts, uint64_t end) {
  const absl::StatusOr<engine::LogSlice> slice =
      source_.engine.ReadLog(cursor_.next(), kBatchLogBytes);
  const replication::LogFacts after = source_.facts();
  if (after.generation != facts.generation || after.replacing) return {};

  if (!slice.ok()) {
    // The records are no longer in memory, and the disk has dropped them or cannot be read.
    // Continue with the records that remain.
    const uint64_t in_memory = source_.engine.status().log_first_index;
    if (in_memory > cursor_.next()) {
      // Skip ahead and report the skipped records as a gap. The first time that the subscriber
      // falls behind, skip to the oldest readable record. But that record is the next to be
      // trimmed, so a slow subscriber could get one gap after another. If the subscriber falls
      // behind twice in a row, therefore skip to the end of the log.
      const uint64_t first = std::exchange(fell_behind_, true)
                                 ? std::max(in_memory, end + 1)
                                 : source_.engine.FirstReadable(cursor_.next(), in_memory);
      return Deliver({.gap = cursor_.SkipTo(first, facts.history)});
    }
    return {};
  }
  if (slice->first == 0) return {.moved = false};
  fell_behind_ = false;
  const auto views = engine::FilterChanges(*slice, end, filter_, *numbers_);
  if (!views.ok()) {
    return Deliver({.gap = cursor_.SkipTo(slice->last + 1, facts.history)});
  }
  cursor_.Advance(std::min(slice->last, end), facts.history);
  const bool silent = views->empty() && cursor_.next() - 1 < delivered_ + kSilentRecordsMax;
  if (silent) return {};
  ChangeBatch batch;
  batch.changes.reserve(views->size());
  for (const engine::ChangeView& view : *views) {
    batch.changes.push_back(ToChange(view, options_.values));
  }
  return Deliver(std::move(batch));
}

ChangeReader::Progress ChangeReader::Deliver(ChangeBatch batch) {
  batch.position = cursor_.position();
  delivered_ = batch.position.index;
  if (batch.gap) numbers_ = NumbersAt(source_.engine, delivered_);
  return {.batch = std::move(batch)};
}

}  // namespace vigil
