// BigKeys: finds the largest of all entries, like `redis-cli --bigkeys`.
//
// Pure, thread-compatible. Each background scan (big_key_scanner.h) passes all entries to a new
// BigKeys object, which then replaces the object of the previous scan.
// Memory: capacity * (kKeyBytes + about 60 bytes).
#ifndef VIGIL_ENGINE_STATS_BIG_KEYS_H_
#define VIGIL_ENGINE_STATS_BIG_KEYS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/status.h"

namespace vigil::engine {

class BigKeys {
 public:
  static constexpr size_t kKeyBytes = 128;

  BigKeys() : BigKeys(16) {}
  // REQUIRES: capacity > 0.
  explicit BigKeys(size_t capacity) : capacity_(capacity) {}

  void Add(uint8_t database, std::string_view key, size_t value_bytes) {
    const size_t bytes = key.size() + value_bytes;
    if (heap_.size() == capacity_) {
      if (bytes <= heap_.front().bytes) return;
      std::pop_heap(heap_.begin(), heap_.end(), Larger);
      heap_.pop_back();
    }
    heap_.push_back(
        {.database = database, .key = std::string(key.substr(0, kKeyBytes)), .bytes = bytes});
    std::push_heap(heap_.begin(), heap_.end(), Larger);
  }

  // The largest entries, the largest first.
  std::vector<BigKey> Top() const {
    std::vector<BigKey> top = heap_;
    std::sort(top.begin(), top.end(), Larger);
    return top;
  }

 private:
  // The comparator for the heap and for Top().
  static bool Larger(const BigKey& a, const BigKey& b) { return a.bytes > b.bytes; }

  size_t capacity_;
  std::vector<BigKey> heap_;  // A min-heap, with the smallest entry at the front.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_BIG_KEYS_H_
