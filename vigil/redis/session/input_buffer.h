// InputBuffer: what a client has sent and its session has not yet run. It is small
// for an idle client, and grows for one that fills it.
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
  // The most that is read at once, and so run before another client's turn.
  static constexpr size_t kReadBytesMax = 64 << 10;

  // Room for the next read. Only this call moves bytes, so a read may be under way
  // while others are consumed.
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
  // So many bytes of Space() were filled.
  void Commit(size_t size) {
    end_ += size;
    if (size == read_bytes_) read_bytes_ = std::min(4 * size, kReadBytesMax);
  }

  std::string_view bytes() const { return {bytes_.get() + begin_, end_ - begin_}; }
  size_t capacity() const { return capacity_; }
  void Consume(size_t size) { begin_ += size; }

 private:
  // By realloc, which moves the pages of a large block: a copy would double the memory of a
  // long argument.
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
