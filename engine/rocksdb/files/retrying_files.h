// RetryingFiles: a RocksDB file system that waits and retries when an operation fails for lack of
// space, descriptors or memory (engine/storage/shortage.h).
//
// RocksDB never sees such a failure. Its own recovery from a full disk does not cover descriptors
// or a torn write-ahead log, and stops all writes permanently after most errors.
//
// Only operations that are safe to repeat are retried: opening, renaming, linking, and writing at
// an offset. A sync is not retried. After a failed sync the kernel may have dropped the dirty
// pages, and the next sync would succeed without them.
//
// Operations on files outside the database's directory, such as a backup's, are not retried.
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

// Returns a RetryingFiles for the database in `dir`.
std::shared_ptr<rocksdb::FileSystem> NewRetryingFiles(
    const std::shared_ptr<rocksdb::FileSystem>& target, std::string dir,
    std::shared_ptr<Shortage> shortage);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_RETRYING_FILES_H_
