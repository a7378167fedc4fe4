// A client's transaction against the master's side of its steps, without a network between them.
#include "vigil/internal/client/remote_transaction.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "tests/support/fakes/manual_clock.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/node/node_impl.h"
#include "vigil/internal/rpc/dry_run.h"
#include "vigil/vigil.h"

namespace vigil::remote_transaction_test {
namespace {

class RemoteTransactionTest : public ::testing::Test {
 protected:
  // Runs `body` once, and commits nothing.
  absl::StatusOr<Proposal> Propose(Transaction::Body body) {
    const auto call = [this](const admin::Request& any) -> absl::StatusOr<admin::Reply> {
      if (loses_one_in_ != 0 && faults_.Uniform(loses_one_in_) == 0)
        drafts_.Expire(MonoTime::InfiniteFuture());
      const auto& request = std::get<admin::DryRunRequest>(any);
      absl::StatusOr<admin::DryRunReply> reply = admin::DryRun(
          request, *PartsOf(*node_).engine, Hooks(*node_).replication_port(), drafts_);
      if (!reply.ok()) return reply.status();
      bytes_ += request.proposal.size() + reply->proposal.size();
      for (const admin::FoundKey& found : reply->found)
        bytes_ += found.data.size() + found.patch.size();
      return *std::move(reply);
    };
    return RemoteTransaction(keys_, options_, call).Run(body);
  }

  // Runs random commands, some of which fail, and returns all their results.
  std::string RunCommands(Transaction& t, uint64_t seed) const {
    Random random(seed);
    std::string results;
    for (int i = 0; i < 150; ++i) {
      const std::string key(keys_[random.Uniform(keys_.size())].name);
      const std::string other(keys_[random.Uniform(keys_.size())].name);
      const std::string field = absl::StrCat("field", random.Uniform(400));
      const std::string value(random.Uniform(600), static_cast<char>('a' + i % 26));
      const uint64_t kind = random.Uniform(40);
      absl::Status status;
      if (kind < 16) status = t.Hash(key).Set(field, value).status();
      if (kind >= 16 && kind < 20) status = t.Hash(key).Remove(field).status();
      if (kind >= 20 && kind < 26) status = t.Append(key, value).status();
      if (kind >= 26 && kind < 30) status = t.SetRange(key, random.Uniform(900), field).status();
      if (kind == 30) status = t.Rename(key, other).status();
      if (kind == 31) status = t.Delete(key).status();
      if (kind == 32) status = t.Key(key).CopyTo(other).status();
      absl::StrAppend(&results, status.ToString(), t.Hash(other).Get(field).value_or("-"),
                      t.Hash(other).Size().value_or(0), "\n");
      if (const auto found = t.Find(key)) results += found->data;
    }
    return results;
  }

  const std::unique_ptr<Node> node_ = Node::Open({}).value();
  const std::vector<KeyName> keys_ = {{"hash"}, {"text"}, {"new"}};
  const TransactOptions options_{.ack = Ack::kMemory};
  ManualClock clock_;
  Executor executor_{{.begun = false}};
  admin::SuspendedDrafts drafts_{executor_, clock_};
  Random faults_{1};
  uint64_t loses_one_in_ = 0;
  size_t bytes_ = 0;
};

TEST_F(RemoteTransactionTest, SeesWhatALocalOneSeesAlsoIfTheMasterLosesDrafts) {
  for (int i = 0; i < 400; i += 2)
    ASSERT_TRUE(node_->Hash("hash").Set(absl::StrCat("field", i), std::string(100, 's')).ok());
  ASSERT_TRUE(node_->Set("text", std::string(3000, 's')).ok());
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    loses_one_in_ = seed % 2 == 0 ? 40 : 0;
    std::string remote, local;
    const auto body = [&](std::string& results) {
      return [&](Transaction& t) {
        results = RunCommands(t, seed);
        return absl::CancelledError("keeps the stored keys as they are");
      };
    };
    EXPECT_FALSE(Propose(body(remote)).value().stale);
    EXPECT_TRUE(absl::IsCancelled(node_->Update(keys_, body(local)).status()));
    EXPECT_TRUE(remote == local) << "seed " << seed;
  }
}

TEST_F(RemoteTransactionTest, TheBytesOfItsStepsAreLinearInTheWritesToOneKey) {
  const auto bytes_of = [&](int writes) {
    bytes_ = 0;
    const auto body = [&](Transaction& t) {
      absl::Status status;
      for (int i = 0; i < writes; ++i) {
        status.Update(t.Hash("hash").Set(absl::StrCat(1000 + i), "value").status());
        status.Update(t.Append("text", std::string(300, 'v')).status());
      }
      return status;
    };
    EXPECT_EQ(Propose(body).value().result_status, absl::OkStatus());
    return bytes_;
  };
  EXPECT_LE(bytes_of(400), 5 * bytes_of(100));  // Quadratic growth would give 16.
}

TEST_F(RemoteTransactionTest, AnotherWriteToItsKeyMakesTheRunStale) {
  const auto body = [&](Transaction& t) {
    for (int i = 0; i < 10; ++i) EXPECT_TRUE(t.Hash("hash").Set(absl::StrCat(i), "mine").ok());
    std::thread([&] { EXPECT_TRUE(node_->Hash("hash").Set("0", "theirs").ok()); }).join();
    return t.Hash("hash").Get("0").status();
  };
  EXPECT_TRUE(Propose(body).value().stale);
}

TEST_F(RemoteTransactionTest, TheMasterDropsTheOldestDraftsAndThoseThatAreIdle) {
  const auto put = [&](size_t room_for) {
    auto draft = std::make_unique<engine::SuspendedDraft>();
    const size_t bytes = draft->bytes();
    return drafts_.Put(std::move(draft), /*epoch_id=*/1, room_for * bytes);
  };
  EXPECT_EQ(put(0), 0u);
  const uint64_t first = put(2), second = put(2), third = put(2);
  EXPECT_EQ(drafts_.Take(first, 1), nullptr);
  EXPECT_EQ(drafts_.Take(second, /*epoch_id=*/2), nullptr);
  EXPECT_NE(drafts_.Take(second, 1), nullptr);
  EXPECT_EQ(drafts_.Take(second, 1), nullptr);
  const MonoTime expiry = drafts_.Expire(clock_.Mono());
  EXPECT_EQ(expiry, clock_.Mono() + admin::SuspendedDrafts::kIdleMax);
  drafts_.Expire(expiry);
  EXPECT_EQ(drafts_.Take(third, 1), nullptr);
}

}  // namespace
}  // namespace vigil::remote_transaction_test
