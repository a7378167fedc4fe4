// The commands of the group "bitmap".
#include "vigil/types/bitmap.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"

namespace vigil::redis {
namespace {

// The number of bits in Redis' largest value, which has 512 MiB.
constexpr int64_t kBitsMax = int64_t{1} << 32;

// Parses argument `i` as a bit offset. If `width` is given, the form "#3" is also allowed, and
// means the offset of the fourth field of that width.
std::optional<uint64_t> ParseBitOffset(Call& call, size_t i, int width = 0) {
  const bool in_fields = width > 0 && call[i].starts_with('#');
  const int64_t unit = in_fields ? width : 1;
  const int64_t number = ParseInteger(call[i].substr(in_fields)).value_or(-1);
  if (number >= 0 && number < kBitsMax && number * unit < kBitsMax) return number * unit;
  return Refuse(call, "ERR bit offset is not an integer or out of range");
}

void GetBit(Call& call) {
  if (const auto offset = ParseBitOffset(call, 2))
    ReplyCount(call, call.data().Bitmap(call.Key(1)).Get(*offset));
}

void SetBit(Call& call) {
  const auto offset = ParseBitOffset(call, 2);
  if (!offset) return;
  if (call[3] != "0" && call[3] != "1")
    return call.reply.Error("ERR bit is not an integer or out of range");
  const bool bit = call[3] == "1";
  const auto key = call.Inspect(call[1]);
  if (!CheckString(call, key) || !CheckLength(call, *offset / 8, 1)) return;
  const auto former = call.data().Bitmap(call.Key(1)).Set(*offset, bit);
  if (!call.Check(former)) return;
  if (former->value != bit || !key || *offset / 8 >= key->size)
    call.Notify(EventClass::kString, "setbit", call[1]);
  call.reply.Integer(former->value);
}

// Parses the optional BIT or BYTE at argument `i`. Returns true if indexes count bits.
std::optional<bool> ParseCountsBits(Call& call, size_t i) {
  if (i >= call.size() || Is(call[i], "byte")) return false;
  if (Is(call[i], "bit")) return true;
  return Refuse(call, kSyntaxError);
}

void BitCount(Call& call) {
  if (call.size() == 3 || call.size() > 5) return call.reply.Error(kSyntaxError);
  std::optional<int64_t> start = 0, end = -1;
  if (call.size() > 2 && (!(start = call.Integer(2)) || !(end = call.Integer(3)))) return;
  const auto bits = ParseCountsBits(call, 4);
  if (!bits || !CheckString(call, call.Inspect(call[1]))) return;
  if (*start < 0 && *end < 0 && *start > *end) return call.reply.Integer(0);
  const auto bitmap = call.data().Bitmap({call[1], {call.database()}});
  ReplyCount(call, bitmap.Count({*start, end, *bits}));
}

void BitPos(Call& call) {
  const auto number = call.Integer(2);
  if (!number) return;
  if (*number != 0 && *number != 1) return call.reply.Error("ERR The bit argument must be 1 or 0.");
  const bool wanted = *number == 1;
  if (call.size() > 6) return call.reply.Error(kSyntaxError);
  std::optional<int64_t> start = 0, end;
  if (call.size() > 3 && !(start = call.Integer(3))) return;
  const auto bits = ParseCountsBits(call, 5);
  if (!bits || (call.size() > 4 && !(end = call.Integer(4)))) return;
  const auto key = call.Inspect(call[1]);
  if (!key) return call.reply.Integer(wanted ? -1 : 0);
  if (!CheckString(call, key)) return;
  const auto found =
      call.data().Bitmap({call[1], {call.database()}}).Find(wanted, {*start, end, *bits});
  if (CheckUnlessMissing(call, found))
    call.reply.Integer(found.ok() ? static_cast<int64_t>(*found) : -1);
}

void BitOp(Call& call) {
  const std::string_view how = call[1];
  const Arguments sources = call.arguments.subspan(3);
  if (!Is(how, "and") && !Is(how, "or") && !Is(how, "xor") && !Is(how, "not"))
    return call.reply.Error(kSyntaxError);
  if (Is(how, "not") && sources.size() != 1)
    return call.reply.Error("ERR BITOP NOT must be called with a single source key.");
  const auto bitmap = call.data().Bitmap(call.Key(2));
  StoreResult(call, EventClass::kString, "set", call[2], [&] {
    return Is(how, "and")   ? bitmap.StoreAnd(sources)
           : Is(how, "or")  ? bitmap.StoreOr(sources)
           : Is(how, "xor") ? bitmap.StoreXor(sources)
                            : bitmap.StoreNot(sources[0]);
  });
}

// Parses the operands of the BITFIELD operation at argument `i`. `field.action` must already be
// set.
bool ParseBitField(Call& call, size_t i, BitField& field) {
  const std::string_view type = call[i + 1];
  field.is_signed = type.starts_with('i');
  const int64_t width =
      field.is_signed || type.starts_with('u') ? ParseInteger(type.substr(1)).value_or(0) : 0;
  if (width < 1 || width > (field.is_signed ? 64 : 63))
    return Reject(call,
                  "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not "
                  "supported but i64 is.");
  field.width = static_cast<int>(width);
  const auto offset = ParseBitOffset(call, i + 2, field.width);
  if (!offset) return false;
  field.offset = *offset;
  if (field.action == BitField::Action::kGet) return true;
  const auto operand = call.Integer(i + 3);
  field.value = operand.value_or(0);
  return operand.has_value();
}

std::optional<std::vector<BitField>> ParseBitFields(Call& call) {
  using Action = BitField::Action;
  using Overflow = BitField::Overflow;
  std::vector<BitField> fields;
  BitField field;
  for (size_t i = 2; i < call.size();) {
    const size_t left = call.size() - i - 1;
    if (Is(call[i], "overflow") && left >= 1) {
      const std::string_view how = call[i + 1];
      if (!Is(how, "wrap") && !Is(how, "sat") && !Is(how, "fail"))
        return Refuse(call, "ERR Invalid OVERFLOW type specified");
      field.overflow = Is(how, "wrap")  ? Overflow::kWrap
                       : Is(how, "sat") ? Overflow::kSaturate
                                        : Overflow::kFail;
      i += 2;
      continue;
    }
    if (Is(call[i], "get") && left >= 2) {
      field.action = Action::kGet;
    } else if (Is(call[i], "set") && left >= 3) {
      field.action = Action::kSet;
    } else if (Is(call[i], "incrby") && left >= 3) {
      field.action = Action::kIncrement;
    } else {
      return Refuse(call, kSyntaxError);
    }
    if (!ParseBitField(call, i, field)) return std::nullopt;
    fields.push_back(field);
    i += field.action == Action::kGet ? 3 : 4;
  }
  return fields;
}

void GetBitFields(Call& call, const std::vector<BitField>& fields) {
  const auto numbers = call.data().Bitmap(call.Key(1)).GetFields(fields);
  if (!call.Check(numbers)) return;
  call.reply.Array(numbers->size());
  for (const int64_t number : *numbers) call.reply.Integer(number);
}

void BitFields(Call& call) {
  const auto fields = ParseBitFields(call);
  if (!fields) return;
  uint64_t written_bits = 0;
  for (const BitField& field : *fields) {
    if (field.action != BitField::Action::kGet)
      written_bits = std::max(written_bits, field.offset + static_cast<uint64_t>(field.width));
  }
  if (written_bits == 0) return GetBitFields(call, *fields);
  if (call.command.has(kReadOnly))
    return call.reply.Error("ERR BITFIELD_RO only supports the GET subcommand");
  if (!CheckLength(call, 0, (written_bits + 7) / 8)) return;
  const auto results = call.data().Bitmap(call.Key(1)).UpdateFields(*fields);
  if (!call.Check(results)) return;
  if (results->value.changed) call.Notify(EventClass::kString, "setbit", call[1]);
  call.reply.Array(fields->size());
  for (const std::optional<int64_t>& number : results->value.numbers) {
    if (number) {
      call.reply.Integer(*number);
    } else {
      call.reply.Null();
    }
  }
}

}  // namespace

void AddBitmapCommands(CommandTable& table) {
  table.Add("bitmap", {
                          {"bitcount", -2, kReadOnly, BitCount, kKey},
                          {"bitfield", -2, kGrows, BitFields, kKey},
                          {"bitfield_ro", -2, kReadOnly | kFast, BitFields, kKey},
                          {"bitop", -4, kGrows, BitOp, {2, -1, 1}},
                          {"bitpos", -3, kReadOnly, BitPos, kKey},
                          {"getbit", 3, kReadOnly | kFast, GetBit, kKey},
                          {"setbit", 4, kGrows, SetBit, kKey},
                      });
}

}  // namespace vigil::redis
