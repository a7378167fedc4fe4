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

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "engine/transaction/transaction.h"
#include "tests/support/fakes/manual_clock.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/node/node_impl.h"
#include "vigil/internal/rpc/dry_run.h"
#include "vigil/vigil.h"

namespace vigil::remote_transaction_test {
namespace {

// The thread that runs the body of a transaction may not call the node.
void OnAnotherThread(absl::FunctionRef<absl::Status()> call) {
  std::thread([&] { EXPECT_EQ(call(), absl::OkStatus()); }).join();
}

class RemoteTransactionTest : public ::testing::Test {
 protected:
  absl::StatusOr<admin::DryRunReply> DryRun(const admin::DryRunRequest& request) {
    return admin::DryRun(request, *PartsOf(*node_).engine, Hooks(*node_).replication_port(),
                         suspended_, bytes_max_);
  }

  // Runs `body` once, and commits nothing.
  absl::StatusOr<Proposal> Propose(Transaction::Body body) {
    const auto call = [this](const admin::Request& any,
                             absl::Duration pause) -> absl::StatusOr<admin::Reply> {
      clock_.Advance(pause);
      if (clock_.Mono() < filled_until_)
        suspended_.Put(std::make_unique<admin::SuspendedTransaction>(/*epoch=*/1), SIZE_MAX);
      if (loses_one_in_ != 0 && faults_.Uniform(loses_one_in_) == 0)
        suspended_.Expire(MonoTime::InfiniteFuture());
      const auto& request = std::get<admin::DryRunRequest>(any);
      absl::StatusOr<admin::DryRunReply> reply = DryRun(request);
      if (!reply.ok()) return reply.status();
      (next_step_ = request).resumes = reply->suspended;
      bytes_ += request.proposal.size() + request.keys.size() + reply->proposal.size();
      for (const admin::FoundKey& found : reply->found)
        bytes_ += found.data.size() + found.patch.size();
      return *std::move(reply);
    };
    return RemoteTransaction(keys_, options_, call).Run(body);
  }

  std::string Contents(Transaction& t) const {
    std::string all;
    for (const KeyName& key : keys_) {
      if (const auto found = t.Find(key.name)) all += found->data;
      absl::StrAppend(&all, " ", t.Hash(key.name).Size().value_or(0), "\n");
    }
    return all;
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

  // Expects that four times as many calls of `step` exchange about four times the bytes. Quadratic
  // growth would give 16. Another writer keeps the store busy meanwhile.
  void ExpectLinear(absl::FunctionRef<absl::Status(Transaction&, const std::string& name)> step) {
    const std::string large(100'000, 'v');
    const auto bytes_of = [&](int steps) {
      std::vector<std::string> names;
      for (int i = 0; i < steps; ++i) names.push_back(absl::StrCat(1000 + i));
      keys_ = {{"hash"}, {"text"}, {"list"}};
      for (const std::string& name : names) {
        if (!options_.all_keys) keys_.push_back({name});
      }
      const auto body = [&](Transaction& t) {
        absl::Status status;
        for (const std::string& name : names) {
          status.Update(step(t, name));
          OnAnotherThread([&] { return node_->Set("busy", large).status(); });
        }
        return status;
      };
      bytes_ = 0;
      const Proposal proposal = Propose(body).value();
      EXPECT_TRUE(proposal.result_status.ok() && !proposal.stale) << proposal.result_status;
      return bytes_;
    };
    EXPECT_LE(bytes_of(200), 5 * bytes_of(50));
  }

  // Returns true if a long transaction is found stale after `interfere` has run in its middle.
  bool IsStaleAfter(absl::FunctionRef<absl::Status()> interfere) {
    const auto body = [&](Transaction& t) {
      for (int i = 0; i < 30; ++i) EXPECT_TRUE(t.Hash("hash").Set(absl::StrCat(i), "mine").ok());
      OnAnotherThread(interfere);
      return t.Hash("hash").Get("0").status();
    };
    return Propose(body).value().stale;
  }

  const std::unique_ptr<Node> node_ = Node::Open({}).value();
  std::vector<KeyName> keys_ = {{"hash"}, {"text"}, {"new"}};
  TransactOptions options_{.ack = Ack::kMemory};
  ManualClock clock_;
  Executor executor_{{.begun = false}};
  admin::SuspendedTransactions suspended_{executor_, clock_};
  size_t bytes_max_ = SIZE_MAX;
  MonoTime filled_until_ =
      clock_.Mono();  // Until then, another transaction has a step before each request.
  Random faults_{1};
  uint64_t loses_one_in_ = 0;
  size_t bytes_ = 0;
  admin::DryRunRequest next_step_;
};

TEST_F(RemoteTransactionTest, SeesWhatALocalOneSeesAlsoIfTheMasterLosesIt) {
  for (int i = 0; i < 400; i += 2)
    ASSERT_TRUE(node_->Hash("hash").Set(absl::StrCat("field", i), std::string(100, 's')).ok());
  ASSERT_TRUE(node_->Set("text", std::string(3000, 's')).ok());
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    loses_one_in_ = seed % 2 == 0 ? 40 : 0;
    std::string remote, local;
    const auto body = [&](std::string& results) {
      return [&](Transaction& t) {
        results = RunCommands(t, seed);
        results += Contents(t);
        return absl::CancelledError("keeps the stored keys as they are");
      };
    };
    const Proposal proposal = Propose(body(remote)).value();
    EXPECT_FALSE(proposal.stale);
    EXPECT_TRUE(absl::IsCancelled(node_->Update(keys_, body(local)).status()));
    EXPECT_TRUE(remote == local) << "seed " << seed;
    Outcome outcome;
    internal::Request commit = ReplayRequest(proposal.commands, proposal.now);
    ASSERT_TRUE(PartsOf(*node_).engine->Execute(commit.command(), outcome).ok());
    const auto compare = [&](Transaction& t) {
      return local.ends_with(Contents(t)) ? absl::OkStatus()
                                          : absl::InternalError("other contents");
    };
    EXPECT_EQ(node_->Update(keys_, compare).status(), absl::OkStatus()) << "seed " << seed;
  }
}

TEST_F(RemoteTransactionTest, TheBytesOfItsStepsAreLinearInTheWritesToOneKey) {
  ExpectLinear([](Transaction& t, const std::string& name) {
    absl::Status status = t.Hash("hash").Set(name, "value").status();
    status.Update(t.Append("text", std::string(300, 'v')).status());
    return status;
  });
}

TEST_F(RemoteTransactionTest, TheBytesOfItsStepsAreLinearInTheKeysThatItsWritesConnect) {
  ASSERT_TRUE(node_->Hash("hash").Set("field", std::string(5000, 's')).ok());
  for (const bool all_keys : {false, true}) {
    options_.all_keys = all_keys;
    ExpectLinear([](Transaction& t, const std::string& name) {
      absl::Status status = t.Rename("hash", name).status();
      status.Update(t.Hash(name).Set(name, "value").status());
      status.Update(t.Rename(name, "hash").status());
      return status;
    });
  }
}

TEST_F(RemoteTransactionTest, TheBytesOfItsStepsAreLinearInItsReadsOfUndeclaredKeys) {
  options_.all_keys = true;
  ExpectLinear([](Transaction& t, const std::string& name) {
    return t.Find(name) ? absl::InternalError("the key exists") : absl::OkStatus();
  });
}

TEST_F(RemoteTransactionTest, TheBytesOfItsStepsAreLinearInItsSortsByAPattern) {
  ExpectLinear([](Transaction& t, const std::string& name) {
    absl::Status status = t.List("list").PushBack(name).status();
    status.Update(t.Key("list").Sort({.by = "*"}).status());
    status.Update(t.List("list").PopBack().status());
    return status;
  });
}

TEST_F(RemoteTransactionTest, TheBytesOfItsStepsAreLinearWhileAnotherFillsTheBudget) {
  bytes_max_ = 0;
  ExpectLinear([&](Transaction& t, const std::string& name) {
    if (name == "1000") filled_until_ = clock_.Mono() + absl::Seconds(5);
    return t.Hash("hash").Set(name, std::string(300, 'v')).status();
  });
}

TEST_F(RemoteTransactionTest, OneOfFewStepsDoesNotWaitWhileAnotherFillsTheBudget) {
  bytes_max_ = 0;
  filled_until_ = MonoTime::InfiniteFuture();
  const MonoTime began = clock_.Mono();
  const auto body = [](Transaction& t) {
    absl::Status status;
    for (int i = 0; i < 20; ++i) status.Update(t.Append("text", std::string(600, 'v')).status());
    return status;
  };
  EXPECT_EQ(Propose(body).value().result_status, absl::OkStatus());
  EXPECT_EQ(next_step_.resumes, 0u);
  EXPECT_EQ(clock_.Mono(), began);
}

TEST_F(RemoteTransactionTest, ItDoesNotWaitForRoomAfterAConflict) {
  bytes_max_ = 0;
  filled_until_ = MonoTime::InfiniteFuture();
  options_.all_keys = true;
  const auto body = [&](Transaction& t) {
    for (const MonoTime began = clock_.Mono(); clock_.Mono() == began;) {
      if (absl::Status s = t.Append("text", std::string(600, 'v')).status(); !s.ok()) return s;
    }
    OnAnotherThread([&] { return node_->Set("text", "theirs").status(); });
    EXPECT_TRUE(absl::IsAborted(t.Append("text", "v").status()));
    const MonoTime conflict = clock_.Mono();
    EXPECT_FALSE(t.Find("undeclared"));
    EXPECT_EQ(clock_.Mono(), conflict);
    return absl::OkStatus();
  };
  EXPECT_TRUE(Propose(body).value().stale);
}

TEST_F(RemoteTransactionTest, AResumedSortByAPatternMayNotReadAnUndeclaredKey) {
  const auto body = [](Transaction& t) {
    for (int i = 0; i < 30; ++i) EXPECT_TRUE(t.List("new").PushBack("undeclared").ok());
    return t.Key("new").Sort({.by = "*"}).status();
  };
  EXPECT_TRUE(absl::IsInvalidArgument(Propose(body).status()));
}

TEST_F(RemoteTransactionTest, AChangeOfAKeyThatItHasReadMakesTheRunStale) {
  EXPECT_FALSE(IsStaleAfter([&] { return node_->Set("other", "v").status(); }));
  EXPECT_TRUE(IsStaleAfter([&] { return node_->Hash("hash").Set("0", "theirs").status(); }));
  EXPECT_TRUE(IsStaleAfter([&] { return node_->Set("text", "v").status(); }));
}

TEST_F(RemoteTransactionTest, AnUndeclaredKeyDoesNotSeemMissingAfterAConflict) {
  options_.all_keys = true;
  ASSERT_TRUE(node_->Set("first", "1").ok() && node_->Set("second", "2").ok());
  const auto body = [&](Transaction& t) {
    OnAnotherThread([&] { return node_->Set("text", "theirs").status(); });
    EXPECT_EQ(t.GetRange("first", 0, 9), "1");
    EXPECT_EQ(t.GetRange("second", 0, 9), "2");
    EXPECT_FALSE(t.Find("missing"));
    return absl::OkStatus();
  };
  EXPECT_TRUE(Propose(body).value().stale);
}

TEST_F(RemoteTransactionTest, AResumedStepIsRefusedForAnUndeclaredKeyOrAnotherEpoch) {
  ASSERT_TRUE(node_->Hash("hash").Set("large", std::string(5000, 's')).ok());
  const auto body = [](Transaction& t) {
    absl::Status status;
    for (int i = 0; i < 30; ++i) status.Update(t.Hash("hash").Set(absl::StrCat(i), "v").status());
    return status;
  };
  // Returns the last step of `body` again, as the next step of the same transaction.
  const auto next_step = [&] {
    EXPECT_EQ(Propose(body).value().result_status, absl::OkStatus());
    return next_step_;
  };
  EXPECT_EQ(DryRun(next_step()).status(), absl::OkStatus());

  admin::DryRunRequest request = next_step();
  request.keys = {};
  EXPECT_TRUE(absl::IsInvalidArgument(DryRun(request).status()));

  const uint64_t epoch_id = Hooks(*node_).replication_port().epoch_id();
  request = next_step();
  request.resumes =
      suspended_.Put(std::make_unique<admin::SuspendedTransaction>(epoch_id + 1), SIZE_MAX);
  EXPECT_TRUE(absl::IsAborted(DryRun(request).status()));
}

}  // namespace
}  // namespace vigil::remote_transaction_test
