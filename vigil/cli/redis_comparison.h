// RedisComparison: finds the keys that differ between a Redis master and its replica, while both
// are changing. It compares types, values, expiries, and the last delivered ids of consumer groups.
//
// A key that is written between the two reads seems to differ. So it is only a *suspect*, until it
// is compared again while nobody writes.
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

// Returns the value of the field `name` in the server's INFO, or an empty string if there is no
// such field.
absl::StatusOr<std::string> InfoField(redis::RespClient& server, const std::string& name);

class RedisComparison {
 public:
  // Both connections must outlive this object.
  RedisComparison(redis::RespClient& master, redis::RespClient& replica)
      : master_(master), replica_(replica) {}

  // Compares every key and records the suspects. Returns the number of keys.
  absl::StatusOr<uint64_t> CompareAll();
  // Waits until the replica has all that the master has now, and compares the suspects again.
  absl::Status Recheck();
  // Names a suspect that differs although nobody has written it, or returns an empty string if
  // there is none. May be called while clients are writing.
  absl::StatusOr<std::string> FindDifference();
  // Makes the final comparison, and returns kDataLoss naming a difference if there is one. Call it
  // only while nobody writes.
  absl::Status Conclude();

  // Returns the names of a few suspects, or an empty string if there are none.
  std::string DescribeSuspects() const;

 private:
  using Keys = std::vector<std::string>;

  absl::Status AwaitReplica();
  absl::Status Select(const std::string& database);
  absl::StatusOr<bool> DiffersAtRest(const std::string& key);
  absl::Status Compare(const std::string& database, std::span<const std::string> keys);

  redis::RespClient& master_;
  redis::RespClient& replica_;
  std::map<std::string, Keys> suspects_;  // Keyed by database.
};

}  // namespace vigil::cli

#endif  // VIGIL_CLI_REDIS_COMPARISON_H_
