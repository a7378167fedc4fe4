// The functions through which a node syncs its files and reads its machine's boot ID, for
// power_supply.h.
#include <dlfcn.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "tests/cluster/chaos/power_supply.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::chaos {
namespace {

// Null in the supervisor, which sets the variable only after it has started.
const char* power_folder = nullptr;

[[gnu::constructor]] void FindPowerFolder() { power_folder = std::getenv(kPowerVariable); }

// Returns the offset at which the zeros at the end of the file begin.
uint64_t StartOfZeros(int fd, uint64_t length) {
  constexpr size_t kChunkBytes = 16 << 10;
  static const char zeros[kChunkBytes] = {};
  char chunk[kChunkBytes];
  for (uint64_t end = length; end > 0;) {
    const uint64_t begin = end - std::min<uint64_t>(end, kChunkBytes);
    const ssize_t got = pread(fd, chunk, end - begin, static_cast<off_t>(begin));
    if (got < 0) std::abort();
    if (std::memcmp(chunk, zeros, got) != 0)
      return begin + std::string_view(chunk, got).find_last_not_of('\0') + 1;
    end = begin;
  }
  return 0;
}

// Returns what a sync of `fd` covers if it begins now.
SyncReceipt Measure(int fd) {
  // `fd` may be open only for writing.
  const process::UniqueFd file(
      open(absl::StrCat("/proc/self/fd/", fd).c_str(), O_RDONLY | O_CLOEXEC));
  SyncReceipt receipt;
  const off_t length = lseek(file.get(), 0, SEEK_END);
  if (length < 0) std::abort();
  receipt.length = length;
  receipt.zeros_from = StartOfZeros(file.get(), receipt.length);
  if (pread(file.get(), receipt.head, sizeof receipt.head, 0) < 0) std::abort();
  return receipt;
}

int SyncWithReceipt(int fd, int (*real)(int)) {
  struct statx file = {};
  if (power_folder == nullptr || statx(fd, "", AT_EMPTY_PATH, kReceiptFields, &file) != 0 ||
      !S_ISREG(file.stx_mode))
    return real(fd);
  // If two threads sync one file, the older receipt must not replace the newer one.
  static std::array<std::mutex, 61> by_inode;
  const std::lock_guard lock(by_inode[file.stx_ino % by_inode.size()]);
  const SyncReceipt receipt = Measure(fd);
  if (real(fd) != 0) return -1;
  const std::string path = absl::StrCat(power_folder, "/", ReceiptName(file));
  const process::UniqueFd out(open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  // Without the receipt, a cut would lose synced data, and the run would blame the product.
  if (write(out.get(), &receipt, sizeof receipt) != sizeof receipt) std::abort();
  return 0;
}

}  // namespace
}  // namespace vigil::chaos

#pragma GCC visibility push(default)
extern "C" {

int fsync(int fd) {
  static const auto real = reinterpret_cast<int (*)(int)>(dlsym(RTLD_NEXT, "fsync"));
  return vigil::chaos::SyncWithReceipt(fd, real);
}

int fdatasync(int fd) {
  static const auto real = reinterpret_cast<int (*)(int)>(dlsym(RTLD_NEXT, "fdatasync"));
  return vigil::chaos::SyncWithReceipt(fd, real);
}

FILE* fopen(const char* path, const char* mode) {
  static const auto real =
      reinterpret_cast<FILE* (*)(const char*, const char*)>(dlsym(RTLD_NEXT, "fopen"));
  const char* const folder = vigil::chaos::power_folder;
  if (folder == nullptr || std::string_view(path) != "/proc/sys/kernel/random/boot_id")
    return real(path, mode);
  return real(absl::StrCat(folder, "/", vigil::chaos::kBootIdFile).c_str(), mode);
}

}  // extern "C"
#pragma GCC visibility pop
