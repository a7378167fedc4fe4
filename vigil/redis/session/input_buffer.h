// An InputBuffer holds the bytes that a client has sent and its session has not executed yet. The
// buffer is small for an idle client, and grows when a read fills it.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_SESSION_INPUT_BUFFER_H_
#define VIGIL_REDIS_SESSION_INPUT_BUFFER_H_

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <new>
#include <span>
#include <string_view>

namespace vigil::redis {

class InputBuffer {
 public:
  // The largest size of one read. This also bounds the work done before another client gets a turn.
  static constexpr size_t kReadBytesMax = 64 << 10;

  // Returns the space for the next read. Only this function moves bytes, so Consume() may be called
  // while a read is in flight.
  std::span<char> Space() {
    const size_t size = end_ - begin_;
    if (size == 0) begin_ = end_ = 0;
    const bool oversized = size == 0 && capacity_ > 2 * kReadBytesMax;
    if (oversized || capacity_ - end_ < read_bytes_) {
      if (begin_ != 0) std::memmove(bytes_.get(), bytes_.get() + begin_, size);
      begin_ = 0;
      end_ = size;
      if (oversized || capacity_ < size + read_bytes_) Resize(2 * size + read_bytes_);
    }
    return {bytes_.get() + end_, read_bytes_};
  }
  // Records that a read has filled the first `size` bytes of Space().
  void Commit(size_t size) {
    end_ += size;
    if (size == read_bytes_) read_bytes_ = std::min(4 * size, kReadBytesMax);
  }

  std::string_view bytes() const { return {bytes_.get() + begin_, end_ - begin_}; }
  size_t capacity() const { return capacity_; }
  void Consume(size_t size) { begin_ += size; }

 private:
  // Uses realloc, which remaps the pages of a large block. Copying would double the memory that a
  // long argument needs.
  void Resize(size_t capacity) {
    void* const resized = std::realloc(bytes_.get(), capacity);
    if (resized == nullptr) throw std::bad_alloc();
    static_cast<void>(bytes_.release());
    bytes_.reset(static_cast<char*>(resized));
    capacity_ = capacity;
  }
  struct Free {
    void operator()(char* bytes) const { std::free(bytes); }
  };

  std::unique_ptr<char, Free> bytes_;
  size_t capacity_ = 0;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t read_bytes_ = 1024;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_INPUT_BUFFER_H_
