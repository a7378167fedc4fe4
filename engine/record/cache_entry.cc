#include "engine/record/cache_entry.h"

#include <cassert>

#include "engine/base/coding.h"

namespace vigil::engine {

std::optional<std::string_view> CacheEntry::DecodeHeader(const KeyState& cell) {
  CacheEntryView view;
  if (!view.Decode(cell)) return std::nullopt;
  kind = view.kind;
  load_index = view.load_index;
  fresh_until = view.fresh_until;
  expires_at = cell.expires_at == WallTime{} ? kNever : cell.expires_at;
  tags.clear();
  for (size_t i = 0; i < view.tag_count; ++i) tags.push_back(view.tag(i));
  return view.value;
}

size_t CacheEntry::encoded_bytes() const {
  return CacheEntryView::kHeaderBytes + 8 * tags.size() + value.size();
}

std::string CacheEntry::Encode() const {
  assert(tags.size() <= UINT8_MAX);
  std::string bytes;
  bytes.reserve(encoded_bytes());
  bytes.push_back(static_cast<char>(kind));
  bytes.push_back(static_cast<char>(tags.size()));
  AppendFixed64(load_index, bytes);
  AppendFixed64(static_cast<uint64_t>(fresh_until.ms), bytes);
  for (const uint64_t tag : tags) AppendFixed64(tag, bytes);
  bytes.append(value);
  return bytes;
}

}  // namespace vigil::engine
