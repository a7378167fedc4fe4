#include "engine/record/cache_intents.h"

#include <algorithm>

#include "engine/base/coding.h"

namespace vigil::engine {
namespace {

constexpr size_t kIntentBytes = Intent::kHeadBytes - BucketKey::kBytes;

std::string EncodeIntent(const Intent& intent) {
  const int64_t ms = absl::ToInt64Milliseconds(absl::Ceil(intent.length, absl::Milliseconds(1)));
  std::string bytes(kIntentBytes, '\0');
  StoreLittleEndian<8>(intent.owner, bytes.data());
  StoreLittleEndian<4>(static_cast<uint64_t>(std::clamp<int64_t>(ms, 0, UINT32_MAX)), &bytes[8]);
  return bytes;
}

Intent DecodeIntent(const char* bytes) {
  return {LoadLittleEndian<8>(bytes), absl::Milliseconds(LoadLittleEndian<4>(bytes + 8))};
}

}  // namespace

Intent Intent::Of(std::string_view own_key) { return DecodeIntent(&own_key[BucketKey::kBytes]); }

std::string Intent::Key(std::string_view anchor, std::string_view target) const {
  return std::string(BucketKey(MarkId::Of(anchor))).append(EncodeIntent(*this)).append(target);
}

std::string IntentChange::Encode() const {
  return opens.exists() || closes.exists() ? EncodeIntent(opens) + EncodeIntent(closes) : "";
}

IntentChange IntentChange::Decode(std::string_view value) {
  if (value.size() < 2 * kIntentBytes) return {};
  return {DecodeIntent(value.data()), DecodeIntent(&value[kIntentBytes])};
}

}  // namespace vigil::engine
