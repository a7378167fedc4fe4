// SmallVector stores up to kInline elements inline and allocates beyond that, like LLVM's
// SmallVector. It replaces absl::InlinedVector, which checks on each access whether the elements
// are inline. On the write path, those checks cost a sixth of all instructions.
//
// The methods behave as in std::vector, except that an argument must not refer to an element.
// Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_BASE_SMALL_VECTOR_H_
#define VIGIL_ENGINE_BASE_SMALL_VECTOR_H_

#include <cstddef>
#include <memory>
#include <new>
#include <utility>

namespace vigil {

template <typename T, size_t kInline>
class SmallVector {
 public:
  using value_type = T;

  SmallVector() : begin_(Inline()), end_(begin_), limit_(begin_ + kInline) {}
  SmallVector(SmallVector&& other) : SmallVector() {
    for (T& each : other) emplace_back(std::move(each));
  }
  ~SmallVector() { Free(); }

  T* begin() const { return begin_; }
  T* end() const { return end_; }
  T* data() const { return begin_; }
  size_t size() const { return static_cast<size_t>(end_ - begin_); }
  bool empty() const { return end_ == begin_; }
  T& operator[](size_t i) const { return begin_[i]; }
  T& back() const { return end_[-1]; }

  template <typename... Arguments>
  T& emplace_back(Arguments&&... arguments) {
    if (end_ == limit_) Grow();
    new (end_) T{std::forward<Arguments>(arguments)...};
    return *end_++;
  }
  void pop_back() { std::destroy_at(--end_); }
  void EraseFrom(T* first) { std::destroy(first, std::exchange(end_, first)); }
  void clear() { EraseFrom(begin_); }
  // Takes the elements of `other` in constant time, and leaves it empty. REQUIRES: empty().
  void TakeFrom(SmallVector& other) {
    if (other.begin_ == other.Inline()) {
      for (T& each : other) emplace_back(std::move(each));
      return other.clear();
    }
    Free();
    begin_ = std::exchange(other.begin_, other.Inline());
    end_ = std::exchange(other.end_, other.begin_);
    limit_ = std::exchange(other.limit_, other.begin_ + kInline);
  }

 private:
  T* Inline() { return reinterpret_cast<T*>(storage_); }
  void Free() {
    std::destroy(begin_, end_);
    if (begin_ != Inline()) ::operator delete(begin_);
  }
  [[gnu::noinline, gnu::cold]] void Grow() {
    const size_t count = size();
    T* const larger = static_cast<T*>(::operator new(2 * count * sizeof(T)));
    std::uninitialized_move(begin_, end_, larger);
    Free();
    begin_ = larger;
    end_ = larger + count;
    limit_ = larger + 2 * count;
  }

  T* begin_;
  T* end_;
  T* limit_;
  alignas(T) std::byte storage_[kInline * sizeof(T)];
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_SMALL_VECTOR_H_
