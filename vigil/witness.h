// Witness: monitors a group's master from outside, as a Redis Sentinel does. A witness holds no
// data and opens no port. Run it in any process, ideally near the group's clients:
//
//   auto witness = vigil::Witness::Start(
//       {.group = "shop", .addresses = {"shop-a.internal:7001", "shop-b.internal:7001"}});
//
// Witnesses have these effects:
// - A group of two members can fail over. The survivor has every acknowledged default write, and
//   accepts writes that name Ack::kMemory or Ack::kDisk. Default writes, plain reads beyond
//   max_staleness, linearizable reads, locks and messages need both members.
// - A master that the members can reach but the witnesses cannot hands its role over.
// - With SentinelOptions::unclean_election_after or in the available mode, an unresponsive master
//   is replaced only if the witnesses cannot reach it either.
// - With FailoverMode::kAvailable, one node is enough: the witnesses let it take
//   over without a majority. That can lose any write (docs/guarantees.md).
//
// Thread-safety: thread-safe. Lifetime: it works until it is destroyed, on a thread of its own.
#ifndef VIGIL_WITNESS_H_
#define VIGIL_WITNESS_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/security.h"
#include "vigil/status.h"

#pragma GCC visibility push(default)
namespace vigil {

struct WitnessOptions {
  // The group's name, as in Options::group.
  std::string group = {};
  // The addresses of some nodes, with the last known master first. The witness discovers the other
  // nodes, and from then on monitors only that group.
  std::vector<std::string> addresses = {};
  // How many witnesses must agree that the master is down. With several witnesses, set this to a
  // majority of them on each. Range: 1 to 16.
  int quorum = 1;
  // As SentinelOptions::down_after. Range: 50 ms to 1 h.
  Duration down_after = absl::Seconds(1);
  // In the available mode, a failover that finds no node to promote is tried again after twice this
  // time, as in Redis. Until then, a returning node that may lack writes is not promoted, so that
  // the nodes with those writes can return, too. Range: 50 ms to 1 h.
  Duration failover_timeout = absl::Seconds(10);
  // The secret with which the witness authenticates: one of the members' SecurityOptions::secrets
  // or, with fewer rights, the WitnessSecret() of one. A client's secret is not enough.
  std::string secret = {};
  // As ClientOptions::tls.
  std::optional<TlsOptions> tls = {};
  // An optional name, which must be different for each witness. The members recognize a named
  // witness after it restarts, so it counts towards `quorum` again immediately.
  std::string name = {};
  // Called on the witness' thread whenever the report changes. It must not wait, throw, or destroy
  // the witness.
  std::function<void(const WitnessReport&)> on_report = {};
};

class Witness {
 public:
  // Starts a witness. Does not wait for the group, which may be down.
  //   kInvalidArgument     an option is out of range, or a file cannot be read
  //   kFailedPrecondition  `secret` or `tls` is set, and OpenSSL does not work
  //   kResourceExhausted   the process lacks descriptors, threads or memory
  static absl::StatusOr<std::unique_ptr<Witness>> Start(const WitnessOptions& options);
  virtual ~Witness() = default;

  // Returns OK while at least one member answers the witness. Otherwise returns kUnavailable with
  // the cause, such as a wrong secret.
  virtual absl::Status health() const = 0;

  // Applies the quorum, times, secret and tls of `options`, and adds its addresses to the known
  // addresses. on_report is not changed. Returns the errors of Start, and kInvalidArgument if the
  // group or the name differs.
  [[nodiscard]] virtual absl::Status SetOptions(const WitnessOptions& options) = 0;

 private:
  friend class HookedWitness;  // The base of every actual witness (internal/hooks.h).
  Witness() = default;
};

// Returns a digest of one of the members' secrets, which the members accept from a witness. The
// digest gives no access to keys or to the status. A Client that has it can follow the topology and
// the events, fail over, remove a member, and set down_after and failover_timeout. This function
// is a preview (docs/compatibility.md).
std::string WitnessSecret(const std::string& members_secret);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_WITNESS_H_
