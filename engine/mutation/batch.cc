#include "engine/mutation/batch.h"

#include "absl/strings/str_cat.h"

namespace vigil::engine {
namespace {

// The version of a key that the batch has changed, until SetIndex().
constexpr uint64_t kVersionNotKnownYet = UINT64_MAX;

// A batch holds up the readers of its shards while it is decided, and each of its
// mutations may copy a whole value. This much takes about a tenth of a second,
// and allows for four times the largest record.
constexpr size_t kCopiedBytesMax = 256 << 20;

// Like Holds(). A condition on the version of a key that the batch has changed
// never holds, whatever version the caller names.
bool HoldsInBatch(const Mutation& mutation, const KeyState& present) {
  return mutation.version != kVersionNotKnownYet && Holds(mutation, present);
}

absl::Status At(size_t nth, const absl::Status& s) {
  return absl::Status(s.code(),
                      absl::StrCat("operation ", nth, ": ", s.message()));
}

}  // namespace

absl::Status Batch::Decide(absl::Span<const Mutation> mutations, Lookup lookup,
                           WallTime now, const MutationLimits& limits) {
  for (size_t i = 0; i < mutations.size(); ++i) {
    absl::Status decided =
        DecideNext(mutations[i], /*alone=*/false, lookup, now, limits);
    if (!decided.ok()) return At(i, decided);
    // A few bytes of mutations can ask for gigabytes, so this cannot wait for
    // the size of the record. Twice that, because later ones may shrink values.
    if (value_bytes_ > 2 * limits.batch_bytes_max()) {
      return At(i, absl::InvalidArgumentError(absl::StrCat(
                       "the batch has ", value_bytes_,
                       " bytes so far; allowed: ", limits.batch_bytes_max())));
    }
    if (copied_bytes_ > kCopiedBytesMax) {
      return At(i, absl::InvalidArgumentError(absl::StrCat(
                       "the batch has copied ", copied_bytes_,
                       " bytes of values so far; allowed: ", kCopiedBytesMax,
                       ". Nothing was applied; split the batch")));
    }
  }
  return absl::OkStatus();
}

absl::Status Batch::DecideOne(const Mutation& mutation, Lookup lookup,
                              WallTime now, const MutationLimits& limits) {
  return DecideNext(mutation, /*alone=*/true, lookup, now, limits);
}

absl::Status Batch::DecideNext(const Mutation& mutation, bool alone,
                               Lookup lookup, WallTime now,
                               const MutationLimits& limits) {
  MutationResult& result = results_.emplace_back();
  if (mutation.kind == Mutation::Kind::kRename)
    return Rename(mutation, lookup, now, result);
  const KeyState present = Look(lookup, mutation.database, mutation.key, now);
  if (!alone && !HoldsInBatch(mutation, present))
    return absl::AbortedError("its condition does not hold");
  result.previous = PreviousOf(mutation, present);
  if (result.previous) copied_bytes_ += result.previous->value.size();
  Effect effect;
  const absl::Status decided =
      engine::Decide(mutation, present, now, limits, effect, result);
  if (!decided.ok() || !effect.type) return decided;
  Put(mutation.database, mutation.key,
      {.exists = *effect.type == RecordType::kSet,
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
  if (!HoldsInBatch(mutation, target))
    return absl::AbortedError("its condition does not hold");
  result.applied = true;
  if (mutation.key == mutation.value) return absl::OkStatus();
  Change moved{.exists = true,
               .value = std::string(source.value),
               .expires_at = source.expires_at};
  Put(mutation.database, mutation.key, {});
  Put(mutation.database, mutation.value, std::move(moved));
  return absl::OkStatus();
}

KeyState Batch::Look(Lookup lookup, uint8_t database, std::string_view key,
                     WallTime now) const {
  const auto it = changes_.find(Key(database, key));
  if (it == changes_.end()) return lookup(database, key);
  const Change& change = it->second;
  const bool expired =
      change.expires_at != WallTime{} && change.expires_at <= now;
  if (!change.exists || expired) return {};
  return {.exists = true,
          .value = change.value,
          .version = kVersionNotKnownYet,
          .expires_at = change.expires_at};
}

void Batch::Put(uint8_t database, std::string_view key, Change change) {
  const auto [it, added] = changes_.try_emplace(Key(database, key));
  value_bytes_ += change.value.size() - it->second.value.size();
  copied_bytes_ += change.value.size();
  // Not assigned: a string keeps its large buffer if it is given a short text.
  std::swap(it->second, change);
  if (added) order_.push_back(it->first);
}

MemoryNeed Batch::Need(Lookup lookup) const {
  MemoryNeed need;
  for (const Key& key : order_) {
    const KeyState before = lookup(key.first, key.second);
    if (before.exists) need.before += MemoryNeed::Of(key.second, before.value);
    const Change& change = changes_.find(key)->second;
    if (change.exists) need.after += MemoryNeed::Of(key.second, change.value);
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

std::string Batch::Encode() const {
  size_t bytes_max = 0;
  for (const auto& [key, change] : changes_)
    bytes_max += EncodedSizeMax(key.second.size(), change.value.size());
  std::string bytes;
  // Somewhat more, so that a large batch is not copied again when the writer
  // adds a dedup entry.
  bytes.reserve(bytes_max + bytes_max / 16);
  for (const Key& key : order_) {
    const Change& change = changes_.find(key)->second;
    AppendEffect(
        {.type = change.exists ? RecordType::kSet : RecordType::kDelete,
         .expires_at = change.expires_at,
         .key = key.second,
         .value = change.value,
         .database = key.first},
        bytes);
  }
  return bytes;
}

}  // namespace vigil::engine
