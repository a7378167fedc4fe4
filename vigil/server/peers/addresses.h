// Addresses: where a server is reached and listens, by its redis.conf and its
// machine.
//
// Thread-safety: thread-safe. Lifetime: `config` outlives it.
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

  // The port at which other servers call this one; 0: it has none.
  int port() const;
  int announced_port() const;
  // Of `port` and `tls-port`, the one that port() is not; 0: there are not two.
  int other_port() const;
  // Only clients of this machine are served.
  bool is_protected() const { return protected_; }
  // Of those calls, and of the group, if they must use TLS.
  std::optional<TlsOptions> tls() const;
  // In its place, for a server with both ports: it works with servers of either kind. Reads the
  // files, and says why they are of no use between servers. kNotFound: it is no such server.
  absl::StatusOr<TlsOptions> OptionalTls() const;

  // The host at which others reach this one. `route`: this end of a connection to
  // one of them, if there is one.
  std::string OwnHost(const std::string& route = {}) const;
  bool IsOwnHost(const std::string& host) const;
  bool IsOwn(const Endpoint& server) const;
  // For the metrics port of the server at `own`, which takes one address. It is
  // no more exposed than the Redis port.
  std::string ListenHost(const std::string& own) const;

 private:
  const Config& config_;
  std::vector<std::string> bound_;  // empty: any address
  bool protected_ = false;
};

// The name of a new node. A server that has lost its disk gets its old one, and a stranger
// that has only got its IP address does not.
std::string NodeNameOf(const std::string& machine, const Endpoint& address);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_ADDRESSES_H_
