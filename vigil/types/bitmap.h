// BitmapHandle: a string as an array of bits. Bit 0 is the highest bit of the first byte.
// See handle.h for what holds for all handles.
//
//   node->Bitmap("seen:monday").Set(user_id, true);
//   node->Bitmap("seen:both").StoreAnd({"seen:monday", "seen:tuesday"});
//   auto users = node->Bitmap("seen:both").Count();
//
// Bits beyond the end are 0. A write there lengthens the string, up to Options::max_value_bytes. Of
// a large bitmap, only the changed bytes are logged.
#ifndef VIGIL_TYPES_BITMAP_H_
#define VIGIL_TYPES_BITMAP_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

// A range within a bitmap. Both ends are inclusive, and negative values count from the end of the
// string.
struct BitRange {
  int64_t first = 0;
  std::optional<int64_t> last = {};
  bool in_bits = false;  // If true, `first` and `last` count bits. Otherwise they count bytes.
};

// An integer within a bitmap, highest bit first, and what to do with it.
struct BitField {
  enum class Action {
    kGet = 0,
    kSet = 1,        // Sets the field to `value`. The result is the previous number.
    kIncrement = 2,  // Adds `value` to the field. The result is the new number.
  };
  enum class Overflow { kWrap = 0, kSaturate = 1, kFail = 2 };

  Action action = Action::kGet;
  uint64_t offset = 0;  // The offset of the field, in bits.
  int width = 8;        // 1 to 63 bits, or up to 64 for a signed field.
  bool is_signed = false;
  int64_t value = 0;
  Overflow overflow = Overflow::kWrap;
};

struct BitFieldResults {
  // One result for each field. nullopt if the field was left unchanged because of Overflow::kFail.
  std::vector<std::optional<int64_t>> numbers;
  bool changed = false;
};

template <typename Target = WriteCommands>
class BitmapHandle : public Handle {
 public:
  BitmapHandle(Target& target, const KeyName& key) : Handle(target, key) {}
  using Keys = Items<std::string_view>;

  // Returns the bit at `offset` (GETBIT).
  ReadOf<Target, bool> Get(uint64_t offset) const;
  // Sets the bit at `offset`, and returns its previous value (SETBIT).
  WriteOf<Target, bool> Set(uint64_t offset, bool bit, const AckOptions& options = {}) const;
  // Returns the number of 1 bits in the range (BITCOUNT).
  ReadOf<Target, uint64_t> Count(const BitRange& range = {}) const;
  // Returns the offset, from the start of the string, of the first bit in the range that equals
  // `bit` (BITPOS). Without `range.last`, a search for 0 may return the first offset past the end.
  // A missing key has a 0 at offset 0. Returns kNotFound if there is no such bit.
  ReadOf<Target, uint64_t> Find(bool bit, const BitRange& range = {}) const;

  // Returns the values of the fields (BITFIELD_RO). Returns kInvalidArgument if an action is not
  // kGet.
  ReadOf<Target, std::vector<int64_t>> GetFields(Items<BitField> fields) const;
  // Executes the actions in order (BITFIELD).
  WriteOf<Target, BitFieldResults> UpdateFields(Items<BitField> fields,
                                                const AckOptions& options = {}) const;

  // These replace this key, including its expiry, with a bitwise combination of the sources
  // (BITOP). They return the new size in bytes, which is the size of the longest source. If the
  // size is 0, the key is deleted.
  WriteOf<Target, uint64_t> StoreAnd(Keys sources, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreOr(Keys sources, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreXor(Keys sources, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreNot(OneString source, const AckOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_BITMAP_H_
