#include "engine/record/cache_entry.h"

#include <array>
#include <cassert>

#include "engine/base/coding.h"

namespace vigil::engine {

std::optional<std::string_view> CacheEntry::DecodeHeader(const KeyState& cell) {
  CacheEntryView view;
  if (!view.Decode(cell)) return std::nullopt;
  kind = view.kind;
  version = view.version;
  load_index = view.load_index;
  fresh_until = view.fresh_until;
  expires_at = cell.expires_at == WallTime{} ? kNever : cell.expires_at;
  tags.clear();
  for (size_t i = 0; i < view.tag_count; ++i) tags.push_back(view.tag(i));
  return view.value;
}

size_t CacheEntry::encoded_bytes() const {
  return CacheEntryView::kHeaderBytes + 8 * tags.size() +
         (version == 0 ? 0 : CacheEntryView::kWrappedHeaderBytes) + value.size();
}

std::string CacheEntry::Encode() const {
  assert(tags.size() <= UINT8_MAX);
  std::string bytes;
  bytes.reserve(encoded_bytes());
  const bool is_wrapped = version != 0;
  bytes.push_back(static_cast<char>(is_wrapped ? Kind::kTombstone : kind));
  bytes.push_back(static_cast<char>(tags.size()));
  AppendFixed64(load_index, bytes);
  AppendFixed64(is_wrapped ? 0 : static_cast<uint64_t>(fresh_until.ms), bytes);
  for (const uint64_t tag : tags) AppendFixed64(tag, bytes);
  if (is_wrapped) {
    std::array<char, CacheEntryView::kWrappedHeaderBytes> header = {static_cast<char>(kind)};
    StoreLittleEndian<4>(version, &header[1]);
    StoreLittleEndian<8>(static_cast<uint64_t>(fresh_until.ms), &header[5]);
    bytes.append(header.data(), header.size());
  }
  bytes.append(value);
  return bytes;
}

}  // namespace vigil::engine
