// The rules (commands) of caches (vigil/cache.h). Their keys are in kCacheDatabase.
//
// After a miss, the application *loads* the value from its own source, and stores it with the log
// index at which the load began. An invalidation leaves a *mark*: its own log index. A value
// from before the mark is stale. Marks are hashed into buckets (record/cache_marks.h), and locking
// a key also locks the bucket of its mark.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "engine/command/cache_update.h"
#include "engine/record/cache_entry.h"
#include "engine/record/cache_intents.h"
#include "engine/record/cache_marks.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

static_assert(kOwnIndex == Draft::kVersionNotKnownYet);

bool MayUseCaches(Invocation& op) {
  for (size_t i = 0; i < op.key_count(); ++i) {
    if (op.key(i).database != kCacheDatabase)
      op.Fail(absl::InvalidArgumentError("the key is not one of a cache"));
  }
  return op.ok();
}

KeyState ReadBucket(Invocation& op, const BucketKey& key) {
  return op.draft().Read(op.workspace().locks().Find(kOwnDatabase, key));
}

uint64_t MarkOfKey(Invocation& op, const KeyRef& key) {
  const MarkId mark = MarkId::Of(key.key);
  return LookUpMark(ReadBucket(op, BucketKey(mark)), mark,
                    [&](const BucketKey& overflow) { return ReadBucket(op, overflow); });
}

// Records that `key` is invalidated at this write's log index. The mark is stored even if memory is
// full.
void LeaveMark(Invocation& op, const KeyRef& key) {
  if (!op.MayWrite()) return;
  const MarkId mark = MarkId::Of(key.key);
  if (IsKeyOfAllCaches(key.key)) {
    op.draft().PutOwn(BucketKey(mark), BucketWithOwnFloor());
    return;
  }
  const KeyState bucket = ReadBucket(op, BucketKey(mark));
  uint8_t overflow_buckets = OverflowBucketsOf(bucket);
  if (overflow_buckets == 0 && op.limits().formats.Allows(kProtocolWithOverflowBuckets)) {
    if (const auto sealed = SealedIfFull(bucket, mark, op.workspace().max_memory())) {
      op.draft().PutOwn(BucketKey(mark), *sealed);
      overflow_buckets = OverflowBucketsOf({.value = *sealed});
    }
  }
  const BucketKey target(mark, overflow_buckets);
  op.draft().PutOwn(target,
                    WithMark(overflow_buckets == 0 ? bucket : ReadBucket(op, target), mark));
}

// Returns the header of the command's value, or nullopt if the rule has failed.
std::optional<CacheEntry> EntryToStore(Invocation& op) {
  CacheEntry entry;
  op.Fail(op.limits().CheckKey(op.key(0).name));
  if (!entry.DecodeHeader({.value = op.value(), .version = kOwnIndex}))
    op.Fail(absl::InvalidArgumentError("the value is not an entry of a cache"));
  if (!op.ok()) return std::nullopt;
  return entry;
}

// Stores the command's value as a cache entry. Reads two arguments: the expiry time and the send
// time. The entry's times come from the sender's clock. If that clock is ahead of this node's, they
// are moved back, so that no entry outlives its time to live.
void StoreEntry(Invocation& op, const KeyRef& key) {
  const WallTime expires_at{op.in.Integer()}, sent_at{op.in.Integer()};
  if (sent_at <= op.now()) return op.Set(key, op.value(), expires_at);
  const auto move_back = [ahead = sent_at.ms - op.now().ms](WallTime& time) {
    if (time != CacheEntry::kNever) time.ms = std::max(time.ms, ahead + 1) - ahead;
  };
  CacheEntry entry;
  entry.value =
      *entry.DecodeHeader({.value = op.value(), .version = kOwnIndex, .expires_at = expires_at});
  move_back(entry.fresh_until);
  move_back(entry.expires_at);
  op.Set(key, entry.Encode(), entry.cell_expiry());
}

// Under kNoEviction an entry keeps its memory until it expires. So this returns true if the entry
// would use the last quarter of max_memory, which is left to ordinary keys.
bool WouldDisplaceKeys(Invocation& op, const KeyRef& key) {
  const size_t limit = op.workspace().max_memory();
  return limit != 0 && key.stored.shard->options().eviction == Eviction::kNoEviction &&
         op.value().size() > op.draft().SizeOf(key) &&
         op.workspace().locks().data().used_bytes() + op.value().size() > limit / 4 * 3;
}

// Opens `intent` for `key`. Returns false, and does nothing, if the bound on intents is reached.
bool TryOpenIntent(Invocation& op, const KeyRef& key, const Intent& intent) {
  const LockPlan& locks = op.workspace().locks();
  const std::string name = intent.Key(key.key, key.key);
  const KeyRef own = locks.Find(kOwnDatabase, name);
  // Plain invalidations leave half of the room to guards, which would otherwise be refused.
  const size_t bound = intent.owner == Intent::kSourceLag ? kIntentsMax / 2 : kIntentsMax;
  const size_t share = std::max<size_t>(bound / locks.data().shards(), 1);
  if (own.stored.cell == nullptr && own.stored.shard->recipe_keys().intent_weight >= share)
    return false;
  op.draft().PutOwn(name, {});
  return true;
}

// An invalidation is never refused. Beyond the bound, its intent merges with others into one for
// the whole cache.
[[gnu::noinline]] void ChangeIntents(Invocation& op, const KeyRef& key) {
  if (!op.MayWrite() || IsKeyOfAllCaches(key.key)) return;
  auto [opens, closes] = IntentChange::Decode(op.value());
  const std::string closed = closes.Key(key.key, key.key);
  if (closes.exists() &&
      op.draft().Read(op.workspace().locks().Find(kOwnDatabase, closed)).exists) {
    op.draft().DeleteOwn(closed);
    if (opens.exists())
      op.draft().PutOwn(opens.Key(key.key, key.key), {});  // It takes the same room.
    return;
  }
  if (!opens.exists() || TryOpenIntent(op, key, opens)) return;
  opens.owner = std::min(opens.owner, Intent::kDropped);
  op.draft().PutOwn(opens.Key(key.key, CacheKeyOf(CacheNameIn(key.key), CacheScope::kCache)), {});
}

// Opens an intent for each entry, tag or whole cache that the keys name. The command's value is an
// IntentChange. Result: none.
void CacheGuard(Invocation& op) {
  if (!MayUseCaches(op) || !op.MayWrite()) return;
  op.draft().SetSavepoint();
  const Intent intent = IntentChange::Decode(op.value()).opens;
  for (size_t i = 0; i < op.key_count() && op.ok() && intent.exists(); ++i) {
    const KeyRef key = op.Locate(i);
    if (!op.ok() || TryOpenIntent(op, key, intent)) continue;
    op.Fail(absl::ResourceExhaustedError(
        absl::StrCat("too many changes are guarded at once: the group keeps up to ", kIntentsMax,
                     " intents, and ", kIntentsMax / op.workspace().locks().data().shards(),
                     " for one key. Try again later, or guard a tag in the place of many keys")));
  }
}

// Invalidates the entries, tags or whole caches that the keys name. The command's value is an
// IntentChange. Result: none.
void CacheInvalidate(Invocation& op) {
  if (!MayUseCaches(op)) return;
  op.draft().SetSavepoint();
  for (size_t i = 0; i < op.key_count() && op.ok(); ++i) {
    const KeyRef key = op.Locate(i);
    if (!op.ok()) return;
    if (op.draft().Read(key).exists) op.Delete(key);
    LeaveMark(op, key);
    if (!op.value().empty()) ChangeIntents(op, key);
  }
}

// The command's value is a CacheEntry. Arguments: expiry time, send time. Result: none.
void CacheSet(Invocation& op) {
  const KeyRef key = op.Locate();
  if (!MayUseCaches(op) || !EntryToStore(op)) return;
  StoreEntry(op, key);
  LeaveMark(op, key);
}

// Stores a loaded value, unless the key was invalidated since the load began, or holds the value of
// a later load. Both tests compare log indexes. A failover may reuse indexes, so the caller must
// have checked the epoch in which the load began. Invalidations of a tag or of the whole cache are
// not checked here, because each read checks them. An optional second key names a claim (see
// CacheClaim), which is released.
// Arguments: expiry time, send time. Result: whether the value was stored.
void CacheFill(Invocation& op) {
  const KeyRef key = op.Locate();
  const KeyRef claim = op.Locate(1);
  if (!MayUseCaches(op)) return;
  const std::optional<CacheEntry> fill = EntryToStore(op);
  if (!fill) return;
  if (WouldDisplaceKeys(op, key)) {
    return op.Fail(WithReason(
        Reason::kOutOfMemory,
        absl::ResourceExhaustedError(
            "nothing could evict the entry, and the rest of max_memory is left to keys")));
  }
  CacheEntry present;
  const bool invalidated = MarkOfKey(op, key) > fill->load_index;
  const KeyState cell = op.Peek(key);
  // If two overlapping loads began at the same log index, the first to arrive wins. The other load
  // may have hung for a long time.
  const bool superseded =
      present.DecodeHeader(cell) &&
      (present.load_index > fill->load_index ||
       (present.load_index == fill->load_index && cell.version > fill->load_index));
  op.out.Add(!invalidated && !superseded);
  if (!invalidated && !superseded) StoreEntry(op, key);
  if (op.key_count() > 1 && op.Peek(claim).exists) op.Delete(claim);
}

// Takes, renews or releases a claim: the right to load an entry under CacheOptions::once_per_group.
// A claim is refused while another owner holds it, or if the entry has changed since the caller
// read it. An invalidation of the key voids older claims.
// Keys: the claim, then its entry. Arguments: owner, the caller's log index, duration (0 releases
// the claim), whether this is a renewal. Result: whether the owner now holds the claim.
void CacheClaim(Invocation& op) {
  const uint64_t owner = op.in.Unsigned(), seen = op.in.Unsigned();
  const int64_t length_ms = std::min(op.in.Integer(), kDurationMsMax);
  const bool renews = op.in.Bool();
  const KeyRef key = op.Locate();
  const KeyRef entry = op.Locate(1);
  if (!MayUseCaches(op)) return;
  if (key.key.size() > op.limits().max_key_bytes + 1) return op.Fail(op.limits().CheckKey(key.key));
  const KeyState claim = op.Peek(key);
  TupleReader stored(claim.value);
  const uint64_t holder = stored.Unsigned(), held_since = stored.Unsigned();
  const uint64_t mark = MarkOfKey(op, entry);
  const bool is_own = claim.exists && holder == owner;
  const bool is_free = !claim.exists || held_since < mark;
  const bool is_current = std::max(mark, op.Peek(entry).version) <= seen;
  const bool granted = length_ms > 0 && (is_own || (!renews && is_free && is_current));
  op.out.Add(granted);
  if (granted) {
    op.Set(key, TupleOf(owner, seen), {op.now().ms + length_ms});
  } else if (is_own) {
    op.Delete(key);
  }
}

// Adds, increments, touches or deletes an entry, depending on whether it is present. An entry
// counts as present while it has a fresh value of version 0. For kAdd, the command's value is the
// value to store.
// Keys: the entry, then its cache. Arguments: CacheUpdateKind, the increment or the time to live,
// and optionally the load index of an entry that the sender has seen invalidated by a tag.
// Result: whether the entry was present, the new number.
void CacheUpdateEntry(Invocation& op) {
  using enum CacheUpdateKind;
  const int64_t code = op.in.Integer(), number = op.in.Integer();
  const auto outdated = op.in.Read<std::optional<uint64_t>>();
  const auto kind = static_cast<CacheUpdateKind>(code);
  const KeyRef key = op.Locate();
  const KeyRef cache = op.Locate(1);
  if (!MayUseCaches(op)) return;
  op.Fail(op.limits().CheckKey(key.key));
  if (kind < kAdd || kind > kExists)
    op.Fail(absl::InvalidArgumentError("the kind of the update is unknown"));
  CacheEntry entry;
  const auto value = entry.DecodeHeader(op.Peek(key));
  const bool is_present = value && entry.kind == CacheEntry::Kind::kValue && entry.version == 0 &&
                          op.now() < entry.fresh_until &&
                          MarkOfKey(op, cache) <= entry.load_index &&
                          (entry.tags.empty() || outdated != entry.load_index);
  int64_t sum = 0;
  if (is_present && kind == kIncrement &&
      (!absl::SimpleAtoi(std::string(*value), &sum) || __builtin_add_overflow(sum, number, &sum)))
    op.Fail(absl::InvalidArgumentError(
        "the value is not an integer, or the sum does not fit into 64 bits"));
  if (!op.ok()) return;
  op.out.Add(is_present, sum);
  if (kind == kExists || (kind != kDelete && is_present == (kind == kAdd))) return;

  if (kind == kDelete || (kind != kIncrement && number <= 0)) {
    if (op.draft().Read(key).exists) op.Delete(key);
    return LeaveMark(op, key);
  }
  if (kind == kIncrement) {
    entry.value = std::to_string(sum);
  } else {
    const WallTime end{op.now().ms + std::min(number, kDurationMsMax)};
    if (kind == kAdd) entry = {};
    entry.fresh_until = entry.expires_at = end;
    entry.value = kind == kAdd ? op.value() : *value;
  }
  // The marks of tags are not locked here, so a tag may be invalidated already. An entry with tags
  // therefore keeps its load index, by which each read notices that.
  if (entry.tags.empty()) entry.load_index = kOwnIndex;
  op.Set(key, entry.Encode(), entry.cell_expiry());
  LeaveMark(op, key);
}

constexpr int kCacheWrite = Rule::kWrites | Rule::kOfCaches;
constexpr Rule kCacheRules[] = {
    {"cache.invalidate", "", kCacheWrite | Rule::kOnMaster, CacheInvalidate,
     OperationKind::kDelete},
    {"cache.set", "ii", kCacheWrite, CacheSet, OperationKind::kSet},
    {"cache.fill", "ii", kCacheWrite, CacheFill, OperationKind::kSet},
    {"cache.update", "ii(i)", kCacheWrite, CacheUpdateEntry, OperationKind::kSet},
    {"cache.claim", "iiib", kCacheWrite, CacheClaim, OperationKind::kSet},
    {"cache.guard", "", kCacheWrite | Rule::kOnMaster, CacheGuard, OperationKind::kSet},
};

}  // namespace

absl::Span<const Rule> CacheRules() { return kCacheRules; }

}  // namespace vigil::engine
