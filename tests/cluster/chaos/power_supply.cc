#include "tests/cluster/chaos/power_supply.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "tests/support/process/unique_fd.h"

namespace vigil::chaos {

absl::Status PowerSupply::Boot() {
  if (mkdir(folder_.c_str(), 0700) != 0 && errno != EEXIST)
    return absl::ErrnoToStatus(errno, folder_);
  std::ofstream file(absl::StrCat(folder_, "/", kBootIdFile));
  file << "boot-" << ++boots_ << std::flush;
  if (!file || setenv(kPowerVariable, folder_.c_str(), 1) != 0)
    return absl::ErrnoToStatus(errno, folder_);
  return absl::OkStatus();
}

absl::Status PowerSupply::LoseUnsynced(const std::string& dir) const {
  absl::Status status;
  std::error_code error;
  for (const auto& file : std::filesystem::recursive_directory_iterator(dir, error)) {
    if (file.is_regular_file()) status.Update(RevertFile(file.path()));
  }
  return error ? absl::InternalError(dir + ": " + error.message()) : status;
}

absl::Status PowerSupply::RevertFile(const std::string& path) const {
  const process::UniqueFd file(open(path.c_str(), O_WRONLY | O_CLOEXEC));
  struct statx now = {};
  if (!file.valid() || statx(file.get(), "", AT_EMPTY_PATH, kReceiptFields, &now) != 0)
    return absl::ErrnoToStatus(errno, path);

  SyncReceipt synced;  // A file without a receipt was never synced, and so becomes empty.
  std::ifstream(absl::StrCat(folder_, "/", ReceiptName(now)), std::ios::binary)
      .read(reinterpret_cast<char*>(&synced), sizeof synced);
  const auto head = static_cast<ssize_t>(std::min<uint64_t>(synced.length, sizeof synced.head));
  if (ftruncate(file.get(), static_cast<off_t>(synced.zeros_from)) != 0 ||
      ftruncate(file.get(), static_cast<off_t>(synced.length)) != 0 ||
      pwrite(file.get(), synced.head, head, 0) != head)
    return absl::ErrnoToStatus(errno, path);
  return absl::OkStatus();
}

}  // namespace vigil::chaos
