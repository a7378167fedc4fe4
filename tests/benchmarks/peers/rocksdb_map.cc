#include "tests/benchmarks/peers/rocksdb_map.h"

#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/slice.h>

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "engine/rocksdb/files/db_pointer.h"
#include "tests/benchmarks/harness/must.h"

namespace vigil::bench {
namespace {

void MustBeOk(const rocksdb::Status& status) {
  if (!status.ok()) Must(absl::InternalError(status.ToString()));
}

}  // namespace

RocksdbMap::RocksdbMap(const std::string& dir) {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.compression = rocksdb::kNoCompression;
  options.write_buffer_size = 256 << 20;  // large enough to avoid a flush
  engine::DbPointer db = nullptr;
  MustBeOk(rocksdb::DB::Open(options, dir, &db));
  db_ = std::unique_ptr<rocksdb::DB>(std::move(db));
}

RocksdbMap::~RocksdbMap() = default;

void RocksdbMap::Set(std::string_view key, std::string_view value) {
  rocksdb::WriteOptions options;
  options.sync = true;
  MustBeOk(db_->Put(options, rocksdb::Slice(key.data(), key.size()),
                    rocksdb::Slice(value.data(), value.size())));
}

}  // namespace vigil::bench
