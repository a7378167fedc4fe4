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
#include <list>
#include <memory>
#include <string_view>

#include "engine/memory/buffer.h"
#include "engine/memory/large_memory.h"

namespace vigil::engine {

class Tombstones {
 public:
  struct Key {
    uint8_t database;
    std::string_view name;
  };

  void Add(uint8_t database, std::string_view name,
           const std::shared_ptr<LargeMemory>& memory) {
    const auto size = static_cast<uint32_t>(name.size());
    const size_t needed = sizeof(database) + sizeof(size) + size;
    if (blocks_.empty() || blocks_.back().room() < needed) {
      blocks_.emplace_back(std::max(kBlockBytes, needed), memory);
      bytes_ += sizeof(Buffer) + blocks_.back().capacity();
    }
    Buffer& block = blocks_.back();
    block.Append({reinterpret_cast<const char*>(&database), sizeof(database)});
    block.Append({reinterpret_cast<const char*>(&size), sizeof(size)});
    block.Append(name);
  }

  // Removes and returns the oldest key, which is valid until the next call.
  // REQUIRES: !empty().
  Key Take() {
    if (read_ == blocks_.front().size()) {
      bytes_ -= sizeof(Buffer) + blocks_.front().capacity();
      blocks_.pop_front();
      read_ = 0;
    }
    const std::string_view rest = blocks_.front().view().substr(read_);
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

  std::list<Buffer> blocks_;
  size_t read_ = 0;  // position in the first block
  size_t bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_TOMBSTONES_H_
