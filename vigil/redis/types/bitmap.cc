// The commands of the group "bitmap". Bit 0 is the highest bit of the first byte.
#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"

namespace vigil::redis {
namespace {

// Redis' values end at 512 MiB.
constexpr int64_t kBitsMax = int64_t{1} << 32;

// Zero beyond the end.
bool BitAt(std::string_view bytes, int64_t bit) {
  const auto byte = static_cast<size_t>(bit / 8);
  return byte < bytes.size() && ((bytes[byte] >> (7 - bit % 8)) & 1) != 0;
}

uint64_t ReadBits(std::string_view bytes, int64_t offset, int width) {
  uint64_t bits = 0;
  for (int i = 0; i < width; ++i) bits = bits << 1 | BitAt(bytes, offset + i);
  return bits;
}

// REQUIRES: `bytes` is long enough.
void WriteBits(std::string& bytes, int64_t offset, int width, uint64_t bits) {
  for (int64_t bit = offset + width - 1; bit >= offset; --bit, bits >>= 1) {
    char& byte = bytes[static_cast<size_t>(bit / 8)];
    const int mask = 0x80 >> bit % 8;
    byte = static_cast<char>((bits & 1) != 0 ? byte | mask : byte & ~mask);
  }
}

std::string_view BytesOf(Call& call, std::string_view key) {
  return call.Get(key).value_or(ValueView{}).data;
}

std::string BytesAt(Call& call, size_t offset, size_t size) {
  return call.data()
      .GetRange(call[1], offset, size, {call.database()})
      .value_or("");
}

// With a `width`, "#3" is the offset of the fourth field of that width.
std::optional<int64_t> ParseBitOffset(Call& call, size_t i, int width = 0) {
  const bool in_fields = width > 0 && call[i].starts_with('#');
  const int64_t unit = in_fields ? width : 1;
  const int64_t number = ParseInteger(call[i].substr(in_fields)).value_or(-1);
  if (number >= 0 && number < kBitsMax && number * unit < kBitsMax)
    return number * unit;
  call.reply.Error("ERR bit offset is not an integer or out of range");
  return std::nullopt;
}

void GetBit(Call& call) {
  const auto offset = ParseBitOffset(call, 2);
  if (!offset) return;
  const auto at = static_cast<size_t>(*offset / 8);
  if (!CheckString(call, call.Inspect(call[1]))) return;
  call.reply.Integer(BitAt(BytesAt(call, at, 1), *offset % 8));
}

void SetBit(Call& call) {
  const auto offset = ParseBitOffset(call, 2);
  if (!offset) return;
  if (call[3] != "0" && call[3] != "1")
    return call.reply.Error("ERR bit is not an integer or out of range");
  const bool bit = call[3] == "1";
  const auto at = static_cast<size_t>(*offset / 8);
  if (!CheckString(call, call.Inspect(call[1]))) return;
  if (!CheckLength(call, at, 1)) return;
  std::string byte = BytesAt(call, at, 1);
  const bool former = BitAt(byte, *offset % 8);
  if (former != bit || byte.empty()) {
    byte.resize(1);
    WriteBits(byte, *offset % 8, 1, bit);
    if (!call.Check(call.data().SetRange(call[1], at, byte,
                                         {.database = call.database()})))
      return;
    call.Notify(EventClass::kString, "setbit", call[1]);
  }
  call.reply.Integer(former);
}

// Argument `i`, if there is one: whether indexes count bits, not bytes.
std::optional<bool> ParseCountsBits(Call& call, size_t i) {
  if (i >= call.size() || Is(call[i], "byte")) return false;
  if (Is(call[i], "bit")) return true;
  call.reply.Error(kSyntaxError);
  return std::nullopt;
}

IndexRange BitRange(int64_t start, int64_t end, bool bits,
                    std::string_view of) {
  if (bits) return ClampRange(start, end, 8 * std::ssize(of));
  const IndexRange range = ClampRange(start, end, std::ssize(of));
  return range.empty() ? range
                       : IndexRange{8 * range.first, 8 * range.last + 7};
}

// The 64 bits from `bit` on, in any order, if they are whole bytes within `range`.
std::optional<uint64_t> WordAt(std::string_view bytes, int64_t bit,
                               IndexRange range) {
  if (bit % 8 != 0 || bit + 63 > range.last) return std::nullopt;
  uint64_t word = 0;
  std::memcpy(&word, bytes.data() + bit / 8, sizeof word);
  return word;
}

void BitCount(Call& call) {
  const auto value = call.Get(call[1]);
  if (!value) return call.reply.Integer(0);
  if (!CheckString(call, value)) return;
  if (call.size() == 3 || call.size() > 5)
    return call.reply.Error(kSyntaxError);
  std::optional<int64_t> start = 0, end = -1;
  if (call.size() > 2 &&
      (!(start = call.Integer(2)) || !(end = call.Integer(3))))
    return;
  if (*start < 0 && *end < 0 && *start > *end) return call.reply.Integer(0);
  const auto bits = ParseCountsBits(call, 4);
  if (!bits) return;
  const IndexRange range = BitRange(*start, *end, *bits, value->data);
  int64_t count = 0;
  for (int64_t bit = range.first; bit <= range.last;) {
    const auto word = WordAt(value->data, bit, range);
    count += word ? std::popcount(*word) : int{BitAt(value->data, bit)};
    bit += word ? 64 : 1;
  }
  call.reply.Integer(count);
}

void BitPos(Call& call) {
  const auto number = call.Integer(2);
  if (!number) return;
  if (*number != 0 && *number != 1)
    return call.reply.Error("ERR The bit argument must be 1 or 0.");
  const bool wanted = *number == 1;
  const auto value = call.Get(call[1]);
  if (!value) return call.reply.Integer(wanted ? -1 : 0);
  if (!CheckString(call, value)) return;
  if (call.size() > 6) return call.reply.Error(kSyntaxError);
  std::optional<int64_t> start = 0, end = -1;
  if (call.size() > 3 && !(start = call.Integer(3))) return;
  const auto bits = ParseCountsBits(call, 5);
  if (!bits || (call.size() > 4 && !(end = call.Integer(4)))) return;
  const IndexRange range = BitRange(*start, *end, *bits, value->data);
  const uint64_t without = wanted ? 0 : ~uint64_t{0};
  for (int64_t bit = range.first; bit <= range.last;) {
    if (BitAt(value->data, bit) == wanted) return call.reply.Integer(bit);
    bit += WordAt(value->data, bit, range) == without ? 64 : 1;
  }
  // Unless an end is given, zeros follow the value.
  const bool beyond = !wanted && call.size() <= 4 && !range.empty();
  call.reply.Integer(beyond ? range.last + 1 : -1);
}

template <typename Operator>
std::string CombineBits(Call& call, Operator combine) {
  std::string result(BytesOf(call, call[3]));
  for (const std::string_view key : call.arguments.subspan(4)) {
    const std::string_view bytes = BytesOf(call, key);
    result.resize(std::max(result.size(), bytes.size()));
    for (size_t i = 0; i < result.size(); ++i)
      result[i] = combine(result[i], i < bytes.size() ? bytes[i] : '\0');
  }
  return result;
}

void BitOp(Call& call) {
  std::string result;
  if (Is(call[1], "and")) {
    result = CombineBits(call, std::bit_and<char>());
  } else if (Is(call[1], "or")) {
    result = CombineBits(call, std::bit_or<char>());
  } else if (Is(call[1], "xor")) {
    result = CombineBits(call, std::bit_xor<char>());
  } else if (!Is(call[1], "not")) {
    return call.reply.Error(kSyntaxError);
  } else if (call.size() != 4) {
    return call.reply.Error(
        "ERR BITOP NOT must be called with a single source key.");
  } else {
    result = BytesOf(call, call[3]);
    for (char& byte : result) byte = static_cast<char>(~byte);
  }
  for (const std::string_view key : call.arguments.subspan(3)) {
    if (!CheckString(call, call.Inspect(key))) return;
  }
  if (!result.empty()) {
    if (!call.Check(
            call.data().Set(call[2], result, {.database = call.database()})))
      return;
    call.Notify(EventClass::kString, "set", call[2]);
  } else if (call.Inspect(call[2]) && !DeleteKey(call, call[2])) {
    return;
  }
  call.reply.Integer(std::ssize(result));
}

// One GET, SET or INCRBY of BITFIELD.
struct FieldOperation {
  enum class Kind { kGet, kSet, kIncrement };
  enum class Overflow { kWrap, kSaturate, kFail };

  Kind kind = Kind::kGet;
  Overflow overflow = Overflow::kWrap;
  bool is_signed = false;
  int width = 0;
  int64_t offset = 0;
  int64_t operand = 0;

  // The number that the lowest `width` bits stand for.
  int64_t Wrap(uint64_t bits) const {
    const int unused = 64 - width;
    return is_signed ? static_cast<int64_t>(bits << unused) >> unused
                     : static_cast<int64_t>(bits << unused >> unused);
  }
  // What the field holds afterwards; nullopt: it overflows, and shall fail.
  std::optional<int64_t> Apply(int64_t former) const {
    const auto max =
        static_cast<int64_t>((uint64_t{1} << (width - is_signed)) - 1);
    const int64_t min = is_signed ? -max - 1 : 0;
    int64_t sum = 0;
    const bool carry =
        __builtin_add_overflow(kind == Kind::kSet ? 0 : former, operand, &sum);
    if (!carry && sum >= min && sum <= max) return sum;
    if (overflow == Overflow::kFail) return std::nullopt;
    if (overflow == Overflow::kWrap) return Wrap(static_cast<uint64_t>(sum));
    // SET reads a negative number as a large one, if the field is unsigned.
    return operand > 0 || (kind == Kind::kSet && !is_signed) ? max : min;
  }
};

// Of the operation at argument `i`, whose kind is known.
bool ParseField(Call& call, size_t i, FieldOperation& field) {
  const std::string_view type = call[i + 1];
  field.is_signed = type.starts_with('i');
  const int64_t width = field.is_signed || type.starts_with('u')
                            ? ParseInteger(type.substr(1)).value_or(0)
                            : 0;
  if (width < 1 || width > (field.is_signed ? 64 : 63)) {
    call.reply.Error(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 "
        "is "
        "not supported but i64 is.");
    return false;
  }
  field.width = static_cast<int>(width);
  const auto offset = ParseBitOffset(call, i + 2, field.width);
  if (!offset) return false;
  field.offset = *offset;
  if (field.kind == FieldOperation::Kind::kGet) return true;
  const auto operand = call.Integer(i + 3);
  field.operand = operand.value_or(0);
  return operand.has_value();
}

std::optional<std::vector<FieldOperation>> ParseFields(Call& call) {
  using Kind = FieldOperation::Kind;
  using Overflow = FieldOperation::Overflow;
  std::vector<FieldOperation> fields;
  FieldOperation field;
  for (size_t i = 2; i < call.size();) {
    const size_t left = call.size() - i - 1;
    if (Is(call[i], "overflow") && left >= 1) {
      const std::string_view how = call[i + 1];
      if (!Is(how, "wrap") && !Is(how, "sat") && !Is(how, "fail")) {
        call.reply.Error("ERR Invalid OVERFLOW type specified");
        return std::nullopt;
      }
      field.overflow = Is(how, "wrap")  ? Overflow::kWrap
                       : Is(how, "sat") ? Overflow::kSaturate
                                        : Overflow::kFail;
      i += 2;
      continue;
    }
    if (Is(call[i], "get") && left >= 2) {
      field.kind = Kind::kGet;
    } else if (Is(call[i], "set") && left >= 3) {
      field.kind = Kind::kSet;
    } else if (Is(call[i], "incrby") && left >= 3) {
      field.kind = Kind::kIncrement;
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
    if (!ParseField(call, i, field)) return std::nullopt;
    fields.push_back(field);
    i += field.kind == Kind::kGet ? 3 : 4;
  }
  return fields;
}

// Changes to some bytes of the value of argument 1, which are not stored yet.
class ByteEdits {
 public:
  explicit ByteEdits(Call& call) : call_(call) {}

  bool empty() const { return edits_.empty(); }
  // With zero bytes beyond the end.
  std::string Read(size_t offset, size_t size) const {
    std::string bytes = BytesAt(call_, offset, size);
    bytes.resize(size);
    for (auto edit = edits_.lower_bound(offset);
         edit != edits_.end() && edit->first < offset + size; ++edit)
      bytes[edit->first - offset] = edit->second;
    return bytes;
  }
  void Write(size_t offset, std::string_view bytes) {
    for (const char byte : bytes) edits_[offset++] = byte;
  }
  // Neighbouring bytes in one write.
  absl::Status Store() const {
    for (auto edit = edits_.begin(); edit != edits_.end();) {
      const size_t offset = edit->first;
      std::string run;
      for (; edit != edits_.end() && edit->first == offset + run.size(); ++edit)
        run += edit->second;
      const auto written = call_.data().SetRange(
          call_[1], offset, run, {.database = call_.database()});
      if (!written.ok()) return written.status();
    }
    return absl::OkStatus();
  }

 private:
  Call& call_;
  std::map<size_t, char> edits_;  // by offset
};

void BitField(Call& call) {
  using Kind = FieldOperation::Kind;
  const auto fields = ParseFields(call);
  if (!fields) return;
  size_t written_bytes = 0;
  for (const FieldOperation& field : *fields) {
    if (field.kind == Kind::kGet) continue;
    written_bytes =
        std::max(written_bytes,
                 static_cast<size_t>((field.offset + field.width + 7) / 8));
  }
  if (written_bytes > 0 && call.command.has(kReadOnly))
    return call.reply.Error("ERR BITFIELD_RO only supports the GET subcommand");
  if (!CheckLength(call, 0, written_bytes)) return;
  const auto key = call.Inspect(call[1]);
  if (!CheckString(call, key)) return;
  const size_t size = key ? key->size : 0;
  // Read first and written last: a read after a write would copy the whole value.
  ByteEdits bytes(call);
  if (written_bytes > size)
    bytes.Write(written_bytes - 1, std::string(1, '\0'));
  const size_t begin = call.reply.size();
  call.reply.Array(fields->size());
  for (const FieldOperation& field : *fields) {
    const auto at = static_cast<size_t>(field.offset / 8);
    const int64_t bit = field.offset % 8;
    std::string window =
        bytes.Read(at, static_cast<size_t>(bit + field.width + 7) / 8);
    const int64_t before = field.Wrap(ReadBits(window, bit, field.width));
    const auto after = field.kind == Kind::kGet ? before : field.Apply(before);
    if (!after) {
      call.reply.Null();
      continue;
    }
    if (*after != before) {
      WriteBits(window, bit, field.width, static_cast<uint64_t>(*after));
      bytes.Write(at, window);
    }
    call.reply.Integer(field.kind == Kind::kSet ? before : *after);
  }
  if (bytes.empty()) return;
  const absl::Status stored = bytes.Store();
  if (!stored.ok()) call.reply.Truncate(begin);
  if (call.Check(stored)) call.Notify(EventClass::kString, "setbit", call[1]);
}

}  // namespace

void AddBitmapCommands(CommandTable& table) {
  constexpr KeyRange kKey{1, 1, 1};
  table.Add("bitmap",
            {
                {"bitcount", -2, kReadOnly, BitCount, kKey},
                {"bitfield", -2, kWrite | kDenyOom, BitField, kKey},
                {"bitfield_ro", -2, kReadOnly | kFast, BitField, kKey},
                {"bitop", -4, kWrite | kDenyOom, BitOp, {2, -1, 1}},
                {"bitpos", -3, kReadOnly, BitPos, kKey},
                {"getbit", 3, kReadOnly | kFast, GetBit, kKey},
                {"setbit", 4, kWrite | kDenyOom, SetBit, kKey},
            });
}

}  // namespace vigil::redis
