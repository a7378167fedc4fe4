// BitmapHandle: a string as an array of bits. Bit 0 is the highest bit of the first byte.
// See handle.h for what holds for all handles.
//
//   node->Bitmap("seen:monday").Set(user_id, true);
//   node->Bitmap("seen:both").StoreAnd({"seen:monday", "seen:tuesday"});
//   auto users = node->Bitmap("seen:both").Count();
//
// Bits beyond the end are 0. A write there lengthens the string, up to
// Options::value_bytes_max. Of a large bitmap, only the changed bytes are logged.
#ifndef VIGIL_TYPES_BITMAP_H_
#define VIGIL_TYPES_BITMAP_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

// Both ends are included. Negative ones count from the end of the string.
struct BitRange {
  int64_t first = 0;
  std::optional<int64_t> last = {};
  bool in_bits = false;  // otherwise the ends count bytes

  static auto Members(auto& self) {
    return std::tie(self.first, self.last, self.in_bits);
  }
};

// An integer within a bitmap, highest bit first, and what to do with it.
struct BitField {
  enum class Action {
    kGet,
    kSet,        // to `value`; the result is the former number
    kIncrement,  // by `value`; the result is the new number
  };
  enum class Overflow { kWrap, kSaturate, kFail };

  Action action = Action::kGet;
  uint64_t offset = 0;  // in bits
  int width = 8;        // 1 to 63 bits, or 64 if it is signed
  bool is_signed = false;
  int64_t value = 0;
  Overflow overflow = Overflow::kWrap;

  static auto Members(auto& self) {
    return std::tie(self.action, self.offset, self.width, self.is_signed,
                    self.value, self.overflow);
  }
};

struct BitFieldResults {
  // One for each field. nullopt: Overflow::kFail has left it as it was.
  std::vector<std::optional<int64_t>> numbers;
  bool changed = false;

  static auto Members(auto& self) {
    return std::tie(self.numbers, self.changed);
  }
};

template <typename Target = WriteCommands>
class BitmapHandle : public Handle<Target> {
 public:
  using Handle<Target>::Handle;
  using Keys = Items<std::string_view>;

  // GETBIT.
  ReadOf<Target, bool> Get(uint64_t offset) const {
    return this->Read("bitmap.get", offset);
  }
  // Returns what the bit was (SETBIT).
  WriteOf<Target, bool> Set(uint64_t offset, bool bit,
                            const AckOptions& options = {}) const {
    return this->Write("bitmap.set", options, offset, bit);
  }
  // How many bits are 1 (BITCOUNT).
  ReadOf<Target, uint64_t> Count(const BitRange& range = {}) const {
    return this->Read("bitmap.count", range);
  }
  // The offset of the first such bit, from the front of the string (BITPOS). Without
  // `range.last`, that may be the 0 behind the string. A missing key has a 0 at offset 0.
  ReadOf<Target, std::optional<uint64_t>> Find(
      bool bit, const BitRange& range = {}) const {
    return this->Read("bitmap.find", bit, range);
  }

  // BITFIELD_RO. kInvalidArgument: an action is not kGet.
  ReadOf<Target, std::vector<int64_t>> GetFields(Items<BitField> fields) const {
    return this->Read("bitmap.get_fields", fields);
  }
  // Does the actions in order (BITFIELD).
  WriteOf<Target, BitFieldResults> UpdateFields(
      Items<BitField> fields, const AckOptions& options = {}) const {
    return this->Write("bitmap.update_fields", options, fields);
  }

  // These replace this key and its expiry (BITOP). They return its size in bytes, which is
  // that of the longest source. If that is 0, the key is deleted.
  WriteOf<Target, uint64_t> StoreAnd(Keys sources,
                                     const AckOptions& options = {}) const {
    return this->Write({"bitmap.and", sources}, options);
  }
  WriteOf<Target, uint64_t> StoreOr(Keys sources,
                                    const AckOptions& options = {}) const {
    return this->Write({"bitmap.or", sources}, options);
  }
  WriteOf<Target, uint64_t> StoreXor(Keys sources,
                                     const AckOptions& options = {}) const {
    return this->Write({"bitmap.xor", sources}, options);
  }
  WriteOf<Target, uint64_t> StoreNot(std::string_view source,
                                     const AckOptions& options = {}) const {
    return this->Write({"bitmap.not", {&source, 1}}, options);
  }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_BITMAP_H_
