#include "vigil/redis/rdb/input.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "vigil/redis/rdb/format.h"
#include "vigil/redis/rdb/packed.h"

namespace vigil::redis::rdb {
namespace {

constexpr uint64_t kInputStepBytes = 64 << 10;

}  // namespace

size_t Input::Read(char* out, size_t size) {
  if (file_ == nullptr) {
    size = rest_.copy(out, size);
    rest_.remove_prefix(size);
    return size;
  }
  const size_t got = std::fread(out, 1, size, file_);
  if (got < size && std::ferror(file_)) Fail(absl::InternalError("the file cannot be read"));
  return got;
}

std::string Input::Bytes(uint64_t size) {
  std::string bytes;
  while (ok() && bytes.size() < size) {
    const size_t have = bytes.size();
    bytes.resize(std::min(size, have + kInputStepBytes));
    const size_t wanted = bytes.size() - have;
    Require(Read(&bytes[have], wanted) == wanted, "they end too early");
  }
  if (!ok()) return {};
  offset_ += size;
  checksum_ = Crc64(bytes, checksum_);
  return bytes;
}

uint64_t Input::LittleEndian(size_t size) { return Cursor{Bytes(size)}.LittleEndian(size); }

uint64_t Input::BigEndian(size_t size) { return Cursor{Bytes(size)}.BigEndian(size); }

uint64_t Input::LengthAfter(uint8_t head) {
  if (head < kLength14) return head;
  if (head < kLength32) return (head & 0x3Fu) << 8 | Byte();
  Require(head <= kLength64, "a length is malformed");
  return BigEndian(head == kLength32 ? 4 : 8);
}

std::string Input::String() {
  constexpr uint8_t kInteger8 = 0xC0, kInteger32 = 0xC2, kLzf = 0xC3;
  const uint8_t head = Byte();
  if (head >= kInteger8 && head <= kInteger32) {
    const size_t size = size_t{1} << (head - kInteger8);
    return std::to_string(SignExtend(LittleEndian(size), 8 * size));
  }
  uint64_t stored = head == kLzf ? Length() : LengthAfter(head);
  const uint64_t size = head == kLzf ? Length() : stored;
  if (std::max(stored, size) > kStringBytesMax) {
    while (stored > 0 && ok()) stored -= Bytes(std::min(stored, kInputStepBytes)).size();
    skipped_ = true;
    return {};
  }
  if (head != kLzf) return Bytes(size);
  std::optional<std::string> text = DecompressLzf(Bytes(stored), size);
  Require(text.has_value(), "a compressed string is malformed");
  return std::move(text).value_or("");
}

void Input::SkipLengths(int count) {
  for (; count > 0; --count) Length();
}

std::string Input::SkipModule() {
  constexpr char kLetters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  // A module ID consists of nine 6-bit letters and a 10-bit version.
  const uint64_t id = Length();
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name += kLetters[id >> shift & 0x3F];

  enum : uint64_t { kSigned = 1, kUnsigned, kFloat, kDouble, kText };
  while (const uint64_t tag = Length()) {
    Require(tag <= kText, "the data of a module are malformed");
    if (tag == kSigned || tag == kUnsigned) Length();
    if (tag == kFloat || tag == kDouble) Bytes(tag == kFloat ? 4 : 8);
    if (tag == kText) String();
  }
  return name;
}

void Input::Require(bool holds, const char* damage) {
  if (holds || !ok()) return;
  Fail(absl::DataLossError(
      absl::StrCat("the RDB data are damaged at offset ", offset_, ": ", damage)));
}

}  // namespace vigil::redis::rdb
