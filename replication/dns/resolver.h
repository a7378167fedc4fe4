// Resolver: says at once which endpoint to dial for an address (address.h).
//
//   Resolve ─▶ the endpoint in use ◀── Reached: this one   Failed: the next one
//      └─▶ a look-up in the background ─▶ other endpoints, or the old ones stay
//
// Nobody waits for DNS: a host keeps its last good endpoints however long DNS is
// slow or down (serve-stale, RFC 8767). Callers resolve when they need a new
// connection, or doubt the one they have. So a host that fails is looked up again
// and again, and one that works is not looked up at all.
//
// gRPC's own resolver cannot do this: each channel begins without an address, asks
// again only after it lost its connection, and bypasses nsswitch.conf.
//
// Time: as an argument. Thread-safety: thread-safe. No method blocks.
// Lifetime: a look-up may outlive it, because getaddrinfo cannot be interrupted.
#ifndef VIGIL_REPLICATION_DNS_RESOLVER_H_
#define VIGIL_REPLICATION_DNS_RESOLVER_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"

namespace vigil::replication {

class Resolver {
 public:
  // A host is looked up at most this often, and a look-up that takes longer is
  // worth mentioning.
  static constexpr absl::Duration kLookUpPeriod = absl::Seconds(1);
  // How long an endpoint is kept after its last answer, although it fails: two of
  // the longest ping periods. Its refusals tell the sentinel that the process has
  // died, which the host's other endpoints may not.
  static constexpr absl::Duration kKeptAfterAnswer = absl::Seconds(2);

  // How long new connections follow a redirection. Then they ask at the alias again, which
  // may stand for several nodes.
  static constexpr absl::Duration kRedirectionTime = absl::Seconds(5);

  using Found = std::function<void(absl::StatusOr<std::vector<std::string>>)>;
  // Calls `found` once, as LookUpEndpoints() would answer.
  using LookUp = std::function<void(const std::string& address, Found found)>;

  // Each look-up has a thread for as long as it takes, so that a name which hangs
  // holds up no other.
  Resolver();
  explicit Resolver(LookUp look_up);

  // Empty: there is none yet, and DnsTrouble() says why.
  std::string Resolve(const std::string& address, MonoTime now);

  // All that DNS has listed for the host so far. Empty if it needs no look-up.
  std::vector<std::string> List(const std::string& address, MonoTime now);

  // The node at `address` has answered at `endpoint`.
  void Reached(const std::string& address, const std::string& endpoint, MonoTime now);
  // No connection could be made to `endpoint`.
  void Failed(const std::string& address, const std::string& endpoint, MonoTime now);

  // Whoever answers at `alias` asks to be dialled at `address`. It has proved nothing.
  // False: it is not followed.
  bool Redirect(const std::string& alias, const std::string& address, MonoTime now);
  // The address to resolve in place of `alias`: mostly, the same.
  std::string Follow(const std::string& alias, MonoTime now);

  // Where TLS is optional: whether the next connection to `address` uses it. At first, no.
  bool DialsTls(const std::string& address);
  void SetDialsTls(const std::string& address, bool tls);

  // The addresses that the operator has written.
  void SetSeeds(std::vector<std::string> seeds);
  bool IsSeed(const std::string& address);

  // Why the endpoint is missing, or may be out of date. Empty: DNS works.
  std::string DnsTrouble(const std::string& address, MonoTime now);

 private:
  struct Host;

  std::shared_ptr<Host> HostAt(const std::string& address);

  const LookUp look_up_;
  Mutex mu_;
  std::map<std::string, std::shared_ptr<Host>> hosts_ ABSL_GUARDED_BY(mu_);
  std::vector<std::string> seeds_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DNS_RESOLVER_H_
