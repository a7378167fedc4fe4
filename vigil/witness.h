// Witness: judges a group's master from outside, as a Redis Sentinel does. It holds no data
// and opens no port. Run it in any process, where the group's users are:
//
//   auto witness = vigil::Witness::Start({.group = "shop",
//                                         .addresses = {"shop-a.internal:7001", "shop-b.internal:7001"}});
//
// - A group of two fails over. The survivor has every quorum write, and takes writes with
//   weaker Acks. Quorum writes, linearizable reads, locks and messages need both members.
// - A master that only the witnesses have lost hands over.
// - With SentinelOptions::unclean_election_after or takeover_after, a silent master is replaced
//   only if the witnesses have lost it, too.
// - With SentinelOptions::takeover_after, one node is enough: the witnesses let it take
//   over without a majority. That can lose any write (docs/guarantees.md).
//
// Thread-safety: thread-safe. Lifetime: it works until it is destroyed, on a thread of its own.
#ifndef VIGIL_WITNESS_H_
#define VIGIL_WITNESS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/security.h"
#include "vigil/status.h"

#pragma GCC visibility push(default)
namespace vigil {

struct WitnessOptions {
  // The group's name, as in Options::group.
  std::string group = {};
  // Of some nodes, the last known master first. It finds the others, and keeps to their group.
  std::vector<std::string> addresses = {};
  // How many witnesses must agree. With several, give each a majority of them. Range: 1 to 16.
  int quorum = 1;
  // As SentinelOptions::down_after. Range: 50 ms to 1 h.
  absl::Duration down_after = absl::Seconds(1);
  // One of the members' SecurityOptions::secrets, or better its WitnessSecret. A client's
  // secret is not enough.
  std::string secret = {};
  // As ClientOptions::tls.
  std::optional<TlsOptions> tls = {};
  // Different for each witness. With a name, one that has restarted counts again at once.
  std::string name = {};
  // Called on the witness' thread whenever the report changes. It must not wait, throw, or
  // destroy the witness.
  std::function<void(const WitnessReport&)> on_report = {};
};

class Witness {
 public:
  // Does not wait: the group may be down.
  //   kInvalidArgument    an option is out of range, or a file cannot be read
  //   kResourceExhausted  the process lacks descriptors, threads or memory
  static absl::StatusOr<std::unique_ptr<Witness>> Start(const WitnessOptions& options);
  virtual ~Witness() = default;

  // OK while a member answers it. kUnavailable says why none does, such as a wrong secret.
  virtual absl::Status health() const = 0;

  // Takes over quorum, down_after, secret and tls. Errors as for Start; kInvalidArgument also
  // if the group or the name differs. Addresses are added, and on_report stays.
  [[nodiscard]] virtual absl::Status SetOptions(const WitnessOptions& options) = 0;

  // Asks the nodes now, not only at the next ping. Does not wait.
  virtual void Refresh() = 0;

  // Has the present master replaced, whatever other witnesses see, as SENTINEL FAILOVER does. A
  // master that answers its replicas hands over. Does not wait, and gives up after 15 seconds.
  // With the `epoch` of a report, it does nothing if that master is replaced already.
  virtual void ForceFailover(uint64_t epoch = 0) = 0;
};

// A digest of one of the members' secrets, which they accept from a witness. It gives no access to
// keys or to the status. A Client that has it can follow the topology and the events, fail over,
// remove a member, and set down_after and failover_timeout.
std::string WitnessSecret(const std::string& members_secret);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_WITNESS_H_
