// RetryingFiles: RocksDB's file system, in which an operation that lacks space,
// descriptors or memory waits, and is repeated (engine/storage/shortage.h).
//
// RocksDB never learns of it. Its own recovery from a full disk does not cover
// descriptors or a torn write-ahead log, and stops all writes for good after
// most errors.
//
// Only what can be repeated exactly is: opening, naming, and writing at an
// offset. A sync is not: after a failed one the kernel may have dropped the
// pages, and the next one would succeed without them.
//
// Files outside the database's directory, those of a backup, do not wait.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_RETRYING_FILES_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_RETRYING_FILES_H_

#include <memory>
#include <string>

#include "engine/storage/shortage.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

// Whether `s` is ENOSPC, EDQUOT, EMFILE, ENFILE or ENOMEM.
bool IsShortage(const rocksdb::Status& s);

// For the database in `dir`.
std::shared_ptr<rocksdb::FileSystem> NewRetryingFiles(
    const std::shared_ptr<rocksdb::FileSystem>& target, std::string dir,
    std::shared_ptr<Shortage> shortage);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_RETRYING_FILES_H_
