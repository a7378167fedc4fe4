#include "engine/mutation/batch.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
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

KeyState Batch::Change::StateAt(WallTime now) const {
  if (!ExistsAt(now)) return {};
  if (unpatched) {
    value.reserve(size());
    value = *std::exchange(unpatched, std::nullopt);
    Patch(patch).ApplyTo(value);
  }
  return {.exists = true,
          .value = value,
          .version = kVersionNotKnownYet,
          .expires_at = expires_at};
}

size_t Batch::Change::size() const {
  return unpatched ? Patch(patch).SizeAfter(unpatched->size()) : value.size();
}

absl::Status Batch::Decide(absl::Span<const Mutation> mutations, Lookup lookup,
                           WallTime now, const MutationLimits& limits) {
  for (size_t i = 0; i < mutations.size(); ++i) {
    const Mutation& next = mutations[i];
    const bool conditional =
        next.kind != Mutation::Kind::kRename &&
        (next.version || next.existence != Mutation::Existence::kAny);
    if (conditional &&
        !HoldsInBatch(next, Look(lookup, next.database, next.key, now)))
      return At(i, ConditionFailed());
    absl::Status decided = DecideOne(next, lookup, now, limits);
    if (decided.ok()) decided = CheckSize(limits);
    if (!decided.ok()) return At(i, decided);
    if (copied_bytes_ > kCopiedBytesMax) {
      return At(i, TooLargeError(absl::StrCat(
                       "the batch has copied ", copied_bytes_,
                       " bytes of values so far; allowed: ", kCopiedBytesMax,
                       ". Nothing was applied; split the batch")));
    }
  }
  return absl::OkStatus();
}

// A few bytes of mutations can ask for gigabytes, so this cannot wait for the
// size of the record. Twice that, because later ones may shrink values.
absl::Status Batch::CheckSize(const MutationLimits& limits) const {
  const size_t bytes = change_bytes_ + messages_.size();
  if (bytes <= 2 * limits.batch_bytes_max()) return absl::OkStatus();
  return TooLargeError(
      absl::StrCat("the batch has ", bytes,
                   " bytes so far; allowed: ", limits.batch_bytes_max()));
}

absl::Status Batch::DecideOne(const Mutation& mutation, Lookup lookup,
                              WallTime now, const MutationLimits& limits) {
  return Add(mutation, lookup, now, limits, results_.emplace_back());
}

absl::Status Batch::Add(const Mutation& mutation, Lookup lookup, WallTime now,
                        const MutationLimits& limits, MutationResult& result) {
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
  if (*effect.type == RecordType::kPatch) {
    PutPatch(mutation, present, effect);
    return absl::OkStatus();
  }
  Put({.database = mutation.database,
       .key = std::string(mutation.key),
       .exists = *effect.type == RecordType::kSet,
       .value = effect.built.empty() ? std::string(effect.value)
                                     : std::move(effect.built),
       .expires_at = effect.expires_at});
  return absl::OkStatus();
}

absl::Status Batch::Rename(const Mutation& mutation, Lookup lookup,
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
               .expires_at = source.expires_at};
  Put({.database = mutation.database, .key = std::string(mutation.key)});
  Put(std::move(moved));
  return absl::OkStatus();
}

const Batch::Change* Batch::Find(uint8_t database, std::string_view key) const {
  if (places_.empty()) {
    for (const Change& change : changes_) {
      if (change.database == database && change.key == key) return &change;
    }
    return nullptr;
  }
  const auto it = places_.find(Key(database, key));
  return it == places_.end() ? nullptr : &changes_[it->second];
}

KeyState Batch::Look(Lookup lookup, uint8_t database, std::string_view key,
                     WallTime now) const {
  const Change* const change = Find(database, key);
  return change == nullptr ? lookup(database, key) : change->StateAt(now);
}

Batch::Change* Batch::FindToChange(uint8_t database, std::string_view key) {
  return const_cast<Change*>(Find(database, key));
}

void Batch::Count(const Change& change, bool comes) {
  const size_t one = comes ? 1 : size_t(-1);
  const bool patched = !change.patch.empty();
  change_bytes_ += one * (change.key.size() +
                          (patched ? change.patch : change.value).size());
  if (patched) patched_bytes_ += one * change.size();
}

void Batch::Put(Change change) {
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

void Batch::PutPatch(const Mutation& mutation, const KeyState& present,
                     Effect& effect) {
  const Patch patch(effect.value);
  Change* const earlier = FindToChange(mutation.database, mutation.key);
  if (earlier != nullptr) {  // `present` is its value
    Count(*earlier, false);
    const size_t size = earlier->value.size();
    patch.ApplyTo(earlier->value);
    copied_bytes_ += earlier->value.size() - size + patch.edits().size();
    earlier->expires_at = effect.expires_at;
    if (!earlier->patch.empty()) earlier->patch += patch.edits();
    if (earlier->patch.size() >= earlier->value.size())
      std::string().swap(earlier->patch);
    return Count(*earlier, true);
  }
  Change change{.database = mutation.database,
                .key = std::string(mutation.key),
                .exists = true,
                .expires_at = effect.expires_at};
  if (present.version == kVersionNotKnownYet) {
    // The batch below this one has made that value: no node has stored it.
    change.value = present.value;
    patch.ApplyTo(change.value);
  } else {
    change.patch = std::move(effect.built);
    change.unpatched = present.value;
  }
  Put(std::move(change));
}

size_t Batch::value_bytes() const {
  size_t bytes = 0;
  for (const Change& change : changes_) bytes += change.value.size();
  return bytes;
}

void Batch::IndexChanges() {
  if (changes_.size() <= kUnindexedMax) return;
  for (size_t i = places_.size(); i < changes_.size(); ++i)
    places_.emplace(Key(changes_[i].database, changes_[i].key), i);
}

void Batch::TakeEffectsOf(Batch& later) {
  for (Change& change : later.changes_) Put(std::move(change));
  messages_ += later.messages_;
  later.Become(std::move(later.results_));
}

void Batch::DropChangesOf(uint8_t database) {
  const auto dropped = [&](const Change& change) {
    if (change.database != database) return false;
    Count(change, false);
    return true;
  };
  changes_.erase(std::remove_if(changes_.begin(), changes_.end(), dropped),
                 changes_.end());
  places_.clear();
  IndexChanges();
}

MemoryNeed Batch::Need(Lookup lookup) const {
  MemoryNeed need;
  for (const Change& change : changes_) {
    const KeyState before = lookup(change.database, change.key);
    if (before.exists) need.before += MemoryNeed::Of(change.key, before.value);
    if (change.exists) need.after += MemoryNeed::Of(change.key, change.size());
  }
  return need;
}

void Batch::SetIndex(uint64_t index) {
  for (MutationResult& result : results_) {
    result.index = index;
    if (result.previous && result.previous->version == kVersionNotKnownYet)
      result.previous->version = index;
  }
}

void Batch::ForEachEffect(
    absl::FunctionRef<void(const RecordView&)> visit) const {
  for (const Change& change : changes_) {
    const bool patched = !change.patch.empty();
    visit({.type = patched         ? RecordType::kPatch
                   : change.exists ? RecordType::kSet
                                   : RecordType::kDelete,
           .expires_at = change.expires_at,
           .key = change.key,
           .value = patched ? change.patch : change.value,
           .database = change.database});
  }
  engine::ForEachEffect({.type = RecordType::kBatch, .value = messages_},
                        visit);
}

std::string Batch::Encode() const {
  const size_t bytes_max =
      changes_.size() * EncodedSizeMax(0, 0) + change_bytes_ + messages_.size();
  std::string bytes;
  // Somewhat more, so that a large batch is not copied again when the writer
  // adds a dedup entry.
  bytes.reserve(bytes_max + bytes_max / 16);
  ForEachEffect([&](const RecordView& effect) { AppendEffect(effect, bytes); });
  return bytes;
}

}  // namespace vigil::engine
