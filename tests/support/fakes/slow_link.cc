#include "tests/support/fakes/slow_link.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <chrono>
#include <utility>
#include <vector>

namespace vigil::test {
namespace {

process::UniqueFd NewSocket() {
  return process::UniqueFd(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
}

// `call` is bind or connect.
template <typename Call>
bool At(Call call, const process::UniqueFd& fd, const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof(address.sun_path) - 1);
  return call(fd.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0;
}

}  // namespace

SlowLink::SlowLink(const std::string& from, std::string to)
    : to_(std::move(to)), listener_(NewSocket()) {
  EXPECT_TRUE(At(bind, listener_, from)) << from;
  EXPECT_EQ(listen(listener_.get(), SOMAXCONN), 0);
  thread_ = std::jthread([this] { Accept(); });
}

// Ends the wait in accept4().
SlowLink::~SlowLink() { shutdown(listener_.get(), SHUT_RDWR); }

void SlowLink::Accept() {
  std::vector<std::jthread> connections;
  for (;;) {
    const int client = accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC);
    if (client < 0) return;
    connections.emplace_back([this, client] { Connect(process::UniqueFd(client)); });
  }
}

void SlowLink::Connect(process::UniqueFd client) {
  const process::UniqueFd server = NewSocket();
  if (!At(connect, server, to_)) return;
  const int number = ++connections_;
  const std::jthread there([&] { Copy(number, client.get(), server.get(), /*back=*/false); });
  Copy(number, server.get(), client.get(), /*back=*/true);
}

void SlowLink::Copy(int connection, int from, int to, bool back) {
  char buffer[16 << 10];
  for (;;) {
    const ssize_t got = recv(from, buffer, sizeof(buffer), 0);
    if (got <= 0) break;
    if (connection <= forgotten_) continue;
    if (back) bytes_ += got;
    if (const int64_t limit = limit_; back && limit != 0) {
      std::this_thread::sleep_for(std::chrono::microseconds(got * 1'000'000 / limit));
    }
    if (send(to, buffer, static_cast<size_t>(got), MSG_NOSIGNAL) != got) break;
  }
  // Ends the other direction, too.
  shutdown(from, SHUT_RDWR);
  shutdown(to, SHUT_RDWR);
}

}  // namespace vigil::test
