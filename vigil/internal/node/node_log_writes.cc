#include <filesystem>
#include <system_error>

#include "engine/rocksdb/storage.h"
#include "engine/storage/log_search.h"
#include "vigil/internal/log_writes.h"
#include "vigil/internal/node/node_impl.h"

namespace vigil {

bool MayHaveWrites(const Node& node) {
  const NodeImpl& self = NodeImpl::Of(node);
  return self.guard_.refuses() ||
         engine::MayHaveWritesAfter(0, [&](uint64_t from, size_t bytes_max) {
           return self.parts_->engine->ReadLog(from, bytes_max);
         });
}

bool MayHaveWritesAfter(uint64_t index, const std::string& data_dir) {
  std::error_code error;
  if (!std::filesystem::exists(data_dir, error)) return bool{error};
  const auto opened = engine::OpenRocksDbStorage(data_dir);
  if (!opened.ok()) return true;
  engine::Storage& storage = **opened;
  return engine::MayHaveWritesAfter(
      index, [&](uint64_t from, size_t bytes_max) {
        auto slice = storage.ReadLog(from, bytes_max);
        // A storage drops no record above its checkpoint.
        if (absl::IsOutOfRange(slice.status()) && from > storage.checkpoint())
          slice = engine::LogSlice{};
        return slice;
      });
}

}  // namespace vigil
