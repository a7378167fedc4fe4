// The servers that Vigil is compared with.
#ifndef VIGIL_TESTS_BENCHMARKS_PEERS_SERVERS_H_
#define VIGIL_TESTS_BENCHMARKS_PEERS_SERVERS_H_

#include <string>
#include <vector>

#include "tests/support/process/child.h"

namespace vigil::bench {

// The programs to compare with: those of `.ci/setup peers`, or else the system's Redis.
inline std::vector<std::string> PeerServers() {
  std::vector<std::string> peers;
  for (const char* program : {"new-redis-server", "new-valkey-server"}) {
    const auto child = process::Child::Spawn(program, {"--version"}, "/dev/null");
    if (child.ok() && (*child)->AwaitLine()) peers.push_back(program);
  }
  if (peers.empty()) peers.push_back("redis-server");
  return peers;
}

// WAITAOF needs Redis 7.2, which is newer than Debian's.
inline constexpr char kNoWaitAof[] = "it needs the Redis of .ci/setup peers";
inline bool PeerHasWaitAof() { return PeerServers().front() != "redis-server"; }

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_PEERS_SERVERS_H_
