// LoadRequest: what a GetOrLoad, blocking or asynchronous, says to the master
// (write/load_leases.h). Pure. Its commands refer to it.
#ifndef VIGIL_INTERNAL_LOAD_REQUEST_H_
#define VIGIL_INTERNAL_LOAD_REQUEST_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/command/command.h"
#include "vigil/operation.h"

namespace vigil {

struct LoadRequest {
  using Command = internal::Command;
  using Outcome = internal::Outcome;

  // How often a node claims again while another one loads.
  static constexpr absl::Duration kClaimInterval = absl::Milliseconds(20);

  // The answer to Acquire() or Claim(). Without a master, each node loads for itself.
  struct Grant {
    static Grant Of(const absl::StatusOr<Outcome>& answer) {
      if (!answer.ok()) return {};
      internal::TupleReader in(answer->tuple.view());
      return {in.Unsigned(), in.Bool()};
    }

    uint64_t lease = 0;    // 0: none, so the value is not stored
    bool may_load = true;  // of Claim()
  };

  static absl::Status TimedOut() {
    return absl::DeadlineExceededError(
        "the loader of the key did not return in time; a later call loads "
        "again");
  }

  internal::Request Acquire() const {
    return internal::Request(Make(Command::Kind::kLease));
  }
  internal::Request Claim() const {
    return internal::Request(Make(Command::Kind::kLease),
                             std::max(options.timeout / 2, kClaimInterval));
  }
  // Stores `value`, or returns the one that a write has stored first. With null it only ends
  // the lease.
  internal::Request Fill(uint64_t lease, const std::string* value) const {
    Command fill = Make(Command::Kind::kFill);
    if (value != nullptr) fill.value = *value;
    return internal::Request(fill, lease, value != nullptr, options.ttl);
  }
  Command Make(Command::Kind kind) const {
    return {.kind = kind,
            .key = {key, {options.database}},
            .timeout = options.timeout};
  }

  std::string key;
  LoadOptions options;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_LOAD_REQUEST_H_
