// Resolver: a non-blocking DNS cache that chooses the endpoint to dial for an address (address.h).
//
//   Resolve ─▶ the endpoint in use ◀── Reached keeps it; Failed moves to the next endpoint
//      └─▶ a look-up in the background ─▶ replaces the endpoints if it succeeds
//
// Callers never wait for DNS. A host keeps its last good endpoints for as long as DNS is slow or
// down (serve-stale, RFC 8767). Callers resolve only when they need a new connection or suspect
// their current one. So a failing host is looked up repeatedly, and a working host is not looked up
// at all.
//
// gRPC's own resolver cannot do this: each channel begins without an address, asks again only after
// it lost its connection, and bypasses nsswitch.conf.
//
// Time: passed in as an argument.
// Thread-safety: thread-safe. No method blocks.
// Lifetime: a look-up may outlive the Resolver, because getaddrinfo cannot be interrupted.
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
  // The minimum interval between look-ups of a host. DescribeDnsFailure() reports a look-up that
  // takes longer than this.
  static constexpr absl::Duration kLookUpPeriod = absl::Seconds(1);
  // How long an endpoint stays in use after its last answer, even if connecting to it fails. This
  // is twice the longest ping period. If the peer's process has died, this endpoint refuses
  // connections, from which the sentinel learns of the death. The host's other endpoints might not
  // show that.
  static constexpr absl::Duration kKeptAfterAnswer = absl::Seconds(2);

  // How long new connections follow a redirection. Afterwards they dial the alias again, because it
  // may stand for several nodes.
  static constexpr absl::Duration kRedirectionTime = absl::Seconds(5);

  using Found = std::function<void(absl::StatusOr<std::vector<std::string>>)>;
  // Looks up `address`, and calls `found` once with a result like that of LookUpEndpoints().
  using LookUp = std::function<void(const std::string& address, Found found)>;

  // Runs each look-up on its own thread, so that a hanging look-up delays no other.
  Resolver();
  explicit Resolver(LookUp look_up);

  // Returns the endpoint to dial, or "" if none is known yet. DescribeDnsFailure() then gives the
  // reason.
  std::string Resolve(const std::string& address, MonoTime now);

  // Returns all endpoints from the host's last successful look-up. The list is empty if the address
  // needs no look-up.
  std::vector<std::string> List(const std::string& address, MonoTime now);

  // Returns the result of the host's last look-up, even if that has failed, or the endpoints of an
  // address that needs no look-up. Returns kDeadlineExceeded while the first look-up runs, and
  // kUnavailable if a look-up has failed or hangs.
  absl::StatusOr<std::vector<std::string>> LatestAnswer(const std::string& address, MonoTime now);

  // Records that the node at `address` has answered at `endpoint`.
  void Reached(const std::string& address, const std::string& endpoint, MonoTime now);
  // Records that connecting to `endpoint` has failed.
  void Failed(const std::string& address, const std::string& endpoint, MonoTime now);

  // Records that the peer at `alias` asks to be dialled at `address` instead. The peer has not
  // authenticated yet. Returns false if the redirection is rejected.
  bool Redirect(const std::string& alias, const std::string& address, MonoTime now);
  // Returns the address to which `alias` is currently redirected, or else `alias` itself.
  std::string Follow(const std::string& alias, MonoTime now);

  // True if the next connection to `address` should use TLS. Initially false. Only used if TLS is
  // optional.
  bool DialsTls(const std::string& address);
  void SetDialsTls(const std::string& address, bool tls);

  // Seeds are the addresses that the operator has configured.
  void SetSeeds(std::vector<std::string> seeds);
  bool IsSeed(const std::string& address);

  // Describes why the endpoint of `address` is missing or may be stale. Returns "" if DNS works.
  std::string DescribeDnsFailure(const std::string& address, MonoTime now);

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
