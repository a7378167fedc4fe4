// The arguments and the result of Admin::Recover.
#ifndef VIGIL_RECOVERY_H_
#define VIGIL_RECOVERY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "vigil/duration.h"

#pragma GCC visibility push(default)
namespace vigil {

struct RecoveryReport {
  // Names. The survivors are the members from now on; the lost ones are removed.
  std::vector<std::string> survivors = {};
  std::vector<std::string> lost = {};
  // The survivor with the newest data, and the last record that it had when the
  // call began. The group goes on from there.
  std::string master = {};
  uint64_t epoch = 0;
  uint64_t index = 0;
  // Which acknowledged writes may be missing, and why. Empty: none that a quorum
  // held.
  std::string possible_loss = {};
};

struct RecoverOptions {
  // Only report what a recovery would do now.
  bool dry_run = false;
  // More than 24 hours count as 24 hours.
  Duration timeout = absl::Seconds(60);
  // The report of a dry run that somebody has agreed to. If the survivors are no
  // longer these, or have less data, the call fails with kAborted.
  std::optional<RecoveryReport> confirmed = {};
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECOVERY_H_
