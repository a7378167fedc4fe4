// SocketClient: a blocking Redis client that shows the bytes as they are sent.
#ifndef VIGIL_TESTS_REDIS_SOCKET_CLIENT_H_
#define VIGIL_TESTS_REDIS_SOCKET_CLIENT_H_

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/process/unique_fd.h"
#include "tests/vigil/redis/replies.h"

namespace vigil::redis {

class SocketClient {
 public:
  explicit SocketClient(int port) {
    Connect(sockaddr_in{AF_INET, htons(static_cast<uint16_t>(port)), {htonl(INADDR_LOOPBACK)}, {}},
            AF_INET);
  }
  explicit SocketClient(const std::string& path) {
    sockaddr_un address{AF_UNIX, {}};
    path.copy(address.sun_path, sizeof address.sun_path - 1);
    Connect(address, AF_UNIX);
  }
  bool connected() const { return socket_.valid(); }

  // Sends an inline command, and returns its reply.
  std::string operator()(const std::string& line) {
    Send(line + "\r\n");
    return Next();
  }
  std::string Call(const std::vector<std::string>& words) {
    Send(EncodeCommand(words));
    return Next();
  }

  void Send(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t sent = send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) return;
      bytes.remove_prefix(static_cast<size_t>(sent));
    }
  }
  void EndInput() { shutdown(socket_.get(), SHUT_WR); }
  // The next reply or message; "closed" or "no reply".
  std::string Next() {
    while (ReplySize(received_) == 0) {
      char bytes[16 << 10];
      const ssize_t size = recv(socket_.get(), bytes, sizeof bytes, 0);
      if (size <= 0) return size < 0 && errno == EAGAIN ? "no reply" : "closed";
      received_.append(bytes, static_cast<size_t>(size));
    }
    return TakeReply(received_);
  }
  // All replies, up to and with that word.
  std::vector<std::string> Rest() {
    std::vector<std::string> replies;
    do replies.push_back(Next());
    while (replies.back().ends_with('\n'));
    return replies;
  }

 private:
  template <typename Address>
  void Connect(const Address& address, int family) {
    socket_ = process::UniqueFd(socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const timeval timeout{20, 0};
    setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    if (connect(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
      socket_.Reset();
  }

  process::UniqueFd socket_;
  std::string received_;
};

}  // namespace vigil::redis

#endif  // VIGIL_TESTS_REDIS_SOCKET_CLIENT_H_
