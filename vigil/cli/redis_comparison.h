// RedisComparison: finds the keys of a Redis that a replica does not have alike, while both
// change. It compares types, values, expiries, and the positions of consumer groups.
//
// A key that is written between the two reads seems to differ. So it is only a *suspect*,
// until it is compared again while nobody writes.
#ifndef VIGIL_CLI_REDIS_COMPARISON_H_
#define VIGIL_CLI_REDIS_COMPARISON_H_

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/redis/client/openssl_resp_client.h"

namespace vigil::cli {

// The value of a line of the server's INFO; empty if there is none.
absl::StatusOr<std::string> InfoField(redis::RespClient& server, const std::string& name);

class RedisComparison {
 public:
  // Lifetime: the connections outlive it.
  RedisComparison(redis::RespClient& master, redis::RespClient& replica)
      : master_(master), replica_(replica) {}

  // Returns the number of keys.
  absl::StatusOr<uint64_t> CompareAll();
  // Waits until the replica has all that the master has now, and compares the suspects again.
  absl::Status Recheck();
  // While others write: names a suspect that differs although nobody has written it.
  // Empty: there is none.
  absl::StatusOr<std::string> FindDifference();
  // While nobody writes. kDataLoss names a difference.
  absl::Status Conclude();

  // Names a few. Empty: there are none.
  std::string DescribeSuspects() const;

 private:
  using Keys = std::vector<std::string>;

  absl::Status AwaitReplica();
  absl::Status Select(const std::string& database);
  absl::StatusOr<bool> DiffersAtRest(const std::string& key);
  absl::Status Compare(const std::string& database, std::span<const std::string> keys);

  redis::RespClient& master_;
  redis::RespClient& replica_;
  std::map<std::string, Keys> suspects_;  // by database
};

}  // namespace vigil::cli

#endif  // VIGIL_CLI_REDIS_COMPARISON_H_
