// KeyDigest: what a key of a Redis server holds, in a form that does not depend on the server.
#ifndef VIGIL_CLI_REDIS_DIGEST_H_
#define VIGIL_CLI_REDIS_DIGEST_H_

#include <set>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/redis/client/openssl_resp_client.h"

namespace vigil::cli {

struct KeyDigest {
  std::string type;
  absl::Time expires_at = absl::InfiniteFuture();
  std::set<size_t> elements;  // their hashes; a scan may return one twice

  bool Matches(const KeyDigest& other) const;
};

// Reads all `keys` together, a page of each in every round trip.
absl::StatusOr<std::vector<KeyDigest>> ReadDigests(
    redis::RespClient& server, std::span<const std::string> keys);

}  // namespace vigil::cli

#endif  // VIGIL_CLI_REDIS_DIGEST_H_
