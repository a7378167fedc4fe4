// DbPointer: the pointer that rocksdb::DB::Open fills in. Move it into a
// std::unique_ptr<rocksdb::DB>, which works with every version of RocksDB.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_DB_POINTER_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_DB_POINTER_H_

#include <memory>

#include "rocksdb/db.h"
#include "rocksdb/version.h"

namespace vigil::engine {

#if ROCKSDB_MAJOR >= 10
using DbPointer = std::unique_ptr<rocksdb::DB>;
#else
using DbPointer = rocksdb::DB*;
#endif

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_DB_POINTER_H_
