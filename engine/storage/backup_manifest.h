// BackupManifest: the list of what a backup holds, and its text form.
//
//   vigil-backup 1
//   label group my%20group
//   checkpoint 1000
//   last 1234
//   file 000012.sst 40961 9c3a3f5e01b2c4d7
//   end 5be07a10f2c38e44
//
// In names and values, spaces, '%' and bytes that are not printable ASCII are written as %XX.
// Checksums are 64-bit XXH3; the last line has the checksum of all lines before it. Each manifest
// has exactly one text form, and the decoder accepts no other.
#ifndef VIGIL_ENGINE_STORAGE_BACKUP_MANIFEST_H_
#define VIGIL_ENGINE_STORAGE_BACKUP_MANIFEST_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

struct BackupFile {
  std::string name;  // The file's name within the backup's directory.
  uint64_t bytes = 0;
  uint64_t checksum = 0;

  friend bool operator==(const BackupFile&, const BackupFile&) = default;
};

struct BackupManifest {
  MetaMap labels;           // Labels that the caller supplies to identify the data.
  uint64_t checkpoint = 0;  // The index up to which the backup's snapshot is complete.
  uint64_t last_index = 0;  // The last index of the backup's log.
  std::vector<BackupFile> files;

  uint64_t bytes() const;
  friend bool operator==(const BackupManifest&, const BackupManifest&) = default;
};

// A label that the engine adds: the approximate number of keys, in decimal.
inline constexpr std::string_view kKeysLabel = "keys";
// Returns the value of kKeysLabel, or 0 if the label is missing.
uint64_t KeysIn(const MetaMap& labels);

std::string EncodeBackupManifest(const BackupManifest& manifest);

// Parses a manifest. Returns kFailedPrecondition if `text` is not a backup manifest or has an
// unknown format. Returns kDataLoss if the manifest is damaged.
absl::StatusOr<BackupManifest> DecodeBackupManifest(std::string_view text);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_BACKUP_MANIFEST_H_
