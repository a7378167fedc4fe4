#include "engine/record/cache_entry.h"

#include <cassert>

#include "engine/base/coding.h"

namespace vigil::engine {
namespace {

constexpr size_t kCacheHeaderBytes = 18;

}  // namespace

std::optional<std::string_view> CacheEntry::DecodeHeader(const KeyState& cell) {
  const std::string_view bytes = cell.value;
  if (bytes.size() < kCacheHeaderBytes) return std::nullopt;
  kind = static_cast<Kind>(bytes[0]);
  const size_t end = kCacheHeaderBytes + 8 * static_cast<uint8_t>(bytes[1]);
  if (kind < Kind::kValue || kind > Kind::kTombstone || bytes.size() < end) return std::nullopt;
  load_index = LoadLittleEndian<8>(bytes.data() + 2);
  if (load_index == kOwnIndex) load_index = cell.version;
  fresh_until = {static_cast<int64_t>(LoadLittleEndian<8>(bytes.data() + 10))};
  expires_at = cell.expires_at == WallTime{} ? kNever : cell.expires_at;
  tags.clear();
  for (size_t at = kCacheHeaderBytes; at < end; at += 8)
    tags.push_back(LoadLittleEndian<8>(bytes.data() + at));
  return bytes.substr(end);
}

size_t CacheEntry::encoded_bytes() const {
  return kCacheHeaderBytes + 8 * tags.size() + value.size();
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
