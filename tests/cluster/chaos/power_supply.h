// PowerSupply: cuts the power of all machines of a chaos run.
//
// The program `chaos` has its own fsync and fdatasync (interposed_disk.cc). For each file they keep
// a *receipt* that says what the last sync has covered. A cut reduces every file to that, and gives
// the machines a new boot ID. So all data that were not synced are lost. Changes to directories
// survive; tests/engine/rocksdb/fault_files.h also loses those, and tears writes.
//
// Thread-safety: none.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_POWER_SUPPLY_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_POWER_SUPPLY_H_

#include <sys/stat.h>

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace vigil::chaos {

// Names the folder that has the receipts and the boot ID.
inline constexpr char kPowerVariable[] = "VIGIL_CHAOS_POWER";
inline constexpr char kBootIdFile[] = "boot_id";

// A node appends to its files, with two exceptions. It overwrites the zeros that it has written ahead
// in a write-ahead log, and it overwrites the few bytes of its SyncedMark.
struct SyncReceipt {
  uint64_t length = 0;
  uint64_t zeros_from = 0;  // The file had only zeros from here to `length`.
  char head[128] = {};      // The file's first bytes.
};

// A receipt must follow its file through a rename, but not pass to a new file with the same inode.
inline constexpr unsigned kReceiptFields = STATX_TYPE | STATX_INO | STATX_BTIME;
inline std::string ReceiptName(const struct statx& file) {
  return absl::StrCat(file.stx_dev_major, "-", file.stx_dev_minor, "-", file.stx_ino, "-",
                      file.stx_btime.tv_sec, "-", file.stx_btime.tv_nsec);
}

class PowerSupply {
 public:
  explicit PowerSupply(std::string folder) : folder_(std::move(folder)) {}

  // Gives a new boot ID to the processes that are started from now on, and makes them keep
  // receipts.
  absl::Status Boot();
  // Removes all that was not synced from the files below `dir`. REQUIRES: no process uses them.
  absl::Status LoseUnsynced(const std::string& dir) const;

 private:
  absl::Status RevertFile(const std::string& path) const;

  const std::string folder_;
  int boots_ = 0;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_POWER_SUPPLY_H_
