#include "vigil/internal/config/boot_identity.h"

#include "absl/strings/str_cat.h"
#include "engine/base/input_file.h"
#include "engine/base/random.h"

namespace vigil {

std::string BootIdentity() {
  const std::string line =
      ReadWholeFile("/proc/sys/kernel/random/boot_id").value_or("");
  const std::string word = line.substr(0, line.find('\n'));
  return word.empty() ? absl::StrCat("unknown-", RandomFromSystem()) : word;
}

}  // namespace vigil
