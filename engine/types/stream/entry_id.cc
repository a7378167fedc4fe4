#include "engine/types/stream/entry_id.h"

#include <bit>

#include "absl/strings/str_cat.h"

namespace vigil::engine {
namespace {

uint64_t TakeKeyNumber(std::string_view& key) {
  if (key.empty()) return 0;
  const auto first = static_cast<uint8_t>(key[0]);
  const auto more = static_cast<size_t>(std::countl_one(first));
  const std::string_view tail = key.substr(1, more);
  uint64_t number = first & (0xffu >> more);
  for (const char byte : tail)
    number = number << 8 | static_cast<uint8_t>(byte);
  key.remove_prefix(1 + tail.size());
  return number;
}

}  // namespace

std::string NumericKey(std::initializer_list<uint64_t> numbers) {
  std::string key;
  for (const uint64_t number : numbers) {
    size_t more = 0;
    while (more < 8 && number >> (7 * (more + 1)) != 0) ++more;
    char bytes[9] = {};
    StoreBigEndian64(number, bytes + 1);
    bytes[8 - more] |= static_cast<char>(0xff00 >> more);
    key.append(bytes + 8 - more, more + 1);
  }
  return key;
}

EntryId EntryId::OfKey(std::string_view key) {
  return {TakeKeyNumber(key), TakeKeyNumber(key)};
}

std::string EntryId::Text() const { return absl::StrCat(ms, "-", sequence); }

}  // namespace vigil::engine
