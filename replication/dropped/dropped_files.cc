#include "replication/dropped/dropped_files.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "engine/base/durable_file.h"
#include "engine/record/element_effect.h"
#include "engine/record/patch.h"
#include "engine/record/record.h"
#include "replication/protocol/text.h"

namespace vigil::replication {
namespace {

namespace fs = std::filesystem;

// How much of the log is read at a time.
constexpr size_t kLogReadBytes = 1 << 20;
constexpr char kPending[] = ".pending";

// Returns the number in a name like "7.pending", or 0 if the name has another form.
uint64_t NumberOf(const std::string& name) {
  const size_t end = name.rfind(kPending);
  return end < 19 ? ParseNumber(name.substr(0, end)).value_or(0) : 0;
}

// Renames a pending file so that Recover() leaves it alone. Recover() deletes pending files that
// the metadata does not list, because it assumes that their records were never dropped.
void KeepUnlisted(const fs::path& file) {
  const std::string name = file.filename().string();
  std::error_code failed;
  if (NumberOf(name) != 0) fs::rename(file, file.parent_path() / ("unreadable." + name), failed);
}

}  // namespace

void KeepPendingFiles(const std::string& dir) {
  std::error_code none;
  for (const auto& file : fs::directory_iterator(dir, none)) KeepUnlisted(file.path());
}

struct DroppedFiles::Losses {
  // The records that are really lost. This excludes records that have returned to the group's log,
  // and records that an earlier Item already covers.
  DroppedTail lost;
  // The last index of this Item's records that has returned to the group's log.
  uint64_t came_back = 0;
  // The sorted indexes of writes that are not lost, because their senders retried them on the new
  // master. There are few of them (see write_session.h).
  std::vector<uint64_t> done_again;
  uint64_t writes = 0;
  uint64_t bytes = 0;
  bool nothing() const { return writes == 0 && lost.unread == 0; }
};

DroppedFiles::DroppedFiles(engine::Engine& engine, DroppedOptions options, Logger logger)
    : engine_(engine), options_(std::move(options)), logger_(std::move(logger)) {}

std::string DroppedFiles::PathOf(const std::string& name) const {
  return absl::StrCat(options_.dir, "/", name);
}

DroppedSource DroppedFiles::SourceOf(const Item& item) const {
  if (item.bytes != nullptr) return {.path = {}, .bytes = item.bytes};
  return {.path = PathOf(item.name), .bytes = nullptr};
}

std::string DroppedFiles::Names(const Item* added) const {
  std::string names;
  for (const Item& item : items_) absl::StrAppend(&names, item.name, "\n");
  if (added != nullptr) absl::StrAppend(&names, added->name, "\n");
  return names;
}

absl::Status DroppedFiles::SaveNames() {
  return on_disk() ? engine_.WriteMeta(kDroppedMeta, Names(nullptr)) : absl::OkStatus();
}

void DroppedFiles::Warn(const absl::Status& s) const {
  if (s.ok()) return;
  LogMessage(logger_, LogSeverity::kWarning,
             absl::StrCat("dropped writes: ", std::string(s.message())));
}

// --- Recovery at startup

void DroppedFiles::Recover() {
  if (!on_disk()) return;
  const std::string names = engine_.ReadMeta(kDroppedMeta);
  for (const absl::string_view name : absl::StrSplit(names, '\n', absl::SkipEmpty())) {
    Item item{.name = std::string(name)};
    // Never reuse a file number, even if its file cannot be read.
    pending_made_ = std::max(pending_made_, NumberOf(item.name));
    const auto tail = DroppedReader(SourceOf(item)).ReadHead();
    if (!tail.ok()) {
      Warn(tail.status());
      KeepUnlisted(PathOf(item.name));
      continue;
    }
    item.tail = *tail;
    item.settled = NumberOf(item.name) == 0;
    items_.push_back(std::move(item));
  }
  std::error_code ignored;
  for (const auto& file : fs::directory_iterator(options_.dir, ignored)) {
    const std::string name = file.path().filename().string();
    const uint64_t number = NumberOf(name);
    pending_made_ = std::max(pending_made_, number);
    const bool listed = std::ranges::count(items_, name, &Item::name) > 0;
    // Delete a pending file that the metadata does not list. Its records were never dropped from
    // the log.
    if (number != 0 && !listed) fs::remove(file.path(), ignored);
  }
  for (size_t i = 0; i < items_.size(); ++i) {
    if (!items_[i].settled) continue;
    const auto losses = FindLosses(i, {});
    if (losses.ok()) {
      Report(items_[i], *losses);
    } else {
      Warn(losses.status());
    }
  }
}

// --- Switching to the group's data

absl::Status DroppedFiles::Keep(uint64_t after, const History& history) {
  Abandon();
  const uint64_t last = engine_.last_index();
  const uint64_t from = engine_.FirstReadable(after, last + 1);
  Item item{.tail = {.first = after + 1,
                     .last = last,
                     .records = last + 1 - from,
                     .unread = from - after - 1,
                     .durable = engine_.memory_only() ? 0 : engine_.durable_index(),
                     .databases = engine_.database_map(),
                     .history = history}};
  std::optional<DurableFile> file;
  std::string bytes;
  if (on_disk()) {
    item.name = absl::StrCat(++pending_made_, kPending);
    file.emplace(PathOf(item.name));
    kept_ = item;  // Set early, so that Abandon() removes the file after an error.
  }
  const auto failed = [this](const absl::Status& s) {
    Abandon();
    return s;
  };
  const auto write = [&](std::string_view part) {
    if (file) {
      file->Append(part);
    } else {
      bytes.append(part);
    }
  };
  write(EncodeDroppedTail(item.tail));
  for (uint64_t next = from; next <= last;) {
    const auto slice = engine_.ReadLog(next, kLogReadBytes);
    if (!slice.ok()) return failed(slice.status());
    write(slice->records);
    next = slice->last + 1;
  }
  if (file) {
    if (absl::Status s = file->Finish(); !s.ok()) return failed(s);
  } else {
    item.bytes = std::make_shared<const std::string>(std::move(bytes));
  }
  kept_ = std::move(item);
  return absl::OkStatus();
}

engine::MetaMap DroppedFiles::MetaOfSwitch() const {
  if (!kept_.has_value() || !on_disk()) return {};
  return {{kDroppedMeta, Names(&*kept_)}};
}

void DroppedFiles::Switched() {
  retry_.reset();  // The retry's history is outdated, and Settle will be called again.
  if (!kept_.has_value()) return;
  items_.push_back(*std::exchange(kept_, std::nullopt));
}

void DroppedFiles::Abandon() {
  if (!kept_.has_value()) return;
  std::error_code ignored;
  if (on_disk()) fs::remove(PathOf(kept_->name), ignored);
  kept_.reset();
}

// --- Reporting records that are permanently lost

absl::StatusOr<DroppedFiles::Losses> DroppedFiles::FindLosses(size_t nth, const History& history) {
  const Item& item = items_[nth];
  Losses losses{.lost = item.tail};
  DroppedTail& lost = losses.lost;
  losses.came_back = CommonIndex(item.tail.history, item.tail.last, history, UINT64_MAX);
  lost.first = std::max(item.tail.first, losses.came_back + 1);
  const uint64_t from = item.tail.first + item.tail.unread;
  lost.unread = from > lost.first ? from - lost.first : 0;
  lost.records = 0;
  lost.last = lost.first + lost.unread - 1;
  absl::Status read = ForEachLost(nth, losses, [&](const auto& each) {
    if (options_.done_again && options_.done_again(each.record))
      return losses.done_again.push_back(each.record.index);
    ++lost.records;
    lost.last = each.record.index;
    ForEachEffect(each.record, [&](const engine::RecordView& effect) {
      if (!IsWrite(effect)) return;
      ++losses.writes;
      losses.bytes += effect.key.size();
      if (effect.type == engine::RecordType::kElement) {
        const auto change = engine::ElementEffect::Decode(effect.value);
        losses.bytes += change.name.size() + change.value.size();
      } else if (effect.type == engine::RecordType::kPatch) {
        engine::Patch(effect.value).ForEachEdit([&](const auto& edit) {
          losses.bytes += edit.bytes.size();
        });
      } else {
        losses.bytes += effect.value.size();
      }
    });
  });
  if (!read.ok()) return read;
  return losses;
}

// Calls visit(record) for each record of items_[nth] that is really lost. A record that this node
// dropped can return to the group's log, if another member that has it wins a later election. Such
// records are skipped, as are writes that were retried on the new master. A record that returned
// and was dropped again is in two items, and is visited only for the earlier one.
absl::Status DroppedFiles::ForEachLost(
    size_t nth, const Losses& losses, absl::FunctionRef<void(const engine::EncodedRecord&)> visit) {
  DroppedReader reader(SourceOf(items_[nth]));
  if (const auto head = reader.ReadHead(); !head.ok()) return head.status();
  for (;;) {
    const auto next = reader.Next();
    if (!next.ok()) return next.status();
    if (!next->has_value()) return absl::OkStatus();
    const uint64_t index = (*next)->record.index;
    if (index <= losses.came_back || std::ranges::binary_search(losses.done_again, index)) continue;
    const Position at = items_[nth].tail.history.PositionAt(index);
    const bool again =
        std::any_of(items_.begin(), items_.begin() + static_cast<std::ptrdiff_t>(nth),
                    [&](const Item& before) { return before.tail.Holds(at); });
    if (!again) visit(**next);
  }
}

void DroppedFiles::Settle(const History& history) {
  retry_.reset();
  const bool settled = SettleAll(history);
  Tidy();
  if (!settled) retry_ = Retry{history};
}

// Determines and reports the lost records of each item that has not been reported yet. Returns
// false if a failure is worth a retry, which is any failure but a corrupt file.
bool DroppedFiles::SettleAll(const History& history) {
  bool all = true;
  for (size_t i = 0; i < items_.size(); ++i) {
    if (items_[i].settled) continue;
    const absl::Status settled = SettleOne(i, history);
    Warn(settled);
    all = all && (settled.ok() || absl::IsDataLoss(settled));
  }
  return all;
}

// Retries a failed Settle with exponential back-off, because each attempt may copy many records.
void DroppedFiles::RetryIfDue() {
  constexpr int kPauseMax = 1024;  // about a minute of the replicator's ticks
  if (!retry_ || ++retry_->waited < retry_->pause) return;
  if (SettleAll(retry_->history)) return retry_.reset();
  retry_->waited = 0;
  retry_->pause = std::min(2 * retry_->pause, kPauseMax);
}

absl::Status DroppedFiles::SettleOne(size_t nth, const History& history) {
  const absl::StatusOr<Losses> losses = FindLosses(nth, history);
  if (!losses.ok()) return losses.status();
  Item& item = items_[nth];
  if (losses->nothing()) {
    item.settled = true;
    *item.delivered = true;
    return absl::OkStatus();
  }
  std::string bytes = EncodeDroppedTail(losses->lost);
  if (!on_disk()) {
    absl::Status read =
        ForEachLost(nth, *losses, [&](const auto& each) { bytes.append(each.bytes); });
    if (!read.ok()) return read;
    item.bytes = std::make_shared<const std::string>(std::move(bytes));
  } else {
    const Epoch epoch = item.tail.history.EpochAt(losses->lost.last);
    const std::string name = absl::StrCat(ToString(epoch), "-", losses->lost.first, "-",
                                          losses->lost.last, kSettledExtension);
    DurableFile file(PathOf(name));
    file.Append(bytes);
    absl::Status made =
        ForEachLost(nth, *losses, [&](const auto& each) { file.Append(each.bytes); });
    if (made.ok()) made = file.Finish();
    std::error_code ignored;
    if (!made.ok()) {
      fs::remove(PathOf(name), ignored);  // Free the disk space for the log.
      return made;
    }
    const std::string pending = std::exchange(item.name, name);
    // Report the writes even if the file's new name cannot be saved, because the node may never
    // start with this disk again. If it does, it finds the old name and reports them a second time.
    const absl::Status saved = SaveNames();
    Warn(saved);
    if (saved.ok()) fs::remove(PathOf(pending), ignored);
  }
  item.settled = true;
  Report(item, *losses);
  return absl::OkStatus();
}

void DroppedFiles::Report(const Item& item, const Losses& losses) {
  counters_.dropped_writes += losses.writes;
  counters_.dropped_bytes += losses.bytes;
  counters_.dropped_records_unread += losses.lost.unread;
  const DroppedSource source = SourceOf(item);
  counters_.dropped_file = source.path;
  LogMessage(
      logger_, LogSeverity::kWarning,
      absl::StrCat(losses.writes, " writes of this node are not in its group and were dropped",
                   losses.lost.unread > 0 ? absl::StrCat(", and ", losses.lost.unread,
                                                         " more records, no longer in the log")
                                          : "",
                   source.path.empty() ? "" : "; they are in ", source.path));
  const auto mark_delivered = [flag = item.delivered] { *flag = true; };
  if (options_.listener) {
    options_.listener({.source = source, .mark_delivered = mark_delivered});
  } else {
    mark_delivered();
  }
}

void DroppedFiles::Tidy() {
  RetryIfDue();
  const auto done = [](const Item& item) { return item.settled && item.delivered->load(); };
  if (std::ranges::none_of(items_, done)) return;
  std::vector<Item> gone;
  std::ranges::copy_if(items_, std::back_inserter(gone), done);
  std::erase_if(items_, done);
  if (!SaveNames().ok()) return;  // The engine reports the disk error itself.
  std::error_code ignored;
  for (const Item& item : gone) {
    // Delete a finished file that still has its ".pending" name, because none of its records was
    // lost.
    if (on_disk() && NumberOf(item.name) != 0) fs::remove(PathOf(item.name), ignored);
  }
}

}  // namespace vigil::replication
