// A Cell stores one key with its value, version and expiry in a single allocation.
//
//   | flags | access 24 bit | database | version 56 bit |
//   | key size | value size | [expires_at] | key | value |
//
// The key size takes 1 byte and the value size 2 bytes, or 4 bytes each if kWide is set. Only keys
// that expire have expires_at. So a short key and value have 15 bytes of overhead. The fields are
// unaligned, and are read through memcpy.
//
// A cell of more than CellSizes::kBytesMax is *large*. It has its own reference-counted allocation,
// so readers can keep reading the value in place while the key changes. A large cell is modified
// only while no reader shares it.
//
// Thread-safety: thread-compatible. A large cell's reference count is thread-safe, and its key,
// value, version and expiry may be read while other fields are changed.
// Lifetime: CellHeap allocates and frees cells.
#ifndef VIGIL_ENGINE_KEYSPACE_CELL_H_
#define VIGIL_ENGINE_KEYSPACE_CELL_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "engine/concurrency/clock.h"
#include "vigil/operation.h"

namespace vigil::engine {

inline constexpr size_t kCacheLine = 64;

class Cell {
 public:
  // The highest log index that fits into a cell. It lasts 2000 years at a million writes a second.
  static constexpr uint64_t kVersionMax = (uint64_t{1} << 56) - 1;

  struct Content {
    uint8_t database = 0;
    std::string_view key;
    std::string_view value;
    uint64_t version = 0;
    WallTime expires_at;  // Zero if the key never expires.
    ValueType type = ValueType::kString;
    size_t zeros = 0;  // The number of zero bytes to append to `value`.

    size_t value_bytes() const { return value.size() + zeros; }
  };

  // Returns the size of a cell with this content.
  static size_t BytesFor(const Content& content) {
    return kHeadBytes + (IsWide(content) ? kWideSizes : kNarrowSizes) +
           (content.expires_at != WallTime{} ? kExpiryBytes : 0) + content.key.size() +
           content.value_bytes();
  }
  // Writes a cell into BytesFor(content) bytes of `memory`.
  static Cell* Make(void* memory, const Content& content);

  // Returns true if `content` has the same size and layout, and so can overwrite this cell in
  // place. REQUIRES: `content` has the same key.
  bool Fits(const Content& content) const {
    return value().size() == content.value_bytes() && HasLayoutOf(content);
  }
  bool HasLayoutOf(const Content& content) const {
    return (flags() & ~kOverflow) == FlagsFor(content);
  }
  // The next three methods REQUIRE that no reader shares the cell. Replace() also REQUIRES
  // HasLayoutOf(content), and that the cell's allocation has room for `content`.
  void Replace(const Content& content);
  char* mutable_value() { return const_cast<char*>(value().data()); }
  void SetVersion(uint8_t database, uint64_t version) {
    Store<8>(version << 8 | database, database_and_version_);
  }

  std::string_view key() const { return Parts().key; }
  std::string_view value() const { return Parts().value; }
  uint8_t database() const { return database_and_version_[0]; }
  uint64_t version() const { return Load<8>(database_and_version_) >> 8; }
  ValueType type() const { return static_cast<ValueType>(flags() >> kTypeShift); }
  bool expires() const { return (flags() & kExpires) != 0; }
  WallTime expires_at() const {
    return {expires() ? static_cast<int64_t>(Load<8>(Sizes() + SizesBytes())) : 0};
  }
  bool ExpiredAt(WallTime now) const { return expires() && expires_at() <= now; }
  size_t bytes() const {
    const std::string_view last = value();
    return static_cast<size_t>(last.data() - Base()) + last.size();
  }
  // Prefetches the cell beyond its first cache line. The function must be inlined, or g++ removes
  // the call as having no effect.
  [[gnu::always_inline]] void PrefetchRest() const {
    for (size_t at = kCacheLine; at < bytes(); at += kCacheLine) __builtin_prefetch(Base() + at);
  }

  // Returns true for a small cell that was allocated outside the slab (cell_heap.h).
  bool overflow() const { return (flags() & kOverflow) != 0; }
  void set_overflow(bool on) {
    flags_ = static_cast<uint8_t>(on ? flags_ | kOverflow : flags_ & ~kOverflow);
  }

  // Returns the 24 bits in which the eviction policy tracks accesses to the key.
  uint32_t access() const {
    return static_cast<uint32_t>(Load<2>(access_) | Load<1>(access_ + 2) << 16);
  }
  void set_access(uint32_t value) { Store<3>(value, access_); }

 private:
  static constexpr uint8_t kExpires = 1;
  static constexpr uint8_t kWide = 2;
  static constexpr uint8_t kOverflow = 4;
  static constexpr int kTypeShift = 5;
  static constexpr size_t kHeadBytes = 12;
  static constexpr size_t kNarrowSizes = 3;
  static constexpr size_t kWideSizes = 8;
  static constexpr size_t kExpiryBytes = 8;

  // kBytes must be the size of a register: values of other sizes would be copied through the stack,
  // which stalls the processor.
  template <int kBytes>
  static uint64_t Load(const void* from) {
    static_assert(std::has_single_bit(static_cast<unsigned>(kBytes)));
    uint64_t value = 0;
    std::memcpy(&value, from, kBytes);  // Assumes little-endian. Cells never leave memory.
    return value;
  }
  template <int kBytes>
  static void Store(uint64_t value, void* to) {
    std::memcpy(to, &value, kBytes);
  }

  static bool IsWide(const Content& content) {
    return content.key.size() > 0xff || content.value_bytes() > 0xffff;
  }
  static uint8_t FlagsFor(const Content& content) {
    return static_cast<uint8_t>(static_cast<int>(content.type) << kTypeShift |
                                (IsWide(content) ? kWide : 0) |
                                (content.expires_at != WallTime{} ? kExpires : 0));
  }
  uint8_t flags() const { return flags_; }
  bool wide() const { return (flags() & kWide) != 0; }
  const char* Base() const { return reinterpret_cast<const char*>(this); }
  const char* Sizes() const { return Base() + kHeadBytes; }
  size_t SizesBytes() const { return wide() ? kWideSizes : kNarrowSizes; }
  struct KeyAndValue {
    std::string_view key, value;
  };
  [[gnu::always_inline]] KeyAndValue Parts() const {
    const uint8_t all = flags();
    const char* key = Sizes() + kNarrowSizes + (all & kExpires) * kExpiryBytes;
    size_t key_bytes = Load<1>(Sizes()), value_bytes = Load<2>(Sizes() + 1);
    if ((all & kWide) != 0) [[unlikely]] {
      key += kWideSizes - kNarrowSizes;
      key_bytes = Load<4>(Sizes());
      value_bytes = Load<4>(Sizes() + 4);
    }
    return {{key, key_bytes}, {key + key_bytes, value_bytes}};
  }

  uint8_t flags_;
  uint8_t access_[3];
  uint8_t database_and_version_[8];  // One byte of database, then seven bytes of version.
};

static_assert(sizeof(Cell) == 12 && alignof(Cell) == 1);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_CELL_H_
