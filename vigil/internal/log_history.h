// What vigil-cli needs to undo a mistake (docs/recovery.md). Like hooks.h, this header is not
// installed, but a shared libvigil exports what it declares.
//
// `dir` is a backup, or the data_dir of a node that is stopped. The functions never change `dir`.
// They are thread-safe, and their errors are those of engine/rocksdb/log_history.h.
#ifndef VIGIL_INTERNAL_LOG_HISTORY_H_
#define VIGIL_INTERNAL_LOG_HISTORY_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "vigil/change.h"
#include "vigil/options.h"
#include "vigil/task.h"

#pragma GCC visibility push(default)
namespace vigil {

// The views are valid during the call that receives them.
struct LoggedChange {
  uint64_t index;
  ChangeKind kind;
  int database;
  std::string_view key;
  std::string_view element;  // The name of the field or the member, if a collection has changed.
  std::string_view value;
};

// RestoreToIndex accepts these two indexes, and all between them.
struct RestorableRange {
  uint64_t oldest;
  uint64_t newest;
};

// Calls `visit` for each change that a restore could undo, the oldest first. `kinds` is as in
// WatchOptions.
absl::StatusOr<RestorableRange> ReadLogHistory(const std::string& dir, uint32_t kinds,
                                               absl::FunctionRef<void(const LoggedChange&)> visit);

// Works like RestoreBackup, but restores the data as they were right after the record `index`.
// The copy gets a new lineage, so all other members of its group must start empty.
absl::Status RestoreToIndex(const std::string& dir, uint64_t index, const Options& node,
                            const TaskOptions& options);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_LOG_HISTORY_H_
