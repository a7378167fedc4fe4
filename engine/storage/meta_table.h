// MetaTable caches a node's named metadata values, such as its identity and its vote, in memory.
//
// A value is written to the storage first, so only durable values can be read.
//
// Thread-safety: thread-safe, one writer per name.
// Lifetime: `storage` must outlive the table.
#ifndef VIGIL_ENGINE_STORAGE_META_TABLE_H_
#define VIGIL_ENGINE_STORAGE_META_TABLE_H_

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/concurrency/mutex.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class MetaTable {
 public:
  // `storage` may be null: then the values are in memory only.
  MetaTable(Storage* storage, MetaMap values) : storage_(storage), values_(std::move(values)) {}

  // Returns an empty string if `name` was never written.
  std::string Read(std::string_view name) const {
    MutexLock lock(mu_);
    const auto it = values_.find(std::string(name));
    return it == values_.end() ? std::string() : it->second;
  }

  // Returns when the value is durable; Read() does not return it before.
  absl::Status Write(std::string_view name, std::string_view value) {
    if (storage_ != nullptr) {
      if (absl::Status s = storage_->WriteMeta(name, value); !s.ok()) return s;
    }
    Adopt({{std::string(name), std::string(value)}});
    return absl::OkStatus();
  }

  // Adds values that are already in the storage.
  void Adopt(const MetaMap& values) {
    MutexLock lock(mu_);
    for (const auto& [name, value] : values) values_[name] = value;
  }

 private:
  Storage* const storage_;
  mutable Mutex mu_;
  MetaMap values_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_META_TABLE_H_
