// Published<T>: a value that is read very often, and changes a few times in the life of a process.
//
// Read-copy-update without reclamation: a reader pays one load, and keeps a consistent value for as
// long as it likes. So each distinct value stays in memory.
//
// Thread-safety: get() from any thread; Set() has one caller at a time.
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
