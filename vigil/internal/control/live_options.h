// LiveOptions: the options of a running node. A change is validated as a whole before any part of
// it is applied.
//
// Thread-safety: thread-safe. Changes are applied one at a time; get() does not wait for them.
#ifndef VIGIL_INTERNAL_CONTROL_LIVE_OPTIONS_H_
#define VIGIL_INTERNAL_CONTROL_LIVE_OPTIONS_H_

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/base/logger.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/config/validation.h"
#include "vigil/internal/option_table.h"
#include "vigil/options.h"

namespace vigil {

class LiveOptions {
 public:
  // Hands valid options to the parts of the node. It cannot fail, and waits for neither the disk
  // nor the network.
  using Apply = std::function<void(const Options&)>;

  LiveOptions(const Options& opened, Apply apply, Logger logger)
      : apply_(std::move(apply)),
        logger_(std::move(logger)),
        options_(std::make_shared<const Options>(opened)) {}

  // Implements NodeAdmin::SetOptions. `members` is the current number of members in the group.
  absl::Status Set(const OptionChanges& changes, int members) {
    const MutexLock turn(update_mu_);
    const std::shared_ptr<const Options> before = get();
    const auto after = std::make_shared<const Options>(WithChanges(*before, changes));
    // Relax the checks that depend on the size of the group. A value that was valid before the
    // group shrank must not block other changes. As in Redis, a lone node may also require replicas
    // that have not joined yet.
    Options checked = *after;
    int& replicas = checked.min_replicas_to_write;
    if (replicas > 0 && (members <= 1 || replicas <= before->min_replicas_to_write)) replicas = 0;
    members = std::max(members, before->sentinel.quorum.value_or(0));
    if (const absl::Status s = ValidateInGroupOf(members, checked); !s.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(s.message(), "; nothing was changed"));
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
                 absl::StrCat("option ", name, " is '", text, "'; it was '", old.at(name), "'"));
    }
    return absl::OkStatus();
  }

  std::shared_ptr<const Options> get() const {
    const MutexLock lock(mu_);
    return options_;
  }

 private:
  const Apply apply_;
  const Logger logger_;
  Mutex update_mu_;  // Serializes calls of Set().
  mutable Mutex mu_;
  std::shared_ptr<const Options> options_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_LIVE_OPTIONS_H_
