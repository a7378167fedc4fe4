// Tombstones: the names of deleted keys whose rows on disk must still be deleted.
//
// Packed, with a few bytes beside each name, because a cache of small values
// evicts many keys.
//
// Thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_TOMBSTONES_H_
#define VIGIL_ENGINE_KEYSPACE_TOMBSTONES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <string>
#include <string_view>

namespace vigil::engine {

class Tombstones {
 public:
  struct Key {
    uint8_t database;
    std::string_view name;
  };

  void Add(uint8_t database, std::string_view name) {
    const auto size = static_cast<uint32_t>(name.size());
    const size_t needed = sizeof(database) + sizeof(size) + size;
    if (blocks_.empty() ||
        blocks_.back().capacity() - blocks_.back().size() < needed) {
      blocks_.emplace_back().reserve(std::max(kBlockBytes, needed));
      bytes_ += sizeof(std::string) + blocks_.back().capacity();
    }
    std::string& block = blocks_.back();
    block.push_back(static_cast<char>(database));
    block.append(reinterpret_cast<const char*>(&size), sizeof(size));
    block.append(name);
  }

  // Removes and returns the oldest key, which is valid until the next call.
  // REQUIRES: !empty().
  Key Take() {
    if (read_ == blocks_.front().size()) {
      bytes_ -= sizeof(std::string) + blocks_.front().capacity();
      blocks_.pop_front();
      read_ = 0;
    }
    const std::string_view rest =
        std::string_view(blocks_.front()).substr(read_);
    uint32_t size;
    std::memcpy(&size, rest.data() + 1, sizeof(size));
    read_ += 1 + sizeof(size) + size;
    return {static_cast<uint8_t>(rest[0]), rest.substr(1 + sizeof(size), size)};
  }

  bool empty() const {
    return blocks_.empty() ||
           (blocks_.size() == 1 && read_ == blocks_.front().size());
  }
  size_t bytes() const { return bytes_; }

 private:
  // Many small blocks: a single buffer would be copied as a whole when it
  // grows.
  static constexpr size_t kBlockBytes = 1000;

  std::deque<std::string> blocks_;
  size_t read_ = 0;  // position in the first block
  size_t bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_TOMBSTONES_H_
