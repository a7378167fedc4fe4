// LiveOptions: the options of a running node. It validates a change as a whole,
// and only then has it applied.
//
// Thread-safety: thread-safe. Changes are applied one at a time; get() does not
// wait for them.
#ifndef VIGIL_INTERNAL_CONTROL_LIVE_OPTIONS_H_
#define VIGIL_INTERNAL_CONTROL_LIVE_OPTIONS_H_

#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "engine/base/logger.h"
#include "engine/base/mutex.h"
#include "vigil/options.h"

namespace vigil {

class LiveOptions {
 public:
  // Hands valid options to the parts of the node. It cannot fail, and waits for
  // neither the disk nor the network.
  using Apply = std::function<void(const Options&)>;

  LiveOptions(const Options& opened, Apply apply, Logger logger)
      : apply_(std::move(apply)),
        logger_(std::move(logger)),
        options_(std::make_shared<const Options>(opened)) {}

  // As NodeAdmin::SetOptions. `members`: how many the group has now.
  absl::Status Set(const OptionChanges& changes, int members);
  std::shared_ptr<const Options> get() const;

 private:
  const Apply apply_;
  const Logger logger_;
  Mutex turn_;  // held during a change
  mutable Mutex mu_;
  std::shared_ptr<const Options> options_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_LIVE_OPTIONS_H_
