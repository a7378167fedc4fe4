// Witness: lets a group of two members fail over. It holds no data and opens no port. Run it
// in any process on a third machine:
//
//   auto witness = vigil::Witness::Start({.group = "shop",
//                                         .addresses = {"shop-a.internal:7001", "shop-b.internal:7001"}});
//
// When one member and the witness both see the other member down, the first becomes master.
// It has every quorum write. It takes writes with weaker Acks, and serves plain reads.
// Whatever needs a quorum needs both members: Ack::kQuorum, linearizable reads, locks, and
// the delivery of messages and committed changes. The members need no option. Larger groups
// elect their master by themselves, and ignore witnesses.
//
// Thread-safety: thread-safe. Lifetime: it works until it is destroyed, on a thread of its own.
#ifndef VIGIL_WITNESS_H_
#define VIGIL_WITNESS_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/security.h"

#pragma GCC visibility push(default)
namespace vigil {

struct WitnessOptions {
  // The group's name, as in Options::group.
  std::string group = {};
  // Of both members, spelt as in their Options::members. It follows later changes of members.
  std::vector<std::string> addresses = {};
  // How many witnesses must agree. With several, give each a majority of them. Range: 1 to 16.
  int quorum = 1;
  // As SentinelOptions::down_after. Range: 50 ms to 1 h.
  absl::Duration down_after = absl::Seconds(1);
  // One of the members' SecurityOptions::secrets. A client's secret is not enough.
  std::string secret = {};
  // As ClientOptions::tls.
  std::optional<TlsOptions> tls = {};
};

class Witness {
 public:
  // Does not wait: the group may be down.
  //   kInvalidArgument    an option is out of range, or a file cannot be read
  //   kResourceExhausted  the process lacks descriptors, threads or memory
  static absl::StatusOr<std::unique_ptr<Witness>> Start(
      const WitnessOptions& options);
  virtual ~Witness() = default;

  // OK while a member answers it. kUnavailable says why none does, such as a wrong secret.
  virtual absl::Status health() const = 0;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_WITNESS_H_
