// Buffer is an append-only byte array of fixed capacity. Its bytes never move.
//
// Thread-safety: thread-compatible. What has been appended may be read while more is appended.
#ifndef VIGIL_ENGINE_MEMORY_BUFFER_H_
#define VIGIL_ENGINE_MEMORY_BUFFER_H_

#include <algorithm>
#include <cstddef>
#include <memory>
#include <new>
#include <string_view>
#include <utility>

#include "engine/memory/large_memory.h"

namespace vigil::engine {

class Buffer {
 public:
  // `memory` may be null: then the bytes come from `new`.
  Buffer(size_t capacity, std::shared_ptr<LargeMemory> memory)
      : memory_(std::move(memory)),
        capacity_(capacity),
        data_(static_cast<char*>(memory_ != nullptr ? memory_->Allocate(capacity)
                                                    : ::operator new(capacity))) {}
  ~Buffer() {
    if (memory_ != nullptr) {
      memory_->Free(data_, capacity_);
    } else {
      ::operator delete(data_);
    }
  }
  Buffer(const Buffer&) = delete;
  Buffer& operator=(const Buffer&) = delete;

  // REQUIRES: bytes.size() <= room().
  void Append(std::string_view bytes) {
    std::copy(bytes.begin(), bytes.end(), end());
    Extend(bytes.size());
  }
  // Appends the `bytes` that the caller has written at end().
  void Extend(size_t bytes) { size_ += bytes; }
  // REQUIRES: nobody has read beyond `size`.
  void Truncate(size_t size) { size_ = size; }

  char* data() { return data_; }
  char* end() { return data_ + size_; }
  std::string_view view() const { return {data_, size_}; }
  size_t size() const { return size_; }
  size_t capacity() const { return capacity_; }
  size_t room() const { return capacity_ - size_; }

 private:
  const std::shared_ptr<LargeMemory> memory_;
  const size_t capacity_;
  char* const data_;
  size_t size_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_BUFFER_H_
