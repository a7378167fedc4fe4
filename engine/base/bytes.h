// Byte buffers that keep short contents inline, and functions that encode and decode varints.
#ifndef VIGIL_ENGINE_BASE_BYTES_H_
#define VIGIL_ENGINE_BASE_BYTES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace vigil::internal {

// Copies `bytes` to `out`, and returns the end of the copy. The two ranges must not overlap.
inline char* CopyBytes(std::string_view bytes, char* out) {
  if (!bytes.empty()) std::memcpy(out, bytes.data(), bytes.size());
  return out + bytes.size();
}

// The base class of SmallBuffer, which does not depend on the inline size. The methods behave as in
// std::string, except that their arguments must not point into this buffer.
// Thread-safety: thread-compatible.
class ByteBuffer {
 public:
  ByteBuffer(const ByteBuffer&) = delete;

  size_t size() const { return static_cast<size_t>(end_ - begin_); }
  bool empty() const { return end_ == begin_; }
  // Returns the capacity that is left before a reallocation.
  size_t room() const { return static_cast<size_t>(limit_ - end_); }
  std::string_view view() const { return {begin_, size()}; }

  // Makes room for `bytes` more bytes, and returns the end of the contents. The caller writes there
  // and then calls EndAt().
  [[gnu::always_inline]] char* Reserve(size_t bytes) {
    if (bytes > room()) Grow(bytes);
    return end_;
  }
  void EndAt(char* end) { end_ = end; }

  void clear() { end_ = begin_; }
  void append(std::string_view bytes) { EndAt(CopyBytes(bytes, Reserve(bytes.size()))); }
  void assign(std::string_view bytes) {
    clear();
    append(bytes);
  }
  void resize(size_t new_size) {
    if (new_size > size()) std::fill_n(Reserve(new_size - size()), new_size - size(), 0);
    end_ = begin_ + new_size;
  }
  void replace(size_t offset, size_t removed, std::string_view bytes) {
    removed = std::min(removed, size() - offset);
    if (bytes.size() > removed + room()) Grow(bytes.size() - removed);
    const size_t behind = size() - offset - removed;
    char* const at = begin_ + offset;
    if (bytes.size() != removed) std::memmove(at + bytes.size(), at + removed, behind);
    end_ = CopyBytes(bytes, at) + behind;
  }

 protected:
  ByteBuffer(char* storage, size_t bytes)
      : begin_(storage), end_(storage), limit_(storage + bytes) {}
  ~ByteBuffer() = default;

  // Moves the contents of `other` into this buffer. Afterwards `other` may only be destroyed.
  void Take(ByteBuffer& other) {
    if (other.heap_ == nullptr) return assign(other.view());
    heap_ = std::move(other.heap_);
    begin_ = std::exchange(other.begin_, nullptr);
    end_ = std::exchange(other.end_, nullptr);
    limit_ = std::exchange(other.limit_, nullptr);
  }

 private:
  [[gnu::noinline, gnu::cold]] void Grow(size_t more) {
    // Leave spare capacity, because a few numbers are often appended after a long string.
    constexpr size_t kSpareBytes = 64;
    const size_t capacity = std::max(2 * size(), size() + more) + kSpareBytes;
    std::unique_ptr<char[]> larger(new char[capacity]);
    end_ = std::copy(begin_, end_, larger.get());
    begin_ = larger.get();
    limit_ = begin_ + capacity;
    heap_ = std::move(larger);
  }

  char* begin_;
  char* end_;
  char* limit_;
  std::unique_ptr<char[]> heap_;
};

// A ByteBuffer that stores up to kBytes inline and allocates beyond that, like llvm::SmallString.
template <size_t kBytes>
class SmallBuffer : public ByteBuffer {
 public:
  SmallBuffer() : ByteBuffer(storage_, kBytes) {}
  explicit SmallBuffer(std::string_view bytes) : SmallBuffer() { append(bytes); }
  SmallBuffer(const SmallBuffer& other) : SmallBuffer(other.view()) {}
  SmallBuffer(SmallBuffer&& other) noexcept : SmallBuffer() { Take(other); }
  SmallBuffer& operator=(SmallBuffer other) {
    Take(other);
    return *this;
  }

 private:
  char storage_[kBytes];
};

// A varint stores 7 bits in each byte, least significant bits first, as in protobuf.
inline constexpr size_t kVarintBytesMax = 10;

// Writes `value` to `out` as a varint. Returns the end of the written bytes.
inline char* StoreVarint(uint64_t value, char* out) {
  for (; value >= 0x80; value >>= 7) *out++ = static_cast<char>(value | 0x80);
  *out++ = static_cast<char>(value);
  return out;
}
[[gnu::always_inline]] inline void AppendVarint(uint64_t value, ByteBuffer& out) {
  out.EndAt(StoreVarint(value, out.Reserve(kVarintBytesMax)));
}
inline void AppendVarint(uint64_t value, std::string& out) {
  char bytes[kVarintBytesMax];
  out.append(bytes, static_cast<size_t>(StoreVarint(value, bytes) - bytes));
}

// Appends `prefix` as a varint, followed by `bytes`.
inline void AppendPrefixed(uint64_t prefix, std::string_view bytes, ByteBuffer& out) {
  char* const end = out.Reserve(kVarintBytesMax + bytes.size());
  out.EndAt(CopyBytes(bytes, StoreVarint(prefix, end)));
}
inline void AppendPrefixed(uint64_t prefix, std::string_view bytes, std::string& out) {
  AppendVarint(prefix, out);
  out.append(bytes);
}

// Returns the value and the encoded size of the varint at the front of `in`. The size is 0 if the
// varint is truncated or has more than 64 bits.
// REQUIRES: the first byte of `in` has its continuation bit set.
[[gnu::noinline]] inline std::pair<uint64_t, size_t> LoadLongVarint(std::string_view in) {
  uint64_t value = static_cast<uint8_t>(in[0]);
#pragma GCC unroll 9
  for (size_t i = 1; i < kVarintBytesMax; ++i) {
    if (i == in.size()) break;
    const uint64_t byte = static_cast<uint8_t>(in[i]);
    if (i == kVarintBytesMax - 1 && byte > 1) break;
    value += (byte - 1) << (7 * i);  // Subtracting 1 clears the previous byte's continuation bit.
    if (byte < 0x80) return {value, i + 1};
  }
  return {};
}

// Decodes and removes the varint at the front of `in`. Returns false if there is no valid varint.
[[gnu::always_inline]] inline bool TakeVarint(std::string_view& in, uint64_t& value) {
  if (in.empty()) return false;
  if (static_cast<uint8_t>(in[0]) < 0x80) {
    value = static_cast<uint8_t>(in[0]);
    in.remove_prefix(1);
    return true;
  }
  const auto [long_value, bytes] = LoadLongVarint(in);
  value = long_value;
  in.remove_prefix(bytes);
  return bytes != 0;
}

// Zigzag encoding gives a small negative number a short varint instead of one of ten bytes.
inline uint64_t ZigZag(int64_t value) {
  return (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
}
inline int64_t UnZigZag(uint64_t value) {
  return static_cast<int64_t>((value >> 1) ^ (~(value & 1) + 1));
}

}  // namespace vigil::internal

#endif  // VIGIL_ENGINE_BASE_BYTES_H_
