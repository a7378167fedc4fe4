// Published<T> holds a value that is read very often, and changes only a few times per process.
//
// It uses read-copy-update without reclamation. A read costs one load, and the reader may keep the
// value for as long as it likes. In exchange, every distinct value stays in memory.
//
// Thread-safety: any thread may call get(). Only one thread at a time may call Set().
#ifndef VIGIL_ENGINE_CONCURRENCY_PUBLISHED_H_
#define VIGIL_ENGINE_CONCURRENCY_PUBLISHED_H_

#include <algorithm>
#include <atomic>
#include <forward_list>

namespace vigil {

template <typename T>
class Published {
 public:
  explicit Published(const T& first) { Set(first); }

  // The reference stays valid, and keeps its value, as long as this object lives.
  const T& get() const { return *newest_.load(std::memory_order_acquire); }

  void Set(const T& value) {
    const auto known = std::ranges::find(all_, value);
    newest_.store(known != all_.end() ? &*known : &all_.emplace_front(value),
                  std::memory_order_release);
  }

 private:
  std::atomic<const T*> newest_;
  std::forward_list<T> all_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_PUBLISHED_H_
