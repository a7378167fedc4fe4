// TestClient: a client of a Service without a socket. RedisTest: a private store with all commands,
// and one such client.
#ifndef VIGIL_TESTS_REDIS_TEST_CLIENT_H_
#define VIGIL_TESTS_REDIS_TEST_CLIENT_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "tests/vigil/redis/replies.h"
#include "vigil/node.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/session/ack_batch.h"
#include "vigil/redis/session/session.h"

namespace vigil::redis {

class TestClient {
 public:
  explicit TestClient(Service& service, Peer peer = {"127.0.0.1:1"})
      : session_(
            service, std::move(peer), [this] { Wake(); }, absl::Now()),
        acks_(service, [this](std::function<void()> task) {
          session_.mailbox().Post([task](Session&) { task(); });
        }) {}

  // Sends an inline command, and returns its reply as it is sent.
  std::string operator()(std::string_view line) {
    Send(std::string(line) + "\r\n");
    return Next();
  }
  std::string Call(const std::vector<std::string>& words) {
    Send(EncodeCommand(words));
    return Next();
  }

  void Send(std::string_view bytes) {
    while (!bytes.empty() && session_.wants_input()) {
      const std::span<char> space = session_.input().Space();
      const size_t size = bytes.copy(space.data(), space.size());
      session_.input().Commit(size);
      bytes.remove_prefix(size);
      Run();
    }
  }
  // Waits for the next reply or message. "closed": the connection has ended.
  std::string Next() {
    for (const absl::Time end = absl::Now() + absl::Seconds(20); absl::Now() < end;) {
      if (ReplySize(Arrived()) > 0) return TakeReply(received_);
      if (session_.done()) return "closed";
      std::unique_lock lock(mutex_);
      woken_.wait_for(
          lock, absl::ToChronoNanoseconds(std::min(session_.deadline() - skew_, end) - absl::Now()),
          [this] { return session_.mailbox().has_mail(); });
    }
    return "no reply";
  }
  // What has arrived and was not returned yet. Does not wait.
  const std::string& Arrived() {
    Run();
    while (!session_.done()) {
      const std::string_view bytes = session_.output().Sendable();
      if (bytes.empty()) break;
      received_ += bytes;
      session_.output().Sent(bytes.size());
      Run();
    }
    return received_;
  }

  // Puts the session's clock forward.
  void Advance(absl::Duration time) { skew_ += time; }
  Session& session() { return session_; }

 private:
  void Run() {
    session_.Run(absl::Now() + skew_);
    if (const auto write = session_.TakeAckRequest())
      acks_.Add(*write, std::bind_front(&Session::EndAckWait, &session_));
  }
  void Wake() {
    const std::lock_guard lock(mutex_);
    woken_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable woken_;
  absl::Duration skew_;
  std::string received_;
  Session session_;
  AckBatch acks_;
};

class RedisTest : public testing::Test {
 protected:
  explicit RedisTest(const Options& options = {})
      : node_(Node::Open(options).value()), service_(node_.get(), {}), client_(service_) {
    AddAllCommands(service_.commands());
  }

  void Configure(absl::FunctionRef<void(RedisServerOptions&)> change) {
    ASSERT_EQ(service_.ChangeOptions(change), absl::OkStatus());
  }

  const std::unique_ptr<Node> node_;
  Service service_;
  TestClient client_;
};

}  // namespace vigil::redis

#endif  // VIGIL_TESTS_REDIS_TEST_CLIENT_H_
