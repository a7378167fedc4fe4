// Recognises the files of a storage in its directory, and moves them aside if they are damaged.
#ifndef VIGIL_ENGINE_ROCKSDB_OWN_FILES_H_
#define VIGIL_ENGINE_ROCKSDB_OWN_FILES_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/logger.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// What a file or folder in a data_dir belongs to.
enum class FileKind {
  kStorage,  // The database. A repair moves these files aside.
  kDamaged,  // A folder with the database from before a repair.
  kNode,     // Another part of Vigil.
  kVolume,   // The file system, which creates some names in its root.
  kForeign,
};

// This function is the one list of all that Vigil puts into a data_dir (engine/directory.md).
FileKind KindOfFile(const std::string& name);

// Moves the storage's files in `dir` into the subfolder `damaged`, and returns that folder. `dir`
// itself is not renamed, because it may be a mount point. Afterwards `dir` opens as an empty
// directory. After a crash it is empty or still damaged, and the next call continues the move.
//
// The folder of an earlier repair is renamed to `damaged.1`, or gets the next free number. It is
// not removed, because the damaged files do not show whether that earlier repair was completed.
// Errors: those of DirectoryLock::Acquire, and kInternal.
absl::StatusOr<std::string> SetDamagedFilesAside(const std::string& dir);

// DamagedFolders manages the folders that hold a storage's damaged files from before a repair. The
// folders are kept for the operator while there is room. They are never removed before the damaged
// data have been completely replaced. AreReplaced() decides that from the storage's current
// metadata.
//
// Thread-compatible.
class DamagedFolders {
 public:
  DamagedFolders(std::string dir, Logger logger)
      : dir_(std::move(dir)), logger_(std::move(logger)) {}

  void set_judge(RepairJudge judge) { judge_ = judge; }
  // Set while replacement data are being written. Until they are committed, the metadata still
  // describe the damaged data.
  void set_replacement_is_staged(bool staged) { staged_ = staged; }

  bool empty() const { return Paths().empty(); }
  bool AreReplaced(const MetaMap& meta) const {
    return !staged_ && judge_ != nullptr && judge_(meta);
  }
  // Removes the folders, and logs each removal with `reason`. Returns true if any was removed.
  // REQUIRES: AreReplaced() is true for metadata that have been synced.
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
