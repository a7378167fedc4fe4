// SlowLink: passes connections from one Unix socket on to another. It counts the bytes that come
// back, and can limit their rate on each connection.
//
// Thread-safety: thread-safe.
// Lifetime: its destructor waits until one end has closed each connection.
#ifndef VIGIL_TESTS_SUPPORT_FAKES_SLOW_LINK_H_
#define VIGIL_TESTS_SUPPORT_FAKES_SLOW_LINK_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>

#include "tests/support/process/unique_fd.h"

namespace vigil::test {

class SlowLink {
 public:
  // Listens at the path `from`, and connects to the path `to`.
  SlowLink(const std::string& from, std::string to);
  ~SlowLink();

  // 0: no limit, as at the beginning.
  void Limit(int64_t bytes_per_second) { limit_ = bytes_per_second; }
  int64_t bytes() const { return bytes_; }
  // Discards all further bytes of the present connections, as a firewall beyond a proxy does.
  void Forget() { forgotten_ = connections_.load(); }
  int connections() const { return connections_; }

 private:
  void Accept();
  void Connect(process::UniqueFd client);
  // Copies until either end is closed.
  void Copy(int connection, int from, int to, bool back);

  const std::string to_;
  const process::UniqueFd listener_;
  std::atomic<int64_t> limit_{0};
  std::atomic<int64_t> bytes_{0};
  std::atomic<int> connections_{0};
  std::atomic<int> forgotten_{0};
  std::jthread thread_;  // last: it uses the rest
};

}  // namespace vigil::test

#endif  // VIGIL_TESTS_SUPPORT_FAKES_SLOW_LINK_H_
