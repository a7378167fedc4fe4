// The Storage of a node on disk: one RocksDB database in its data_dir.
#ifndef VIGIL_ENGINE_ROCKSDB_STORAGE_H_
#define VIGIL_ENGINE_ROCKSDB_STORAGE_H_

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "engine/base/logger.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// Opens the data in `dir`, which is created if its parent exists. If a crash tore the end of the
// log, the torn end is truncated and reported to `logger`. Nothing else is ever discarded. The
// write buffers are sized according to the engine's `max_memory`.
//   kFailedPrecondition  another node has `dir` open, in this process or another;
//                        or it holds something other than the data of a node;
//                        or its format is unknown to this version, or to its RocksDB; or
//                        `check_meta` refuses it
//   kInternal            a file cannot be read, for example because of an I/O error
//   kPermissionDenied    `dir` cannot be created or written
//   kResourceExhausted   disk space or file descriptors have run out
//   kDataLoss            `dir` is damaged: data that were durable are unreadable
absl::StatusOr<std::unique_ptr<Storage>> OpenRocksDbStorage(const std::string& dir,
                                                            const Logger& logger = {},
                                                            size_t max_memory = 0,
                                                            MetaCheck check_meta = nullptr);

// For tests, which can choose more options (open.h).
struct RocksDbOptions;
absl::StatusOr<std::unique_ptr<Storage>> OpenRocksDbStorage(const std::string& dir,
                                                            const RocksDbOptions& options);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_STORAGE_H_
