// RawPeer: a TCP connection to a node, on which a test sends what it likes.
#ifndef VIGIL_TESTS_CLUSTER_NETWORK_RAW_PEER_H_
#define VIGIL_TESTS_CLUSTER_NETWORK_RAW_PEER_H_

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::test {

class RawPeer {
 public:
  // On the address 127.0.0.0 + `host`.
  explicit RawPeer(uint32_t host = 1) : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in from{.sin_family = AF_INET};
    from.sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + host);
    EXPECT_EQ(bind(fd(), reinterpret_cast<sockaddr*>(&from), sizeof(from)), 0);
  }

  // `address` is "127.0.0.1:port".
  void Connect(const std::string& address) const {
    sockaddr_in to{.sin_family = AF_INET};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    to.sin_port = htons(std::stoi(address.substr(address.rfind(':') + 1)));
    EXPECT_EQ(connect(fd(), reinterpret_cast<sockaddr*>(&to), sizeof(to)), 0);
  }

  // Whether the node has not closed it.
  bool open() const {
    pollfd closed{.fd = fd(), .events = POLLRDHUP};
    return poll(&closed, 1, /*timeout=*/0) == 0;
  }

  int fd() const { return socket_.get(); }
  std::string port() const {
    sockaddr_in own{};
    socklen_t bytes = sizeof(own);
    getsockname(fd(), reinterpret_cast<sockaddr*>(&own), &bytes);
    return absl::StrCat(ntohs(own.sin_port));
  }

 private:
  process::UniqueFd socket_;
};

inline size_t CountOpen(const std::vector<RawPeer>& peers) {
  return std::count_if(peers.begin(), peers.end(), [](const RawPeer& peer) { return peer.open(); });
}

}  // namespace vigil::test

#endif  // VIGIL_TESTS_CLUSTER_NETWORK_RAW_PEER_H_
