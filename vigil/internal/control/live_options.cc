#include "vigil/internal/control/live_options.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "vigil/internal/config/validation.h"
#include "vigil/internal/option_table.h"

namespace vigil {

absl::Status LiveOptions::Set(const OptionChanges& changes, int members) {
  const MutexLock turn(turn_);
  const std::shared_ptr<const Options> before = get();
  const auto after =
      std::make_shared<const Options>(WithChanges(*before, changes));
  // What was valid before the group shrank must not block other changes. And as in
  // Redis, a node that is alone may ask for replicas that are yet to come.
  Options checked = *after;
  int& replicas = checked.min_replicas_to_write;
  if (replicas > 0 &&
      (members <= 1 || replicas <= before->min_replicas_to_write))
    replicas = 0;
  members = std::max(members, before->sentinel.quorum.value_or(0));
  if (const absl::Status s = ValidateInGroupOf(members, checked); !s.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(s.message(), "; nothing was changed"));
  }
  apply_(*after);
  {
    const MutexLock lock(mu_);
    options_ = after;
  }
  const OptionTexts old = FormatOptions(*before);
  for (const auto& [name, text] : FormatOptions(*after)) {
    if (text == old.at(name)) continue;
    LogMessage(logger_, LogSeverity::kNotice,
               absl::StrCat("option ", name, " is '", text, "'; it was '",
                            old.at(name), "'"));
  }
  return absl::OkStatus();
}

std::shared_ptr<const Options> LiveOptions::get() const {
  const MutexLock lock(mu_);
  return options_;
}

}  // namespace vigil
