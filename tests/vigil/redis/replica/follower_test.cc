// A group that follows a scripted Redis. tests/server/migration_test.py has real ones.
#include "vigil/redis/follower.h"

#include <netinet/in.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/group.h"
#include "tests/vigil/redis/replica/commands.h"
#include "vigil/redis/client/socket.h"
#include "vigil/vigil.h"

namespace vigil::redis {
namespace {

const std::string kStreamId(40, 'a');

class ScriptedRedis {
 public:
  ScriptedRedis() {
    sockaddr_in own{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof own;
    auto* const any = reinterpret_cast<sockaddr*>(&own);
    EXPECT_TRUE(bind(port_.get(), any, size) == 0 && listen(port_.get(), 8) == 0 &&
                getsockname(port_.get(), any, &size) == 0);
    SetTimeout(port_, absl::Minutes(1));
    address = absl::StrCat("127.0.0.1:", ntohs(own.sin_port));
  }

  // Serves replicas, with a snapshot if they have none, until one acknowledges `commands`.
  void Replicate(const std::string& commands) {
    Send(commands);
    AwaitAcknowledgement();
  }
  void AwaitAcknowledgement() {
    for (;;) {
      const std::vector<std::string> words = Read();
      ASSERT_GE(words.size(), 3u);
      if (words[1] == "ACK") {
        if (words[2] == std::to_string(stream_.size())) return;
      } else if (words[0] != "PSYNC") {
        Write("+OK\r\n");
      } else if (words[1] == kStreamId) {
        Write("+CONTINUE " + kStreamId + "\r\n" + stream_.substr(std::stoul(words[2]) - 1));
      } else {
        Write(absl::StrCat("+FULLRESYNC ", kStreamId, " ", stream_.size(), "\r\n$",
                           kSmallRdb.size(), "\r\n", kSmallRdb));
      }
    }
  }
  void Send(const std::string& commands) {
    stream_ += StreamOf(commands);
    Write(StreamOf(commands));
  }

  // Returns when the replica has given up its link, and greets on the next one.
  void AwaitReconnection() {
    for (std::vector<std::string> words; words.empty() || words[1] == "ACK";) {
      words = Read();
      ASSERT_GE(words.size(), 3u);
    }
    Write("+OK\r\n");
  }

  std::string address;

 private:
  void Write(const std::string& bytes) {
    send(link_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }
  std::vector<std::string> Read() {
    for (char block[256];;) {
      if (const auto request = parser_.Next().value()) return request->words;
      if (const ssize_t got = recv(link_.get(), block, sizeof block, 0); got > 0) {
        parser_.Append({block, static_cast<size_t>(got)});
        continue;
      }
      link_ = Descriptor(accept(port_.get(), nullptr, nullptr));
      if (link_.get() < 0) return {};
    }
  }

  Descriptor port_{socket(AF_INET, SOCK_STREAM, 0)};
  Descriptor link_{-1};
  ResponseParser parser_{4096};
  std::string stream_;
};

TEST(RedisFollowerInAGroup, TheNextMasterResumesWhereItsDataEnd) {
  ScriptedRedis source;
  testing::Group group(3);
  std::vector<std::unique_ptr<RedisFollower>> followers;
  for (int i = 0; i < group.size(); ++i) followers.push_back(RedisFollower::Attach(group[i]));
  const int first = group.master();
  ASSERT_EQ(followers[first]->Follow(source.address), absl::OkStatus());
  source.Replicate("ping");
  source.Replicate("select 2; set n 1 pxat 9");
  for (const int replica : group.replicas()) {
    ASSERT_TRUE(group[replica]
                    .Read(
                        Freshness::Linearizable(), [] {}, absl::Minutes(1))
                    .ok());
    EXPECT_EQ(ReasonOf(group[replica].Set("k", "").status()), Reason::kExternalReplica);
  }
  group.Isolate(first);
  source.Replicate("incr n");  // which the failover loses
  followers[first].reset();
  group.Kill(first);
  const int second = group.WaitForMaster();
  source.Replicate("incr n; persist n");
  ASSERT_EQ(followers[second]->Promote(), absl::OkStatus());
  EXPECT_EQ(group[second].Increment("n", 1, {.database = 2}).value().value, 4);
  EXPECT_TRUE(absl::IsFailedPrecondition(followers[second]->Follow(source.address)));
}

class RedisFollowerAlone : public testing::Test {
 protected:
  RedisFollowerAlone() { EXPECT_EQ(follower_->Follow(source_.address), absl::OkStatus()); }

  static std::string Sets(int kilobytes) {
    std::string commands;
    for (int i = 0; i < kilobytes; ++i)
      commands += absl::StrCat("set ", i, " ", std::string(1000, 'v'), "; ");
    return commands;
  }

  ScriptedRedis source_;
  const std::unique_ptr<Node> node_ = Node::Open({.max_value_bytes = 1024}).value();
  const std::unique_ptr<RedisFollower> follower_ = RedisFollower::Attach(*node_);
};

TEST_F(RedisFollowerAlone, WithoutACopyItNeitherServesNorIsPromoted) {
  EXPECT_EQ(ReasonOf(node_->Get("n").status()), Reason::kLoading);
  EXPECT_TRUE(absl::IsFailedPrecondition(follower_->Promote()));
  source_.Replicate("ping");
  EXPECT_TRUE(follower_->status().has_copy);
  EXPECT_EQ(node_->Get("n").value().data, "5");
}

TEST_F(RedisFollowerAlone, NothingIsEvicted) {
  ASSERT_EQ(node_->admin().ConfigSet({{"max_memory", "1mb"}, {"eviction", "allkeys-lru"}}),
            absl::OkStatus());
  source_.Replicate("ping");
  source_.Replicate(Sets(2000) + "del n");
  EXPECT_EQ(node_->KeyCount().value(), 2000u);
}

TEST_F(RedisFollowerAlone, ATransactionThatFitsNoRecordBringsAFullSync) {
  source_.Replicate("ping");
  source_.Replicate("incr n; multi; " + Sets(300) + "exec");
  EXPECT_EQ(node_->Get("n").value().data, "5");
  EXPECT_EQ(node_->KeyCount().value(), 1u);
}

TEST_F(RedisFollowerAlone, AfterAnUnknownCommandOnlyAFullSyncAllowsAPromotion) {
  source_.Replicate("ping");
  source_.Send("incr n; bitop diff a b c");
  source_.AwaitReconnection();
  EXPECT_TRUE(follower_->status().stopped);
  EXPECT_TRUE(absl::IsFailedPrecondition(follower_->Promote()));
  source_.AwaitAcknowledgement();
  EXPECT_EQ(follower_->Promote(), absl::OkStatus());
  EXPECT_EQ(node_->Get("n").value().data, "5");
}

}  // namespace
}  // namespace vigil::redis
