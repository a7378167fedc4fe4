#include "vigil/redis/rdb/packed.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/strings/numbers.h"

namespace vigil::redis::rdb {
namespace {

constexpr char kSequenceEnd = '\xFF';

// Each listpack item is followed by its size, with seven bits per byte. Returns the length of that
// field.
size_t BackLengthSize(size_t item_size) { return (std::bit_width(item_size) + 6) / 7; }

// Returns true if Redis 7 pads this item size with a leading zero byte. It does so for the largest
// size that fits each field length. Redis 8.8 and Valkey 9 do not pad.
bool MayBePadded(size_t item_size) {
  return item_size > 127 && BackLengthSize(item_size + 1) > BackLengthSize(item_size);
}

}  // namespace

std::string_view Cursor::Take(uint64_t size) {
  failed |= size > rest.size();
  if (failed) return rest = {};
  return std::exchange(rest, rest.substr(size)).substr(0, size);
}

uint64_t Cursor::LittleEndian(size_t size) {
  uint64_t number = 0;
  const std::string_view bytes = Take(size);
  for (size_t i = bytes.size(); i > 0; --i)
    number = number << 8 | static_cast<uint8_t>(bytes[i - 1]);
  return number;
}

uint64_t Cursor::BigEndian(size_t size) {
  uint64_t number = 0;
  for (const char byte : Take(size)) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

void AppendLittleEndian(uint64_t number, size_t size, std::string& out) {
  for (; size > 0; --size, number >>= 8) out.push_back(static_cast<char>(number));
}

// LZF data are a sequence of literal runs and back references:
//   000nnnnn                      n + 1 bytes follow
//   nnnddddd [nnnnnnnn] dddddddd  repeat n + 2 bytes, which begin d + 1 bytes back
std::optional<std::string> DecompressLzf(std::string_view compressed, size_t size) {
  std::string out;
  Cursor in{compressed};
  while (!in.rest.empty() && out.size() <= size) {
    const size_t head = in.Byte();
    size_t length = head >> 5;
    if (length == 0) {
      out.append(in.Take(head + 1));
      continue;
    }
    if (length == 7) length += in.Byte();
    const size_t distance = ((head & 0x1F) << 8 | in.Byte()) + 1;
    if (distance > out.size()) return std::nullopt;
    for (length += 2; length > 0; --length) out.push_back(out[out.size() - distance]);
  }
  if (in.failed || out.size() != size) return std::nullopt;
  return out;
}

Unpacker::Unpacker(Packing packing, std::string_view bytes) : packing_(packing), in_{bytes} {
  bool valid = true;
  if (packing == Packing::kIntset) {
    integer_size_ = in_.LittleEndian(4);
    const uint64_t count = in_.LittleEndian(4);
    valid = (integer_size_ == 2 || integer_size_ == 4 || integer_size_ == 8) &&
            count * integer_size_ == in_.rest.size();
  } else {
    if (packing != Packing::kZipmap) valid = in_.LittleEndian(4) == bytes.size();
    if (packing == Packing::kZiplist) in_.Take(4);  // Skip the offset of the last item.
    const uint64_t count = in_.LittleEndian(packing == Packing::kZipmap ? 1 : 2);
    if (packing != Packing::kZipmap && count != UINT16_MAX) left_ = count;
    valid &= in_.rest.ends_with(kSequenceEnd);
    if (valid) in_.rest.remove_suffix(1);
  }
  in_.failed |= !valid;
}

std::string Unpacker::Next() {
  if (left_) --*left_;
  switch (packing_) {
    case Packing::kIntset:
      return Decimal(integer_size_);
    case Packing::kZipmap:
      return ZipmapItem();
    case Packing::kZiplist:
      return ZiplistItem();
    case Packing::kListpack:
      break;
  }
  const size_t before = in_.rest.size();
  std::string item = ListpackItem();
  const size_t size = before - in_.rest.size();
  in_.Take(BackLengthSize(size) + (MayBePadded(size) && in_.rest.starts_with('\0')));
  return item;
}

int64_t Unpacker::NextInteger() {
  int64_t integer = 0;
  if (!absl::SimpleAtoi(Next(), &integer)) in_.failed = true;
  return integer;
}

std::string Unpacker::Decimal(size_t size) {
  return in_.failed ? "" : std::to_string(SignExtend(in_.LittleEndian(size), 8 * size));
}

std::string Unpacker::ListpackItem() {
  const uint64_t head = in_.Byte();
  if (head < 0x80) return std::to_string(head);
  if (head < 0xC0) return Text(head & 0x3F);
  if (head < 0xE0) return std::to_string(SignExtend(head << 8 | in_.Byte(), 13));
  if (head < 0xF0) return Text((head & 0x0F) << 8 | in_.Byte());
  if (head == 0xF0) return Text(in_.LittleEndian(4));
  if (head <= 0xF3) return Decimal(head - 0xF1 + 2);
  in_.failed |= head != 0xF4;
  return Decimal(8);
}

std::string Unpacker::ZiplistItem() {
  if (in_.Byte() == 0xFE) in_.Take(4);  // Skip the size of the previous item.
  const uint64_t head = in_.Byte();
  if (head < 0x40) return Text(head);
  if (head < 0x80) return Text((head & 0x3F) << 8 | in_.Byte());
  if (head < 0xC0) return Text(in_.BigEndian(4));
  if (head >= 0xF1 && head <= 0xFD) return std::to_string(head - 0xF1);
  if (head == 0xFE) return Decimal(1);
  if (head == 0xC0) return Decimal(2);
  if (head == 0xF0) return Decimal(3);
  if (head == 0xD0) return Decimal(4);
  in_.failed |= head != 0xE0;
  return Decimal(8);
}

std::string Unpacker::ZipmapItem() {
  uint64_t size = in_.Byte();
  if (size == 0xFE) size = in_.LittleEndian(4);
  const size_t padding = std::exchange(at_value_, !at_value_) ? in_.Byte() : 0;
  std::string item = Text(size);
  in_.Take(padding);
  return item;
}

void ListpackBuilder::Add(std::string_view text) {
  const size_t begin = items_.size();
  const bool is_short = text.size() < 0x40;
  items_.push_back(static_cast<char>(is_short ? 0x80 | text.size() : 0xF0));
  if (!is_short) AppendLittleEndian(text.size(), 4, items_);
  items_.append(text);
  EndItem(begin);
}

void ListpackBuilder::Add(uint64_t integer) {
  const size_t begin = items_.size();
  const size_t size = integer < 0x80 ? 1 : integer < 0x800000 ? 3 : 8;
  if (size > 1) items_.push_back(size == 3 ? '\xF2' : '\xF4');
  AppendLittleEndian(integer, size, items_);
  EndItem(begin);
}

void ListpackBuilder::EndItem(size_t begin) {
  const size_t size = items_.size() - begin;
  const size_t bytes = BackLengthSize(size) + (for_redis_7_ && MayBePadded(size));
  for (size_t i = 1; i <= bytes; ++i)
    items_.push_back(static_cast<char>((size >> 7 * (bytes - i) & 0x7F) | (i > 1 ? 0x80 : 0)));
  ++count_;
  depends_on_version_ |= MayBePadded(size);
}

std::string ListpackBuilder::Finish() const {
  std::string header;
  AppendLittleEndian(4 + 2 + items_.size() + 1, 4, header);
  AppendLittleEndian(std::min<uint64_t>(count_, UINT16_MAX), 2, header);
  return header + items_ + kSequenceEnd;
}

}  // namespace vigil::redis::rdb
