// DelayingProxy: a TCP proxy on the loopback device that holds all bytes for half a round trip, in
// each direction. It stands for a network between two machines, and needs neither root nor netem.
//
//   caller ──▶ port ──(half of the round trip)──▶ server_port
//
// It limits no bandwidth. One thread serves all connections, so their ends must keep reading.
//
// Thread-safety: thread-safe. Errors: end the measurement (must.h).
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_DELAYING_PROXY_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_DELAYING_PROXY_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "absl/time/time.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::bench {

class DelayingProxy {
 public:
  // Listens on `port`. The server need not listen yet.
  DelayingProxy(int port, int server_port, absl::Duration round_trip);

 private:
  using Socket = std::shared_ptr<process::UniqueFd>;
  struct Direction {
    Socket from, to;
  };
  struct Chunk {
    int64_t due_ns;
    Socket to;
    std::string bytes;  // empty: the sender has closed the connection
  };

  void Run(std::stop_token stop);
  void Accept();
  // Returns false if the sender has closed the connection.
  bool Receive(const Direction& direction);
  void SendWhatIsDue();

  const int server_port_;
  const int64_t delay_ns_;
  const process::UniqueFd listener_;
  std::vector<Direction> directions_;
  std::deque<Chunk> in_flight_;  // the oldest first
  std::jthread thread_;          // last: it uses the other members
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_DELAYING_PROXY_H_
