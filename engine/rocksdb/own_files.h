// The files that a storage has in its directory, and what becomes of them if they cannot be opened.
#ifndef VIGIL_ENGINE_ROCKSDB_OWN_FILES_H_
#define VIGIL_ENGINE_ROCKSDB_OWN_FILES_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/logger.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// Whether a storage makes files of that name. They may be there before CURRENT is.
bool IsOurFile(const std::string& name);

// Whether a storage keeps damaged files in a folder of that name.
bool IsDamagedFolder(const std::string& name);

// Moves the storage's files in `dir` into its folder `damaged`. `dir` itself may be a mount point.
// Afterwards `dir` opens as an empty directory. After a crash it is empty or still damaged, and
// the next call goes on. Returns the folder.
//
// The folder of an earlier repair becomes `damaged.1`, or gets the next free number. It is not
// removed, because damaged files cannot tell whether they were its complete replacement.
// Errors: as DirectoryLock::Acquire; kInternal.
absl::StatusOr<std::string> SetDamagedFilesAside(const std::string& dir);

// DamagedFolders: the folders in which a storage keeps its files from before a repair. They stay
// for the operator while there is room, and are never removed before their replacement is
// complete. `meta` is always the storage's present named values.
//
// Thread-compatible.
class DamagedFolders {
 public:
  DamagedFolders(std::string dir, Logger logger)
      : dir_(std::move(dir)), logger_(std::move(logger)) {}

  void set_judge(RepairJudge judge) { judge_ = judge; }
  // Meanwhile the named values still describe the damaged data.
  void set_replacement_is_staged(bool staged) { staged_ = staged; }

  bool empty() const { return Paths().empty(); }
  bool AreReplaced(const MetaMap& meta) const {
    return !staged_ && judge_ != nullptr && judge_(meta);
  }
  // Logs each folder with `reason`. Returns whether any was removed.
  // REQUIRES: AreReplaced(), by named values that are synced.
  bool Remove(const std::string& reason);

 private:
  std::vector<std::string> Paths() const;

  const std::string dir_;
  const Logger logger_;
  RepairJudge judge_ = nullptr;
  bool staged_ = false;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_OWN_FILES_H_
