// Tells one boot of the machine from another.
#ifndef VIGIL_ENGINE_BASE_BOOT_IDENTITY_H_
#define VIGIL_ENGINE_BASE_BOOT_IDENTITY_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "engine/base/input_file.h"
#include "engine/base/random.h"

namespace vigil {

// Returns an ID of the machine's current boot. If the ID changes, data that was not synced may be
// lost. If the system provides no boot ID, returns a new random ID on each call. That is safe,
// because it looks like a reboot.
inline std::string BootIdentity() {
  const std::string line = ReadWholeFile("/proc/sys/kernel/random/boot_id").value_or("");
  const std::string word = line.substr(0, line.find('\n'));
  return word.empty() ? absl::StrCat("unknown-", RandomFromSystem()) : word;
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_BOOT_IDENTITY_H_
