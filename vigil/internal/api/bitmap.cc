#include "vigil/types/bitmap.h"

#include "vigil/internal/api/handle_call.h"

namespace vigil {

auto TupleMembers(MaybeConst<BitRange> auto& s) { return std::tie(s.first, s.last, s.in_bits); }
auto TupleMembers(MaybeConst<BitField> auto& s) {
  return std::tie(s.action, s.offset, s.width, s.is_signed, s.value, s.overflow);
}
auto TupleMembers(MaybeConst<BitFieldResults> auto& s) { return std::tie(s.numbers, s.changed); }

template <typename Target>
ReadOf<Target, bool> BitmapHandle<Target>::Get(uint64_t offset) const {
  return ReadCall(*this, "bitmap.get", offset);
}

template <typename Target>
WriteOf<Target, bool> BitmapHandle<Target>::Set(uint64_t offset, bool bit,
                                                const AckOptions& options) const {
  return WriteCall(*this, "bitmap.set", options, offset, bit);
}

template <typename Target>
ReadOf<Target, uint64_t> BitmapHandle<Target>::Count(const BitRange& range) const {
  return ReadCall(*this, "bitmap.count", range);
}

template <typename Target>
ReadOf<Target, uint64_t> BitmapHandle<Target>::Find(bool bit, const BitRange& range) const {
  return ReadCall(*this, "bitmap.find", bit, range).OrNotFound();
}

template <typename Target>
ReadOf<Target, std::vector<int64_t>> BitmapHandle<Target>::GetFields(Items<BitField> fields) const {
  return ReadCall(*this, "bitmap.get_fields", fields);
}

template <typename Target>
WriteOf<Target, BitFieldResults> BitmapHandle<Target>::UpdateFields(
    Items<BitField> fields, const AckOptions& options) const {
  return WriteCall(*this, "bitmap.update_fields", options, fields);
}

template <typename Target>
WriteOf<Target, uint64_t> BitmapHandle<Target>::StoreAnd(Keys sources,
                                                         const AckOptions& options) const {
  return WriteCall(*this, {"bitmap.and", sources}, options);
}

template <typename Target>
WriteOf<Target, uint64_t> BitmapHandle<Target>::StoreOr(Keys sources,
                                                        const AckOptions& options) const {
  return WriteCall(*this, {"bitmap.or", sources}, options);
}

template <typename Target>
WriteOf<Target, uint64_t> BitmapHandle<Target>::StoreXor(Keys sources,
                                                         const AckOptions& options) const {
  return WriteCall(*this, {"bitmap.xor", sources}, options);
}

template <typename Target>
WriteOf<Target, uint64_t> BitmapHandle<Target>::StoreNot(OneString source,
                                                         const AckOptions& options) const {
  return WriteCall(*this, {"bitmap.not", {&source, 1}}, options);
}

template class BitmapHandle<WriteCommands>;
template class BitmapHandle<Async>;

}  // namespace vigil
