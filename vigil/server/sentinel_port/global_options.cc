#include "vigil/server/sentinel_port/global_options.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "engine/record/glob.h"

namespace vigil::redis {

Endpoint GlobalOptions::announce() const {
  const MutexLock lock(mutex_);
  return config_.announce;
}

std::map<std::string, std::string> GlobalOptions::Get(
    const std::vector<std::string>& patterns) const {
  std::map<std::string, std::string> found;
  const MutexLock lock(mutex_);
  for (const auto& [name, value] : config_.Globals()) {
    for (const std::string& pattern : patterns) {
      if (engine::Glob(absl::AsciiStrToLower(pattern), name.size()).Matches(name))
        found[name] = value;
    }
  }
  return found;
}

absl::Status GlobalOptions::Set(const std::vector<std::string>& words) {
  if (words.size() % 2 != 0)
    return absl::InvalidArgumentError("Missing argument '" + words.back() + "' value");
  const MutexLock lock(mutex_);
  SentinelConfig config = config_;
  std::vector<std::string> changed = changed_;
  for (size_t i = 0; i < words.size(); i += 2) {
    const std::string option = absl::AsciiStrToLower(words[i]);
    const absl::Status status = config.Set(option, words[i + 1]);
    if (absl::IsNotFound(status)) {
      return absl::InvalidArgumentError("Invalid argument '" + option + "' to SENTINEL CONFIG SET");
    }
    // The error does not repeat the value, which may be a password.
    if (!status.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("Invalid value to SENTINEL CONFIG SET '", option, "': ", status.message()));
    }
    if (std::ranges::count(changed, option) == 0) changed.push_back(option);
  }
  config_ = std::move(config);
  changed_ = std::move(changed);
  return absl::OkStatus();
}

absl::StatusOr<std::string> GlobalOptions::Rewrite(ConfigSource source) const {
  // RewriteGlobals reads included files, so it must not run under the lock.
  const auto [config, changed] = [this] {
    const MutexLock lock(mutex_);
    return std::pair(config_, changed_);
  }();
  return RewriteGlobals(config, changed, std::move(source));
}

}  // namespace vigil::redis
