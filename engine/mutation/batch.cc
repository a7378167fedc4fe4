#include "engine/mutation/batch.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/record/databases.h"
#include "engine/record/patch.h"

namespace vigil::engine {
namespace {

// The version of a key that the batch has changed, until SetIndex().
constexpr uint64_t kVersionNotKnownYet = UINT64_MAX;

// A batch holds up the readers of its shards while it is decided, and each of its
// mutations may copy a whole value. This much takes about a tenth of a second,
// and allows for four times the largest record.
constexpr size_t kCopiedBytesMax = 256 << 20;

// So many changes are searched one by one.
constexpr size_t kUnindexedMax = 8;

// Like Holds(). A condition on the version of a key that the batch has changed
// never holds, whatever version the caller names.
bool HoldsInBatch(const Mutation& mutation, const KeyState& present) {
  return mutation.version != kVersionNotKnownYet && Holds(mutation, present);
}

absl::Status At(size_t nth, const absl::Status& s) {
  return WithReason(ReasonIn(s),
                    absl::Status(s.code(), absl::StrCat("operation ", nth, ": ",
                                                        s.message())));
}

absl::Status ConditionFailed() {
  return absl::AbortedError("its condition does not hold");
}

}  // namespace

KeyState MutationBatch::Change::StateAt(WallTime now) const {
  if (!ExistsAt(now)) return {};
  if (unpatched) {
    value.reserve(size());
    value = *std::exchange(unpatched, std::nullopt);
    Patch(patch).ApplyTo(value);
  }
  return {.exists = true,
          .value = value,
          .version = kVersionNotKnownYet,
          .expires_at = expires_at,
          .type = type};
}

size_t MutationBatch::Change::size() const {
  return unpatched ? Patch(patch).SizeAfter(unpatched->size()) : value.size();
}

absl::Status MutationBatch::Decide(const Mutation& mutation, Lookup lookup,
                                   WallTime now, const MutationLimits& limits) {
  const size_t nth = results_.size();
  const bool conditional =
      mutation.kind != Mutation::Kind::kRename &&
      (mutation.version || mutation.existence != Mutation::Existence::kAny);
  if (conditional && !HoldsInBatch(mutation, Look(lookup, mutation.database,
                                                  mutation.key, now)))
    return At(nth, ConditionFailed());
  absl::Status decided =
      Add(mutation, lookup, now, limits, results_.emplace_back());
  if (decided.ok()) decided = CheckSize(limits);
  if (!decided.ok()) return At(nth, decided);
  if (mutation.kind == Mutation::Kind::kIncrement && !results_.back().applied)
    return At(nth, ConditionFailed());
  if (copied_bytes_ <= kCopiedBytesMax) return absl::OkStatus();
  return At(nth, TooLargeError(absl::StrCat(
                     "the batch has copied ", copied_bytes_,
                     " bytes of values so far; allowed: ", kCopiedBytesMax,
                     ". Nothing was applied; split the batch")));
}

// A few bytes of mutations can ask for gigabytes, so this cannot wait for the
// size of the record. Twice that, because later ones may shrink values.
absl::Status MutationBatch::CheckSize(const MutationLimits& limits) const {
  const size_t bytes = change_bytes_ + messages_.size() + reports_.size();
  if (bytes <= 2 * limits.batch_bytes_max()) return absl::OkStatus();
  return TooLargeError(
      absl::StrCat("the batch has ", bytes,
                   " bytes so far; allowed: ", limits.batch_bytes_max()));
}

absl::Status MutationBatch::Add(const Mutation& mutation, Lookup lookup,
                                WallTime now, const MutationLimits& limits,
                                MutationResult& result) {
  if (mutation.kind == Mutation::Kind::kRename)
    return Rename(mutation, lookup, now, result);
  if (mutation.kind == Mutation::Kind::kPublish) {
    AppendEffect({.type = RecordType::kPublish,
                  .key = mutation.key,
                  .value = mutation.value},
                 messages_);
    result.applied = true;
    return absl::OkStatus();
  }
  const KeyState present = Look(lookup, mutation.database, mutation.key, now);
  result.previous = PreviousOf(mutation, present);
  if (result.previous) copied_bytes_ += result.previous->value.size();
  Effect effect;
  const absl::Status decided =
      engine::Decide(mutation, present, now, limits, effect, result);
  if (!decided.ok() || !effect.type) return decided;
  const bool stays = mutation.kind == Mutation::Kind::kExpire &&
                     *effect.type != RecordType::kDelete;
  const ValueType type = stays ? present.type : ValueType::kString;

  if (*effect.type == RecordType::kPatch) {
    PutPatch(
        mutation.database, mutation.key,
        {.value = present.value, .expires_at = effect.expires_at, .type = type},
        std::move(effect.built));
  } else {
    // First, because the value may be that of another change, which an orphan moves.
    Change change{.database = mutation.database,
                  .key = std::string(mutation.key),
                  .exists = *effect.type == RecordType::kSet,
                  .value = effect.built.empty() ? std::string(effect.value)
                                                : std::move(effect.built),
                  .expires_at = effect.expires_at,
                  .type = type};
    if (!stays) Orphan(mutation.database, present);
    Put(std::move(change));
  }
  if (type != ValueType::kString)
    Report(*Find(mutation.database, mutation.key),
           ElementChange::Kind::kKeyExpiry);
  return absl::OkStatus();
}

void MutationBatch::Edit(uint8_t database, std::string_view key,
                         const KeyState& present, std::string patch,
                         const MutationLimits& limits) {
  if (present.value.size() > std::max(limits.patch_above_bytes, patch.size()))
    return PutPatch(database, key, present, std::move(patch));
  Change change{.database = database,
                .key = std::string(key),
                .exists = true,
                .value = std::string(present.value),
                .expires_at = present.expires_at};
  Patch(patch).ApplyTo(change.value);
  Put(std::move(change));
}

absl::Status MutationBatch::Rename(const Mutation& mutation, Lookup lookup,
                                   WallTime now, MutationResult& result) {
  const KeyState source = Look(lookup, mutation.database, mutation.key, now);
  const KeyState target = Look(lookup, mutation.database, mutation.value, now);
  if (!source.exists) return absl::NotFoundError("there is no such key");
  if (!HoldsInBatch(mutation, target)) return ConditionFailed();
  result.applied = true;
  if (mutation.key == mutation.value) return absl::OkStatus();
  Change moved{.database = mutation.database,
               .key = std::string(mutation.value),
               .exists = true,
               .value = std::string(source.value),
               .expires_at = source.expires_at,
               .type = source.type};
  Orphan(mutation.database, target);
  if (moved.type != ValueType::kString) {
    Report(moved, ElementChange::Kind::kReplaced, mutation.key);
    if (const Head head = Head::Decode(moved.value); head.due != WallTime{})
      SetTimer(mutation.database, moved.key, head);
  }
  Put({.database = mutation.database, .key = std::string(mutation.key)});
  Put(std::move(moved));
  return absl::OkStatus();
}

// --- Collections

void MutationBatch::Rewrite(Change&& change, const KeyState& present) {
  tree_growth_ += std::ssize(change.value) - std::ssize(present.value);
  Change* const earlier = FindToChange(change.database, change.key);
  if (present.exists && change.exists &&
      (earlier == nullptr || !earlier->patch.empty())) {
    change.patch = earlier == nullptr ? Patch::Encode(present.version, {})
                                      : earlier->patch;
    Patch::AppendDifference(present.value, change.value, change.patch);
    if (change.patch.size() >= change.value.size()) change.patch.clear();
  }
  Put(std::move(change));
}

void MutationBatch::PatchPage(uint8_t database, std::string_view key,
                              std::string_view present, std::string patch) {
  tree_growth_ += static_cast<int64_t>(Patch(patch).SizeAfter(present.size()) -
                                       present.size());
  PutPatch(database, key, {.value = present}, std::move(patch));
}

void MutationBatch::Delete(uint8_t database, std::string_view key,
                           const KeyState& present) {
  Orphan(database, present);
  Put({.database = database, .key = std::string(key)});
}

void MutationBatch::Orphan(uint8_t database, const KeyState& present) {
  if (present.type == ValueType::kString) return;
  const Head head = Head::Decode(present.value);
  if (head.id == 0) return;
  Put({.database = PageDatabaseOf(database),
       .key = PageKey(head.id, 0),
       .exists = true,
       .value = head.Orphan()});
}

void MutationBatch::SetTimer(uint8_t database, std::string_view key,
                             const Head& head) {
  const bool exists = head.due != WallTime{};
  Put({.database = PageDatabaseOf(database),
       .key = PageKey(head.id, 0),
       .exists = exists,
       .value = std::string(exists ? key : ""),
       .expires_at = head.due});
}

void MutationBatch::Report(const Change& head, ElementChange::Kind kind,
                           std::string_view name) {
  AppendElementEffect({.expires_at = head.expires_at,
                       .key = head.key,
                       .database = head.database,
                       .value_type = head.type},
                      {kind, name}, reports_);
}

void MutationBatch::AddReports(std::string effects) {
  reports_.empty() ? reports_ = std::move(effects) : reports_ += effects;
}

// --- The changes

const MutationBatch::Change* MutationBatch::Find(uint8_t database,
                                                 std::string_view key) const {
  if (places_.empty()) {
    for (const Change& change : changes_) {
      if (change.database == database && change.key == key) return &change;
    }
    return nullptr;
  }
  const auto it = places_.find(Key(database, key));
  return it == places_.end() ? nullptr : &changes_[it->second];
}

KeyState MutationBatch::Look(Lookup lookup, uint8_t database,
                             std::string_view key, WallTime now) const {
  const Change* const change = Find(database, key);
  return change == nullptr ? lookup(database, key) : change->StateAt(now);
}

MutationBatch::Change* MutationBatch::FindToChange(uint8_t database,
                                                   std::string_view key) {
  return const_cast<Change*>(Find(database, key));
}

void MutationBatch::Count(const Change& change, bool comes) {
  const size_t one = comes ? 1 : size_t(-1);
  const bool patched = !change.patch.empty();
  change_bytes_ += one * (change.key.size() +
                          (patched ? change.patch : change.value).size());
  if (patched) patched_bytes_ += one * change.size();
}

void MutationBatch::Put(Change&& change) {
  Count(change, true);
  copied_bytes_ += change.size();
  if (Change* const earlier = FindToChange(change.database, change.key)) {
    Count(*earlier, false);
    // Not assigned: a string keeps its large buffer if it is given a short text.
    std::string().swap(earlier->value);
    *earlier = std::move(change);
    return;
  }
  changes_.push_back(std::move(change));
  IndexChanges();
}

void MutationBatch::PutPatch(uint8_t database, std::string_view key,
                             const KeyState& present, std::string encoded) {
  const Patch patch(encoded);
  Change* const earlier = FindToChange(database, key);
  if (earlier != nullptr) {  // `present` is its value
    Count(*earlier, false);
    const size_t size = earlier->value.size();
    patch.ApplyTo(earlier->value);
    copied_bytes_ += earlier->value.size() - size + patch.edits().size();
    earlier->expires_at = present.expires_at;
    if (!earlier->patch.empty()) earlier->patch += patch.edits();
    if (earlier->patch.size() >= earlier->value.size())
      std::string().swap(earlier->patch);
    return Count(*earlier, true);
  }
  Change change{.database = database,
                .key = std::string(key),
                .exists = true,
                .expires_at = present.expires_at,
                .type = present.type};
  if (patch.base() == kVersionNotKnownYet) {
    // The batch below this one has made that value: no node has stored it.
    change.value = present.value;
    patch.ApplyTo(change.value);
  } else {
    change.patch = std::move(encoded);
    change.unpatched = present.value;
  }
  Put(std::move(change));
}

int64_t MutationBatch::tree_growth() const {
  const size_t overhead =
      MemoryNeed::Of({}, kCollectionIdBytes + kVarintBytesMax);
  return tree_growth_ + static_cast<int64_t>(changes_.size() * overhead);
}

bool MutationBatch::adds() const {
  return !messages_.empty() || tree_growth_ > 0 ||
         std::ranges::any_of(changes_, [](const Change& change) {
           return change.exists && change.type == ValueType::kString &&
                  !IsHidden(change.database);
         });
}

size_t MutationBatch::value_bytes() const {
  size_t bytes = 0;
  for (const Change& change : changes_) bytes += change.value.size();
  return bytes;
}

void MutationBatch::IndexChanges() {
  if (changes_.size() <= kUnindexedMax) return;
  for (size_t i = places_.size(); i < changes_.size(); ++i)
    places_.emplace(Key(changes_[i].database, changes_[i].key), i);
}

void MutationBatch::TakeEffectsOf(MutationBatch& later) {
  for (Change& change : later.changes_) Put(std::move(change));
  messages_ += later.messages_;
  reports_ += later.reports_;
  later.Become(std::move(later.results_));
}

void MutationBatch::DropChangesOf(uint8_t database) {
  const auto dropped = [&](const Change& change) {
    if (change.database != database &&
        change.database != PageDatabaseOf(database))
      return false;
    Count(change, false);
    return true;
  };
  changes_.erase(std::remove_if(changes_.begin(), changes_.end(), dropped),
                 changes_.end());
  places_.clear();
  IndexChanges();
  const std::string reports = std::exchange(reports_, {});
  engine::ForEachEffect({.type = RecordType::kBatch, .value = reports},
                        [&](const RecordView& report) {
                          if (report.database != database)
                            AppendEffect(report, reports_);
                        });
}

MemoryNeed MutationBatch::Need(Lookup lookup) const {
  MemoryNeed need;
  for (const Change& change : changes_) {
    // Deleting a collection must not need memory first.
    if (IsHidden(change.database) && IdOfPageZero(change.key) != 0) continue;
    const KeyState before = lookup(change.database, change.key);
    if (before.exists) need.before += MemoryNeed::Of(change.key, before.value);
    if (change.exists) need.after += MemoryNeed::Of(change.key, change.size());
  }
  return need;
}

void MutationBatch::SetIndex(uint64_t index) {
  for (MutationResult& result : results_) {
    result.index = index;
    if (result.previous && result.previous->version == kVersionNotKnownYet)
      result.previous->version = index;
  }
}

void MutationBatch::ForEachEffect(
    absl::FunctionRef<void(const RecordView&)> visit) const {
  engine::ForEachEffect({.type = RecordType::kBatch, .value = reports_}, visit);
  for (const Change& change : changes_) {
    const bool patched = !change.patch.empty();
    visit({.type = patched         ? RecordType::kPatch
                   : change.exists ? RecordType::kSet
                                   : RecordType::kDelete,
           .expires_at = change.expires_at,
           .key = change.key,
           .value = patched ? change.patch : change.value,
           .database = change.database,
           .value_type = change.type});
  }
  engine::ForEachEffect({.type = RecordType::kBatch, .value = messages_},
                        visit);
}

std::string MutationBatch::Encode() const {
  const size_t bytes_max = changes_.size() * EncodedSizeMax(0, 0) +
                           change_bytes_ + reports_.size() + messages_.size();
  std::string bytes;
  // Somewhat more, so that a large batch is not copied again when the writer
  // adds a dedup entry.
  bytes.reserve(bytes_max + bytes_max / 16);
  ForEachEffect([&](const RecordView& effect) { AppendEffect(effect, bytes); });
  return bytes;
}

}  // namespace vigil::engine
