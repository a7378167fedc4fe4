// LoadRequest: what a GetOrLoad, blocking or asynchronous, says to the master
// (write/load_leases.h). Pure. Its commands refer to it.
#ifndef VIGIL_INTERNAL_READ_LOAD_REQUEST_H_
#define VIGIL_INTERNAL_READ_LOAD_REQUEST_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "vigil/internal/write/command.h"

namespace vigil {

struct LoadRequest {
  // How often a node claims again while another one loads.
  static constexpr absl::Duration kClaimInterval = absl::Milliseconds(20);

  // The answer to Acquire() or Claim(). Without a master, each node loads for itself.
  struct Grant {
    static Grant Of(const absl::StatusOr<Outcome>& answer) {
      return answer.ok() ? Grant{answer->first.size, answer->first.applied}
                         : Grant{};
    }

    uint64_t lease = 0;    // 0: none, so the value is not stored
    bool may_load = true;  // of Claim()
  };

  static absl::Status TimedOut() {
    return absl::DeadlineExceededError(
        "the loader of the key did not return in time; a later call loads "
        "again");
  }

  Command Acquire() const { return Make(Command::Kind::kLease, {}); }
  Command Claim() const {
    Command claim = Acquire();
    claim.ttl = std::max(options.timeout / 2, kClaimInterval);
    return claim;
  }
  // Stores `value`, or returns the one that a write has stored first. With null it only ends
  // the lease: no key both has version 0 and exists.
  Command Fill(uint64_t lease, const std::string* value) const {
    Command fill = Make(
        Command::Kind::kFill,
        value == nullptr ? Operation{.when = When::kIfPresent, .if_version = 0}
                         : Operation{.value = *value,
                                     .ttl = options.ttl,
                                     .when = When::kIfAbsent,
                                     .return_previous = true});
    fill.lease = lease;
    return fill;
  }
  Command Make(Command::Kind kind, Operation operation) const {
    operation.key = key;
    Command command = Command::Of(
        operation,
        WriteOptions{Ack::kMemory, options.timeout, options.database});
    command.kind = kind;
    return command;
  }

  std::string key;
  LoadOptions options;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_LOAD_REQUEST_H_
