// DatabaseMap maps the application's database numbers to physical databases (databases.h).
//
// Thread-safety: any thread may call Get(). The map changes only while all shards are locked, so it
// is current and consistent under any shard's lock. A number that was read without a lock must be
// checked again under a lock.
#ifndef VIGIL_ENGINE_KEYSPACE_DATABASE_MAP_H_
#define VIGIL_ENGINE_KEYSPACE_DATABASE_MAP_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/record/databases.h"

namespace vigil::engine {

class DatabaseMap {
 public:
  DatabaseMap() { Set({}); }

  uint8_t Get(int logical) const {
    return physical_[static_cast<size_t>(logical)].load(std::memory_order_relaxed);
  }
  // Numbers that `bytes` does not cover map to themselves.
  void Set(std::string_view bytes) {
    bytes = bytes.substr(0, kDatabasesMax);
    for (size_t i = 0; i < physical_.size(); ++i)
      physical_[i] = static_cast<uint8_t>(i < bytes.size() ? bytes[i] : i);
  }
  std::string Bytes() const {
    std::string bytes;
    for (int i = 0; i < kDatabasesMax; ++i) bytes.push_back(static_cast<char>(Get(i)));
    return bytes;
  }

 private:
  // The last element is for kCacheDatabase, which always maps to itself.
  std::array<std::atomic<uint8_t>, kDatabasesMax + 1> physical_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_DATABASE_MAP_H_
