// BitmapHandle: a string as an array of bits. Bit 0 is the highest bit of the first byte.
// See handle.h for what holds for all handles.
//
//   node->Bitmap("seen:monday").Set(user_id, true);
//   node->Bitmap("seen:both").StoreAnd({"seen:monday", "seen:tuesday"});
//   auto users = node->Bitmap("seen:both").Count();
//
// Bits beyond the end are 0. A write there lengthens the string, up to
// Options::max_value_bytes. Of a large bitmap, only the changed bytes are logged.
#ifndef VIGIL_TYPES_BITMAP_H_
#define VIGIL_TYPES_BITMAP_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

// Both ends are included. Negative ones count from the end of the string.
struct BitRange {
  int64_t first = 0;
  std::optional<int64_t> last = {};
  bool in_bits = false;  // otherwise the ends count bytes
};

// An integer within a bitmap, highest bit first, and what to do with it.
struct BitField {
  enum class Action {
    kGet = 0,
    kSet = 1,        // to `value`; the result is the former number
    kIncrement = 2,  // by `value`; the result is the new number
  };
  enum class Overflow { kWrap = 0, kSaturate = 1, kFail = 2 };

  Action action = Action::kGet;
  uint64_t offset = 0;  // in bits
  int width = 8;        // 1 to 63 bits, or 64 if it is signed
  bool is_signed = false;
  int64_t value = 0;
  Overflow overflow = Overflow::kWrap;
};

struct BitFieldResults {
  // One for each field. nullopt: Overflow::kFail has left it as it was.
  std::vector<std::optional<int64_t>> numbers;
  bool changed = false;
};

template <typename Target = WriteCommands>
class BitmapHandle : public Handle {
 public:
  BitmapHandle(Target& target, const KeyName& key) : Handle(target, key) {}
  using Keys = Items<std::string_view>;

  // GETBIT.
  ReadOf<Target, bool> Get(uint64_t offset) const;
  // Returns what the bit was (SETBIT).
  WriteOf<Target, bool> Set(uint64_t offset, bool bit, const AckOptions& options = {}) const;
  // How many bits are 1 (BITCOUNT).
  ReadOf<Target, uint64_t> Count(const BitRange& range = {}) const;
  // The offset of the first such bit, from the front of the string (BITPOS). Without
  // `range.last`, that may be the 0 behind the string. A missing key has a 0 at offset 0.
  // kNotFound: there is no such bit.
  ReadOf<Target, uint64_t> Find(bool bit, const BitRange& range = {}) const;

  // BITFIELD_RO. kInvalidArgument: an action is not kGet.
  ReadOf<Target, std::vector<int64_t>> GetFields(Items<BitField> fields) const;
  // Does the actions in order (BITFIELD).
  WriteOf<Target, BitFieldResults> UpdateFields(Items<BitField> fields,
                                                const AckOptions& options = {}) const;

  // These replace this key and its expiry (BITOP). They return its size in bytes, which is
  // that of the longest source. If that is 0, the key is deleted.
  WriteOf<Target, uint64_t> StoreAnd(Keys sources, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreOr(Keys sources, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreXor(Keys sources, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreNot(std::string_view source, const AckOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_BITMAP_H_
