#include "engine/types/fields.h"

#include <algorithm>
#include <string>

#include "engine/base/coding.h"

namespace vigil::engine {
namespace {

constexpr size_t kDeadlinePrefixBytes = 9;

std::string DeadlineKey(WallTime at, std::string_view field = {}) {
  std::string key(kDeadlinePrefixBytes, 'd');
  StoreBigEndian64(static_cast<uint64_t>(at.ms), &key[1]);
  key.append(field);
  return key;
}

WallTime TimeOfDeadline(std::string_view key) {
  if (key.size() < kDeadlinePrefixBytes) return {};
  return {static_cast<int64_t>(LoadBigEndian64(&key[1]))};
}

std::string FieldExpiryKey(std::string_view field) { return 'f' + std::string(field); }

}  // namespace

[[gnu::noinline]] WallTime Fields::ExpiryOf(std::string_view field) const {
  if (expiries_.empty()) return {};
  const auto time = expiries_.Find(FieldExpiryKey(field));
  return {time ? TupleReader(*time).Integer() : 0};
}

[[gnu::noinline]] uint64_t Fields::CountExpired() const {
  if (!IsPast(hash_.due())) return 0;
  return expiries_.LowerBound(DeadlineKey({op_.expiry_cutoff().ms + 1}));
}

std::optional<std::string_view> Fields::Find(std::string_view field) const {
  return HasExpired(field) ? std::nullopt : values_.Find(field);
}

KeyState Fields::StateOf(std::string_view field) const {
  const std::optional<std::string_view> value = Find(field);
  if (!value) return {};
  return {.exists = true, .value = *value, .expires_at = ExpiryOf(field)};
}

bool Fields::Put(std::string_view field, std::string_view value, WallTime expires_at) {
  // Remove the key's expiry if the hash has no live fields. Such a hash counts as deleted, even if
  // its expired fields are still stored, so this write creates a new hash.
  if (values_.empty() || (IsPast(hash_.due()) && size() == 0)) hash_.Persist();
  if (HasExpired(field)) Remove(field, ElementChange::Kind::kFieldExpired);
  const bool is_new = values_.Put(field, op_.NewElement(value));
  if (is_new) op_.NewElement(field);
  hash_.Report({.name = field, .value = value});
  if (expires_at != WallTime{}) SetExpiry(field, expires_at);
  if (expires_at == WallTime{} && !expiries_.empty()) Schedule(field, {});
  return is_new;
}

bool Fields::Erase(std::string_view field) {
  return !HasExpired(field) && Remove(field, ElementChange::Kind::kRemove);
}

[[gnu::noinline]] void Fields::SetExpiry(std::string_view field, WallTime at) {
  // Refuse a long name, because the later deletion of the field might not fit into a log record.
  if (field.size() > op_.limits().max_key_bytes)
    return op_.Fail(TooLargeError("the name of a field that expires is longer than max_key_bytes"));
  Schedule(field, at);
  hash_.Report({.kind = ElementChange::Kind::kFieldExpiry,
                .name = field,
                .rank = static_cast<uint64_t>(at.ms)});
}

void Fields::DeleteSomeExpired() {
  // The most B-tree pages that deleting a field changes. The field has three entries: its value,
  // its expiry by name, and its expiry by time. Removing each may merge a leaf with a neighbour,
  // which changes both leaves and their parent.
  constexpr size_t kPagesPerField = 9;
  constexpr size_t kExpirySliceBytesMax = 1 << 20;  // Enough for about 60 fields.
  const WriteLimits& limits = op_.limits();
  const size_t bytes_max = std::min(kExpirySliceBytesMax, limits.entry_bytes_max);
  for (size_t bytes = 0;;) {
    const std::string_view first = expiries_.At(0).key;
    if (!IsPast(TimeOfDeadline(first))) return;
    const size_t cost = kPagesPerField * (limits.page_bytes_max + first.size());
    if (bytes > 0 && bytes + cost > bytes_max) return;
    bytes += cost;
    Remove(std::string(first.substr(kDeadlinePrefixBytes)), ElementChange::Kind::kFieldExpired);
  }
}

[[gnu::noinline]] bool Fields::Remove(std::string_view field, ElementChange::Kind why) {
  if (!values_.Erase(field)) return false;
  Schedule(field, {});
  hash_.Report({.kind = why, .name = field});
  return true;
}

[[gnu::noinline]] void Fields::Schedule(std::string_view field, WallTime at) {
  const WallTime before = ExpiryOf(field);
  if (at == before) return;
  if (before != WallTime{}) expiries_.Erase(DeadlineKey(before, field));
  if (at == WallTime{}) {
    expiries_.Erase(FieldExpiryKey(field));
  } else {
    expiries_.Put(FieldExpiryKey(field), TupleOf(at.ms));
    expiries_.Put(DeadlineKey(at, field));
  }
  hash_.set_due(TimeOfDeadline(expiries_.At(0).key));
}

}  // namespace vigil::engine
