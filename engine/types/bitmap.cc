// The rules (command implementations) of bitmaps. A bitmap is a string, and bit 0 is the highest
// bit of its first byte.
#include <algorithm>
#include <bit>
#include <cstring>
#include <functional>
#include <optional>
#include <string>

#include "engine/base/string_range.h"
#include "engine/types/invocation.h"
#include "engine/types/string_editor.h"

namespace vigil::engine {
namespace {

template <typename Bytes>
bool BitAt(const Bytes& bytes, uint64_t bit) {
  return ((bytes[bit / 8] >> (7 - bit % 8)) & 1) != 0;
}

void SetBitAt(StringEditor& bytes, uint64_t bit, bool value) {
  bytes.Set(bit / 8, 0x80u >> bit % 8, value ? 0xFF : 0);
}

template <void (*rule)(Invocation&, const KeyState&)>
void OnBitmap(Invocation& op) {
  if (const auto key = op.FindString(op.key(0))) rule(op, *key);
}

// Arguments: bit offset. Result: the bit.
void BitmapGet(Invocation& op, const KeyState& key) {
  op.out.Add(BitAt(StringEditor(key), op.in.Unsigned()));
}

// Arguments: bit offset, new bit. Result: the previous bit.
void BitmapSet(Invocation& op, const KeyState& key) {
  StringEditor bytes(key);
  const uint64_t offset = op.in.Unsigned();
  op.out.Add(BitAt(bytes, offset));
  SetBitAt(bytes, offset, op.in.Bool());
  bytes.Save(op);
}

// The bits of a string that a vigil::BitRange names.
struct BitSpan : StringRange {
  static BitSpan Read(TupleReader& in, std::string_view of) {
    const int64_t start = in.Integer();
    const bool ends = in.More();
    const int64_t end = ends ? in.Integer() : -1;
    const int64_t unit = in.Bool() ? 1 : 8;
    StringRange range = Clamp(start, end, std::ssize(of) * 8 / unit);
    if (!range.empty()) range = {range.first * unit, (range.last + 1) * unit - 1};
    return {range, of, ends};
  }

  bool operator[](int64_t bit) const { return BitAt(bytes, static_cast<uint64_t>(bit)); }
  // Returns the 64 bits from `bit` on, in unspecified order, or nullopt unless they are whole bytes
  // within the range.
  std::optional<uint64_t> WordAt(int64_t bit) const {
    if (bit % 8 != 0 || bit + 63 > last) return std::nullopt;
    uint64_t word = 0;
    std::memcpy(&word, bytes.data() + bit / 8, sizeof word);
    return word;
  }

  std::string_view bytes;
  bool has_end;
};

// Arguments: a BitSpan. Result: the number of set bits.
void BitmapCount(Invocation& op, const KeyState& key) {
  const BitSpan span = BitSpan::Read(op.in, key.value);
  int64_t count = 0;
  for (int64_t bit = span.first; bit <= span.last;) {
    const auto word = span.WordAt(bit);
    count += word ? std::popcount(*word) : int{span[bit]};
    bit += word ? 64 : 1;
  }
  op.out.Add(count);
}

// Arguments: the wanted bit, a BitSpan. Result: the offset of the first such bit, if any.
void BitmapFind(Invocation& op, const KeyState& key) {
  const bool wanted = op.in.Bool();
  if (!key.exists && !wanted) return op.out.Add(true, 0);
  const BitSpan span = BitSpan::Read(op.in, key.value);
  const uint64_t without = wanted ? 0 : ~uint64_t{0};
  int64_t bit = span.first;
  while (bit <= span.last && span[bit] != wanted) bit += span.WordAt(bit) == without ? 64 : 1;
  const bool finds_padding = !wanted && !span.has_end && !span.empty();
  if (bit <= span.last || finds_padding) {
    op.out.Add(true, bit);
  } else {
    op.out.Add(false);
  }
}

void StoreBitmap(Invocation& op, std::string_view bytes) {
  const KeyRef key = op.Locate();
  if (!bytes.empty()) {
    op.Set(key, bytes, {});
  } else if (op.Peek(key).exists) {
    op.Delete(key);
  }
  op.out.Add(bytes.size());
}

// Keys: the destination, then the sources. Result: the size of the destination.
template <typename Operator>
void BitmapCombine(Invocation& op) {
  std::string result;
  for (size_t i = 1; i < op.key_count(); ++i) {
    const auto source = op.FindString(op.key(i));
    if (!source) return;
    if (i == 1) {
      result = source->value;
      continue;
    }
    result.resize(std::max(result.size(), source->value.size()));
    const auto rest = std::transform(source->value.begin(), source->value.end(), result.begin(),
                                     result.begin(), Operator());
    if (Operator()(1, 0) == 0) std::fill(rest, result.end(), '\0');
  }
  StoreBitmap(op, result);
}

// Keys: the destination, then the source. Result: the size of the destination.
void BitmapInvert(Invocation& op) {
  const auto source = op.FindString(op.key(1));
  if (!source) return;
  std::string result(source->value);
  for (char& byte : result) byte = static_cast<char>(~byte);
  StoreBitmap(op, result);
}

// One operation of BITFIELD, decoded from a vigil::BitField.
struct BitmapField {
  enum class Action : int64_t { kGet = 0, kSet = 1, kIncrement = 2 };
  enum class Overflow : int64_t { kWrap = 0, kSaturate = 1, kFail = 2 };

  static BitmapField Read(TupleReader& in) {
    return {Action{in.Integer()}, in.Unsigned(),         in.Unsigned(), in.Bool(),
            in.Integer(),         Overflow{in.Integer()}};
  }
  bool IsValid() const {
    return width >= 1 && width <= (is_signed ? 64u : 63u) && offset <= INT64_MAX;
  }

  // The number that the lowest `width` bits stand for.
  int64_t Wrap(uint64_t bits) const {
    const uint64_t unused = 64 - width;
    return is_signed ? static_cast<int64_t>(bits << unused) >> unused
                     : static_cast<int64_t>(bits << unused >> unused);
  }
  // Returns the field's new value, or nullopt on an overflow with Overflow::kFail.
  std::optional<int64_t> After(int64_t before) const {
    const bool sets = action == Action::kSet;
    const auto max = static_cast<int64_t>((uint64_t{1} << (width - is_signed)) - 1);
    const int64_t min = is_signed ? -max - 1 : 0;
    int64_t sum = 0;
    const bool carry = __builtin_add_overflow(sets ? 0 : before, value, &sum);
    if (!carry && sum >= min && sum <= max) return sum;
    if (overflow == Overflow::kFail) return std::nullopt;
    if (overflow == Overflow::kWrap) return Wrap(static_cast<uint64_t>(sum));
    // Saturate. As in Redis, setting an unsigned field to a negative number gives the maximum.
    return value > 0 || (sets && !is_signed) ? max : min;
  }
  std::optional<int64_t> ApplyTo(StringEditor& bytes) const {
    uint64_t bits = 0;
    for (uint64_t i = 0; i < width; ++i) bits = bits << 1 | BitAt(bytes, offset + i);
    const int64_t before = Wrap(bits);
    if (action == Action::kGet) return before;
    const std::optional<int64_t> after = After(before);
    // As in Redis, an operation that fails on overflow still lengthens the string.
    bits = static_cast<uint64_t>(after.value_or(before));
    for (uint64_t i = width; i-- > 0; bits >>= 1) SetBitAt(bytes, offset + i, (bits & 1) != 0);
    return after && action == Action::kSet ? before : after;
  }

  Action action;
  uint64_t offset;
  uint64_t width;
  bool is_signed;
  int64_t value;
  Overflow overflow;
};

// Arguments: a list of BitmapFields. Result if `writes`: a list of optional numbers, and whether
// anything has changed. Result otherwise: a list of numbers.
template <bool writes>
void BitmapFields(Invocation& op, const KeyState& key) {
  StringEditor bytes(key);
  while (op.in.More()) {
    const BitmapField field = BitmapField::Read(op.in);
    if (!field.IsValid()) {
      return op.Fail(absl::InvalidArgumentError(
          "a bit field has 1 to 63 bits, or 64 if it is signed, and an offset below 2^63"));
    }
    if (!writes && field.action != BitmapField::Action::kGet)
      return op.Fail(absl::InvalidArgumentError("GetFields cannot change a field"));
    const std::optional<int64_t> result = field.ApplyTo(bytes);
    if (writes) {
      op.out.Item(result);
    } else {
      op.out.Item(*result);
    }
  }
  op.out.End();
  if (!writes) return;
  op.out.Add(bytes.changed());
  bytes.Save(op);
}

constexpr Rule kBitmapRules[] = {
    {"bitmap.get", "i", Rule::kReads, OnBitmap<BitmapGet>},
    {"bitmap.set", "ib", Rule::kWrites, OnBitmap<BitmapSet>},
    {"bitmap.count", "i(i)b", Rule::kReads, OnBitmap<BitmapCount>},
    {"bitmap.find", "bi(i)b", Rule::kReads, OnBitmap<BitmapFind>},
    {"bitmap.and", "", Rule::kWrites, BitmapCombine<std::bit_and<char>>},
    {"bitmap.or", "", Rule::kWrites, BitmapCombine<std::bit_or<char>>},
    {"bitmap.xor", "", Rule::kWrites, BitmapCombine<std::bit_xor<char>>},
    {"bitmap.not", "", Rule::kWrites, BitmapInvert},
    {"bitmap.get_fields", "[2iibi2]", Rule::kReads, OnBitmap<BitmapFields<false>>},
    {"bitmap.update_fields", "[2iibi2]", Rule::kWrites, OnBitmap<BitmapFields<true>>},
};

}  // namespace

absl::Span<const Rule> BitmapRules() { return kBitmapRules; }

}  // namespace vigil::engine
