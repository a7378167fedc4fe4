// Addresses: works out where a server listens and how others reach it, from its redis.conf and its
// machine's network interfaces.
//
// Thread-safety: thread-safe. Lifetime: `config` must outlive this object.
#ifndef VIGIL_SERVER_PEERS_ADDRESSES_H_
#define VIGIL_SERVER_PEERS_ADDRESSES_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/redis/config/config.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/security.h"

namespace vigil::redis {

class Addresses {
 public:
  explicit Addresses(const Config& config);

  // Returns the port to which other servers connect, or 0 if there is none.
  int port() const;
  int announced_port() const;
  // Returns whichever of `port` and `tls-port` is not port(). Returns 0 unless both are set.
  int other_port() const;
  // Returns true in protected mode, in which only local clients are served.
  bool is_protected() const { return protected_; }
  // Returns the TLS options for connections between servers, or nullopt if those do not require
  // TLS.
  std::optional<TlsOptions> tls() const;
  // Returns options that allow but do not require TLS between servers, for a server that has both
  // ports and no tls(). Returns kNotFound for any other server. Reads the certificate files, and
  // fails if they cannot be used between servers.
  absl::StatusOr<TlsOptions> OptionalTls() const;

  // Returns the host at which other servers reach this server. `route` is the local address of a
  // connection to another server, or empty.
  std::string OwnHost(const std::string& route = {}) const;
  bool IsOwnHost(const std::string& host) const;
  bool IsOwn(const Endpoint& server) const;
  // Returns the single address on which the metrics port listens, given the server's host `own`.
  // The address is never more exposed than the Redis port.
  std::string ListenHost(const std::string& own) const;

 private:
  const Config& config_;
  std::vector<std::string> bound_;  // The `bind` addresses. Empty means all addresses.
  bool protected_ = false;
};

// Returns the name for a new node. A server that has lost its disk gets the same name again. A
// different machine that has only inherited the IP address gets a different name.
std::string NodeNameOf(const std::string& machine, const Endpoint& address);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_ADDRESSES_H_
