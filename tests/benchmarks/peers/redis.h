// Redis: a redis-server of our own on a unix socket, and one connection to it.
//
// It keeps nothing on disk unless it is configured to, and ends with this object or with this
// process. Thread-safety: none.
#ifndef VIGIL_TESTS_BENCHMARKS_PEERS_REDIS_H_
#define VIGIL_TESTS_BENCHMARKS_PEERS_REDIS_H_

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "tests/benchmarks/peers/servers.h"

namespace vigil::bench {

class Redis {
 public:
  // Starts `program` with its socket in `dir` and the additional arguments `configuration`, which
  // override the defaults. Returns kUnavailable, with the reason, if there is no redis-server, or
  // if this program was built without hiredis.
  static absl::StatusOr<std::unique_ptr<Redis>> Start(
      const std::string& dir, const std::vector<std::string>& configuration,
      const std::string& program = PeerServers().front());
  ~Redis();

  pid_t pid() const;
  // A connection to any server's TCP `port`. It must end before the server does.
  static std::unique_ptr<Redis> Connect(int port);

  std::optional<std::string> Get(std::string_view key);

  // Runs one command, and returns a numeric reply as decimal digits. An error ends this process.
  std::string Command(const std::vector<std::string>& words);
  // On a replica: waits until the initial sync with its master has ended.
  void AwaitLink();

  // Pipelined: sends all commands before it reads the first reply.
  std::vector<bool> GetMany(const std::vector<std::string_view>& keys);
  void SetMany(const std::vector<std::string_view>& keys, std::string_view value);
  void RunLines(std::string_view inline_commands);
  void Run(const std::vector<std::vector<std::string_view>>& commands);

 private:
  struct Impl;
  explicit Redis(std::unique_ptr<Impl> impl);
  const std::unique_ptr<Impl> impl_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_PEERS_REDIS_H_
