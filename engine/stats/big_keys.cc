#include "engine/stats/big_keys.h"

#include <algorithm>

namespace vigil::engine {
namespace {

// The order of the heap and of Top().
bool Larger(const BigKey& a, const BigKey& b) { return a.bytes > b.bytes; }

}  // namespace

void BigKeys::Add(uint8_t database, std::string_view key, size_t value_bytes) {
  const size_t bytes = key.size() + value_bytes;
  if (heap_.size() == capacity_) {
    if (bytes <= heap_.front().bytes) return;
    std::pop_heap(heap_.begin(), heap_.end(), Larger);
    heap_.pop_back();
  }
  heap_.push_back({.database = database,
                   .key = std::string(key.substr(0, kKeyBytes)),
                   .bytes = bytes});
  std::push_heap(heap_.begin(), heap_.end(), Larger);
}

std::vector<BigKey> BigKeys::Top() const {
  std::vector<BigKey> top = heap_;
  std::sort(top.begin(), top.end(), Larger);
  return top;
}

}  // namespace vigil::engine
