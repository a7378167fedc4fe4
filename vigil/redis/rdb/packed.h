// The formats that Redis packs into a single string: listpacks, ziplists, zipmaps, intsets and
// LZF-compressed data.
#ifndef VIGIL_REDIS_RDB_PACKED_H_
#define VIGIL_REDIS_RDB_PACKED_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace vigil::redis::rdb {

// Interprets the lowest `bits` bits of `number` as a two's complement integer.
inline int64_t SignExtend(uint64_t number, size_t bits) {
  return static_cast<int64_t>(number << (64 - bits)) >> (64 - bits);
}

// Consumes bytes from the front of a string. A read past the end sets `failed`, and returns zero or
// an empty string.
struct Cursor {
  std::string_view Take(uint64_t size);
  uint8_t Byte() { return static_cast<uint8_t>(LittleEndian(1)); }
  uint64_t LittleEndian(size_t size);
  uint64_t BigEndian(size_t size);

  std::string_view rest;
  bool failed = false;
};

// Returns nullopt if the data are corrupt or do not decompress to `size` bytes.
std::optional<std::string> DecompressLzf(std::string_view compressed, size_t size);

enum class Packing { kListpack, kZiplist, kZipmap, kIntset };

// Reads the items of a packed sequence. Lifetime: `bytes` must outlive the Unpacker.
class Unpacker {
 public:
  Unpacker(Packing packing, std::string_view bytes);

  // Returns false at the end of the sequence and after a failure.
  bool more() const { return !in_.failed && !in_.rest.empty(); }
  bool failed() const { return in_.failed || (in_.rest.empty() && left_.value_or(0) != 0); }
  // Returns the next item. An integer is returned as decimal text.
  std::string Next();
  int64_t NextInteger();

 private:
  std::string ListpackItem();
  std::string ZiplistItem();
  std::string ZipmapItem();
  std::string Text(uint64_t size) { return std::string(in_.Take(size)); }
  std::string Decimal(size_t size);

  const Packing packing_;
  Cursor in_;
  std::optional<uint64_t> left_;  // The number of unread items, if the header has a count.
  size_t integer_size_ = 0;       // In an intset, the size of each integer in bytes.
  bool at_value_ = false;         // In a zipmap, true if the next item is a value.
};

class ListpackBuilder {
 public:
  explicit ListpackBuilder(bool for_redis_7) : for_redis_7_(for_redis_7) {}

  void Add(std::string_view text);
  void Add(uint64_t integer);
  std::string Finish() const;
  // Returns true if the listpack has a string of exactly 16,378 or 2,097,146 bytes. Redis 7 and
  // Redis 8.8 encode such a string differently, and each crashes on the other's encoding.
  bool depends_on_version() const { return depends_on_version_; }

 private:
  void EndItem(size_t begin);

  const bool for_redis_7_;
  std::string items_;
  uint64_t count_ = 0;
  bool depends_on_version_ = false;
};

void AppendLittleEndian(uint64_t number, size_t size, std::string& out);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_PACKED_H_
