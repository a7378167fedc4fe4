// Tests of transactions and their watches, on one engine.
#include "engine/transaction/transaction.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "engine/base/reason.h"
#include "engine/draft/read_set.h"
#include "engine/log/change_filter.h"
#include "engine/transaction/running_bodies.h"
#include "engine/types/invocation.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

class EngineTransaction : public EngineTest {
 protected:
  using Keys = std::vector<KeyName>;
  using Mode = TransactionScope::Mode;
  using Kind = Mutation::Kind;

  // Without keys: all of them.
  absl::StatusOr<uint64_t> Run(const Keys& keys, const std::function<void(Transaction&)>& body,
                               Mode mode = Mode::kWrite) {
    return engine_->Transact(
        {.keys = keys, .all_keys = keys.empty(), .mode = mode, .busy_after = absl::Seconds(5)},
        [&](Transaction* t) {
          body(*t);
          return absl::OkStatus();
        },
        kAtOnce);
  }
  static void Put(Transaction& t, std::string_view key, std::string_view value) {
    EXPECT_TRUE(Mutate(t, {.key = key, .value = value}).ok());
  }
  static void Erase(Transaction& t, std::string_view key) {
    EXPECT_TRUE(Mutate(t, {.kind = Kind::kDelete, .key = key}).ok());
  }

  // Whether a watch of "k" notices what `between` does.
  bool Notices(const std::function<void()>& between) {
    KeyWatch watch;
    bool changed = false;
    const auto begin = [&](Transaction& t) { watch = t.Watch("k", 0); };
    const auto ask = [&](Transaction& t) { changed = t.Changed("k", 0, watch); };
    EXPECT_TRUE(Run({{"k"}}, begin, Mode::kRead).ok());
    between();
    EXPECT_TRUE(Run({{"k"}}, ask, Mode::kRead).ok());
    return changed;
  }

  // Returns true if a ReadSet with "k" is still valid after `between`.
  bool StaysValid(const std::function<void()>& between) {
    ReadSet reads;
    bool is_valid = false;
    const auto read = [&](Transaction& t) { t.Get("k", 0), reads.Add(t); };
    const auto ask = [&](Transaction& t) { is_valid = reads.IsValid(t.locks(), t.LocalNow()); };
    EXPECT_TRUE(Run({{"k"}}, read, Mode::kPropose).ok());
    between();
    EXPECT_TRUE(Run({}, ask, Mode::kPropose).ok());
    return is_valid;
  }
};

// Three databases as plain maps, and random steps on them and on a transaction.
class TransactionModel {
 public:
  static constexpr int kDatabases = 3;
  using Database = std::map<std::string, std::string>;

  void Step(Transaction& t) {
    const int number = static_cast<int>(random_.Uniform(kDatabases));
    const auto database = static_cast<uint8_t>(number);
    Database& keys = data[database];
    const std::string key = SomeKey();
    const std::string other = SomeKey();
    const uint64_t kind = random_.Uniform(60);
    if (kind == 0) {
      ASSERT_TRUE(Flush(t, {number}).ok());
      keys.clear();
    } else if (kind == 1) {
      ASSERT_TRUE(SwapDatabases(t, number, 0).ok());
      keys.swap(data[0]);
    } else if (kind < 15) {
      const auto deleted =
          Mutate(t, {.kind = Mutation::Kind::kDelete, .database = database, .key = key});
      ASSERT_EQ(deleted->applied, keys.erase(key) == 1);
    } else if (kind < 22) {
      const auto renamed = Mutate(
          t, {.kind = Mutation::Kind::kRename, .database = database, .key = key, .value = other});
      ASSERT_EQ(renamed.ok(), keys.contains(key));
      if (auto moved = keys.extract(key)) keys[other] = moved.mapped();
    } else {
      const Mutation append{
          .kind = Mutation::Kind::kAppend, .database = database, .key = key, .value = other};
      ASSERT_TRUE(kind % 2 ? Mutate(t, append).ok() : MutateMany(t, {append}).ok());
      keys[key] += other;
    }
    ExpectSame(t, number);
  }

  void ExpectSame(Transaction& t, int number) const {
    const Database& keys = data[static_cast<size_t>(number)];
    Database found;
    ScanOptions scan{.database = number};
    do {
      const ScanPage page = t.Scan(scan);
      for (const std::string& key : page.keys)
        ASSERT_TRUE(found.emplace(key, t.Get(key, number).value().value).second);
      scan.cursor = page.cursor;
    } while (scan.cursor != 0);
    ASSERT_EQ(found, keys);
    ASSERT_EQ(t.KeyCount(number), keys.size());
    const auto any = t.RandomKey(number);
    ASSERT_TRUE(any ? keys.contains(*any) : keys.empty());
  }

  std::vector<Database> data{kDatabases};

 private:
  std::string SomeKey() {
    const uint64_t n = random_.Uniform(12);
    return n == 0 ? "" : absl::StrCat(n);
  }

  Random random_{7};
};

TEST_F(EngineTransaction, CommitAndContinueKeepsItsLocksOnlyUntilAnotherThreadWaits) {
  OpenMasterInMemory();
  std::jthread reader;
  std::string read;
  uint64_t commits = 0;
  const auto last = Run({{"k"}}, [&](Transaction& t) {
    Put(t, "k", "first");
    EXPECT_EQ(t.CommitAndContinue(), 1u);
    reader = std::jthread([&] { read = Get("k"); });
    do Put(t, "k", std::to_string(++commits));
    while (t.CommitAndContinue());
  });
  reader.join();
  EXPECT_EQ(last.value(), 1 + commits);
  EXPECT_EQ(read, std::to_string(commits));
}

TEST_F(EngineTransaction, CommitAndContinueStopsAtAClosedGateAndKeepsEarlierCommits) {
  OpenMasterInMemory();
  const auto last = Run({{"a"}, {"b"}}, [&](Transaction& t) {
    Put(t, "a", "kept");
    EXPECT_EQ(t.CommitAndContinue(), 1u);
    Put(t, "a", "lost");
    Put(t, "b", "lost");
    engine_->CloseGate();
    EXPECT_EQ(t.CommitAndContinue(), std::nullopt);
  });
  EXPECT_TRUE(absl::IsFailedPrecondition(last.status())) << last.status();
  EXPECT_EQ(Get("a"), "kept");
  EXPECT_EQ(Get("b"), "(none)");
}

TEST_F(EngineTransaction, CommitAndContinueLeavesEvictionToTheUsualCommit) {
  options_.max_memory = 1 << 20;
  options_.eviction = Eviction::kAllkeysLru;
  OpenMasterInMemory();
  const std::string large(600 << 10, 'v');
  Set("old", large);
  std::vector<bool> went_on;
  const auto last = Run({{"new"}}, [&](Transaction& t) {
    Put(t, "new", large);
    went_on.push_back(t.CommitAndContinue().has_value());
  });
  EXPECT_TRUE(last.ok()) << last.status();
  EXPECT_THAT(went_on, ::testing::ElementsAre(false, true));
  EXPECT_FALSE(engine_->Exists("old"));
  EXPECT_TRUE(engine_->Exists("new"));
}

TEST_F(EngineTransaction, DoesWhatMapsDoInsideAfterwardsOnAReplicaAndOnDisk) {
  OpenMasterOnDisk();
  TransactionModel model;
  const auto compare = [&](Transaction& t) {
    for (int i = 0; i < TransactionModel::kDatabases; ++i) model.ExpectSame(t, i);
  };
  for (int round = 0; round < 120 && !HasFailure(); ++round) {
    const uint64_t last = engine_->last_index();
    ASSERT_TRUE(Run({}, [&](Transaction& t) {
                  for (int i = 0; i <= round % 30; ++i) model.Step(t);
                }).ok());
    ASSERT_LE(engine_->last_index(), last + 1) << "one record";
    ASSERT_TRUE(Run({}, compare, Mode::kRead).ok());
    if (round % 50 == 0) {
      ASSERT_TRUE(engine_->Checkpoint().ok());
    }
  }
  auto replica = *Engine::Open(options_, nullptr, clock_, nullptr);
  while (replica->last_index() < engine_->last_index()) {
    const auto slice = engine_->ReadLog(replica->last_index() + 1, 1 << 20);
    ASSERT_TRUE(replica->Apply(slice->records).ok());
  }
  OpenOnDisk();
  EXPECT_TRUE(Run({}, compare, Mode::kRead).ok());
  engine_ = std::move(replica);
  EXPECT_TRUE(Run({}, compare, Mode::kRead).ok());
}

TEST_F(EngineTransaction, ABodyThatFailsOrThrowsAppliesNothingAndUnlocks) {
  OpenMasterInMemory();
  const auto fails = [](Transaction* t) {
    Put(*t, "k", "v");
    return absl::UnknownError("mine");
  };
  EXPECT_EQ(engine_->Transact({.all_keys = true}, fails, kAtOnce).status(),
            absl::UnknownError("mine"));
  const auto throws = [](Transaction& t) {
    Put(t, "k", "v");
    throw std::runtime_error("mine");
  };
  EXPECT_THROW(Run({}, throws).IgnoreError(), std::runtime_error);
  EXPECT_EQ(Get("k"), "(none)");
  EXPECT_EQ(engine_->last_index(), 0u);
}

TEST_F(EngineTransaction, AWriteWhoseResultIsTooLargeHasNoEffect) {
  const std::string large(4 << 20, 'v');
  OpenMasterOnDisk();
  Set("k", large);
  options_.max_value_bytes = 64 << 10;
  OpenMasterOnDisk();
  internal::Request set = RequestOf({.key = "k", .value = "new", .want_previous = true});
  internal::Request take({.rule = "string.get_and_delete", .key = "k"});
  internal::Request expire({.rule = "string.get_and_expire", .key = "k"},
                           std::optional(absl::Hours(1)));
  for (internal::Request* write : {&set, &take, &expire}) {
    const auto index = Run({{"k"}, {"other"}}, [&](Transaction& t) {
      internal::Outcome outcome;
      EXPECT_EQ(ReasonIn(t.Execute(write->command(), outcome)), Reason::kTooLarge);
      Put(t, "other", "committed");
    });
    EXPECT_EQ(index.value(), engine_->last_index());
    ASSERT_TRUE(Get("k") == large);
    EXPECT_EQ(engine_->Get("k")->expires_at, WallTime{});
  }
}

TEST_F(EngineTransaction, NoChangeOfARuleThatFailsAfterwardsIsCommitted) {
  OpenMasterInMemory();
  const auto run = [&](void (*function)(Invocation&)) {
    const Rule rule{"careless", "", Rule::kWrites, function};
    const internal::Command command{.key = "k"};
    RuleCall call(command);
    call.rule = &rule;
    call.keys = {&command.key, 1};
    return Run({{"k"}}, [&](Transaction& t) {
      Stats stats(absl::InfiniteDuration(), 0);
      OperationTimer timer = call.StartTimer(stats, clock_);
      internal::Outcome outcome;
      EXPECT_TRUE(absl::IsOutOfRange(Invocation::Run(call, t, timer, outcome)));
    });
  };
  const auto taken_back = run([](Invocation& op) {
    op.draft().SetSavepoint();
    op.Set(op.Locate(), "v", {});
    op.Fail(absl::OutOfRangeError("late"));
  });
  EXPECT_EQ(taken_back.value(), 0u);
  const auto too_late = run([](Invocation& op) {
    op.Set(op.Locate(), "v", {});
    op.draft().SetSavepoint();
    op.Fail(absl::OutOfRangeError("late"));
  });
  EXPECT_TRUE(absl::IsOutOfRange(too_late.status()));
  const auto without_savepoint = run([](Invocation& op) {
    op.Set(op.Locate(), "v", {});
    op.Fail(absl::OutOfRangeError("late"));
  });
  EXPECT_TRUE(absl::IsOutOfRange(without_savepoint.status()));
  EXPECT_EQ(Get("k"), "(none)");
}

TEST_F(EngineTransaction, AccessingAnUndeclaredKeyFailsEvenInALockedShard) {
  options_.shards = 1;
  OpenMasterInMemory();
  Set("other", "v");
  const std::function<void(Transaction&)> mistakes[] = {
      [](Transaction& t) { EXPECT_FALSE(t.Get("other", 0)); },
      [](Transaction& t) { EXPECT_FALSE(t.Inspect("k", 1)); },
      [](Transaction& t) { EXPECT_FALSE(Mutate(t, {.key = "other"}).ok()); },
      [](Transaction& t) { EXPECT_EQ(t.KeyCount(0), 0u); },
      [](Transaction& t) { EXPECT_FALSE(Flush(t, {0}).ok()); }};
  for (const auto& mistake : mistakes) {
    const auto ran = Run({{"k"}}, [&](Transaction& t) {
      Put(t, "k", "v");
      mistake(t);
    });
    EXPECT_TRUE(absl::IsInvalidArgument(ran.status())) << ran.status();
  }
  EXPECT_EQ(engine_->last_index(), 1u);
}

TEST_F(EngineTransaction, OnlyAWritingTransactionNeedsAnOpenWriteGate) {
  OpenInMemory();
  EXPECT_TRUE(absl::IsFailedPrecondition(Run({{"k"}}, [](Transaction&) { FAIL(); }).status()));
  const auto writes = [](Transaction& t) {
    EXPECT_EQ(ReasonIn(Mutate(t, {.key = "k"}).status()), Reason::kReadOnly);
  };
  EXPECT_TRUE(Run({{"k"}}, writes, Mode::kRead).ok());
}

TEST_F(EngineTransaction, AViewOutlivesWritesOfItsKeyAndTimeStandsStill) {
  OpenMasterInMemory();
  Set("stored", "old", {clock_.Wall().ms + 1});
  const std::string value(100, 'v');
  ASSERT_TRUE(Run({}, [&](Transaction& t) {
                Put(t, "new", value);
                t.now();  // from the first look at the clock on
                clock_.Advance(absl::Seconds(1));
                const auto stored = t.Get("stored", 0);
                const auto changed = t.Get("new", 0);
                Erase(t, "stored");
                Put(t, "new", std::string(100, 'w'));
                EXPECT_EQ(stored.value().value, "old");
                EXPECT_EQ(changed.value().value, value);
              }).ok());
}

TEST_F(EngineTransaction, AnOversizedTransactionIsRefusedBeforeItFillsTheMemory) {
  options_.max_key_bytes = 10;
  options_.max_value_bytes = 100;
  OpenMasterInMemory();
  for (const int values : {32, 1000}) {
    int taken = 0;
    const auto ran = Run({}, [&](Transaction& t) {
      for (int i = 0; i < values; ++i)
        taken += Mutate(t, {.key = absl::StrCat(i), .value = std::string(100, 'v')}).ok();
    });
    EXPECT_EQ(ReasonIn(ran.status()), Reason::kTooLarge);
    EXPECT_LT(taken, 35);
  }
  EXPECT_EQ(engine_->last_index(), 0u);
}

class EngineTransactionMemory : public EngineTransaction {
 protected:
  static constexpr size_t kMaxMemory = 1 << 20;

  EngineTransactionMemory() {
    options_.max_key_bytes = 100;
    options_.max_value_bytes = 100'000;
    options_.max_memory = kMaxMemory;
    OpenMasterInMemory();
  }
  // Each step holds `bytes` or more. Expects the transaction to fail before they add up to more
  // than max_memory.
  void ExpectRefused(size_t bytes, Mode mode,
                     const std::function<void(Transaction&, std::string)>& step) {
    size_t steps = 0;
    const auto body = [&](Transaction& t) {
      for (; t.status().ok() && steps * bytes <= 2 * kMaxMemory; ++steps)
        step(t, absl::StrCat(steps));
    };
    EXPECT_EQ(ReasonIn(Run({}, body, mode).status()), Reason::kTooLarge);
    EXPECT_LE((steps - 1) * bytes, kMaxMemory);
    EXPECT_EQ(engine_->last_index(), 0u);
  }
  static void WriteReadAndDelete(Transaction& t, const std::string& key) {
    Mutate(t, {.kind = Kind::kSetRange, .key = key, .value = "x", .offset = 90'000}).IgnoreError();
    t.Get(key, 0);
    Mutate(t, {.kind = Kind::kDelete, .key = key}).IgnoreError();
  }
};

TEST_F(EngineTransactionMemory, CopiesOfItsOwnWritesCountUntilTheyAreReleased) {
  ExpectRefused(90'000, Mode::kWrite, WriteReadAndDelete);
  EXPECT_TRUE(Run({}, [](Transaction& t) {
                for (int i = 0; i < 150; ++i) {
                  WriteReadAndDelete(t, absl::StrCat(i));
                  t.ReleaseViews();
                }
              }).ok());
}

TEST_F(EngineTransactionMemory, ShortKeysCountWithTheirOverhead) {
  ExpectRefused(sizeof(Draft::Change), Mode::kWrite, [](Transaction& t, const std::string& key) {
    Mutate(t, {.key = key}).IgnoreError();
  });
}

TEST_F(EngineTransactionMemory, MessagesCount) {
  ExpectRefused(1000, Mode::kWrite, [](Transaction& t, const std::string& key) {
    Mutate(t, {.kind = Kind::kPublish, .key = key, .value = std::string(1000, 'm')}).IgnoreError();
  });
}

TEST_F(EngineTransactionMemory, TheVersionsThatAProposalHasReadCount) {
  ExpectRefused(sizeof(std::string), Mode::kPropose,
                [](Transaction& t, const std::string& key) { t.Get(key, 0); });
}

TEST_F(EngineTransaction, ARevokedTransactionAppliesNothingAndTheNextCommits) {
  OpenMasterInMemory();
  RunningBodies& bodies = engine_->running_bodies();
  uint64_t first = 0;
  const auto revoked = Run({{"k"}}, [&](Transaction& t) {
    Put(t, "k", "revoked");
    ASSERT_EQ(bodies.List().size(), 1u);
    bodies.Revoke(first = bodies.List()[0].id);
    EXPECT_EQ(bodies.List().size(), 1u) << "it still holds its locks";
  });
  EXPECT_TRUE(absl::IsUnavailable(revoked.status())) << revoked.status();
  EXPECT_TRUE(bodies.List().empty());
  const auto next = Run({{"k"}}, [&](Transaction& t) {
    Put(t, "k", "v");
    bodies.Revoke(first);
  });
  EXPECT_EQ(next.value(), 1u);
}

TEST_F(EngineTransaction, EvictsOtherKeysAndRunsAgainOrSaysOutOfMemory) {
  options_.max_memory = 1 << 20;
  options_.eviction = Eviction::kAllkeysRandom;
  OpenMasterInMemory();
  const std::string value(200'000, 'v');
  Set("source", value);
  for (int i = 0; i < 30; ++i) {
    const std::string copy = absl::StrCat(i);
    const auto copied = Run({{"source"}, {copy}}, [&](Transaction& t) {
      Put(t, copy, t.Get("source", 0).value().value);
    });
    ASSERT_TRUE(copied.ok()) << copied.status();
    ASSERT_EQ(Get(copy), value);
  }
  EXPECT_GT(engine_->status().evicted_keys, 20u);
  const auto huge = Run({{"k"}}, [](Transaction& t) { Put(t, "k", std::string(2 << 20, 'v')); });
  EXPECT_EQ(ReasonIn(huge.status()), Reason::kOutOfMemory);
}

TEST_F(EngineTransaction, TransfersOfManyThreadsKeepTheSum) {
  OpenMasterInMemory();
  const std::string accounts[] = {"a", "b", "c", "d", "e"};
  const auto balance = [](Transaction& t, const std::string& account) {
    const auto entry = t.Get(account, 0);
    return entry ? std::stoi(std::string(entry->value)) : 0;
  };
  const auto audit = [&](Transaction& t) {
    int sum = 0;
    for (const std::string& account : accounts) sum += balance(t, account);
    EXPECT_EQ(sum, 0);
  };
  std::vector<std::jthread> threads;
  for (size_t i = 1; i < 4; ++i) {
    threads.emplace_back([&, i] {
      for (size_t n = 0; n < 1000; ++n) {
        const std::string& from = accounts[n % 5];
        const std::string& to = accounts[(n + i) % 5];
        EXPECT_TRUE(Run({{from}, {to}}, [&](Transaction& t) {
                      Put(t, from, absl::StrCat(balance(t, from) - 1));
                      Put(t, to, absl::StrCat(balance(t, to) + 1));
                    }).ok());
        EXPECT_TRUE(Run({}, audit, Mode::kRead).ok());
      }
    });
  }
}

TEST_F(EngineTransaction, MessagesFollowItsChangesAndChangeNoKey) {
  OpenMasterOnDisk();
  ASSERT_TRUE(Run({{"k"}}, [](Transaction& t) {
                EXPECT_TRUE(Mutate(t, {.kind = Kind::kPublish, .key = "news", .value = "1"}).ok());
                Put(t, "k", "v");
              }).ok());
  ASSERT_TRUE(Mutate(*engine_, {.kind = Kind::kPublish, .key = "k", .value = "2"}, kAtOnce).ok());
  const auto slice = engine_->ReadLog(1, 1 << 20);
  const auto filtered = [&](uint32_t kinds) {
    DatabaseNumbers numbers;
    const auto changes = FilterChanges(*slice, 2, {.kinds = kinds}, numbers);
    std::string text;
    for (const ChangeView& change : *changes)
      text.append(change.key).append("=").append(change.value).append(" ");
    return text;
  };
  EXPECT_EQ(filtered(kAllChanges), "k=v ");
  EXPECT_EQ(filtered(UINT32_MAX), "k=v news=1 k=2 ");
  OpenOnDisk();
  EXPECT_EQ(ContentOf(*engine_), (Content{{"k", "v@1"}}));
}

TEST_F(EngineTransaction, AProposalChecksWhatItReadAndAppliesNothing) {
  OpenMasterInMemory();
  Set("n", "1");
  std::string proposed;
  const auto body = [&](Transaction& t) {
    EXPECT_FALSE(t.Get("absent", 0));
    EXPECT_FALSE(t.Get(std::string(options_.max_key_bytes + 1, 'k'), 0));
    EXPECT_TRUE(Mutate(t, {.kind = Kind::kIncrement, .key = "n", .delta = 1}).ok());
    Put(t, "blind", "v");
    proposed = t.EncodeProposal();
  };
  EXPECT_EQ(Run({}, body, Mode::kPropose).value(), 0u);
  EXPECT_EQ(proposed, CommandsOf({{.kind = Kind::kCheck, .key = "absent", .version = 0},
                                  {.kind = Kind::kCheck, .key = "n", .version = 1},
                                  {.kind = Kind::kIncrement, .key = "n", .delta = 1},
                                  {.key = "blind", .value = "v"}}));
  EXPECT_EQ(Get("n"), "1");
  EXPECT_TRUE(
      absl::IsFailedPrecondition(Run(
                                     {}, [](Transaction& t) { t.KeyCount(0); }, Mode::kPropose)
                                     .status()));
}

TEST_F(EngineTransaction, AWatchNoticesWhatChangesItsKeyAndNothingElse) {
  OpenMasterInMemory();
  const auto erase = [&] { ASSERT_TRUE(DeleteKey(*engine_, "k", kAtOnce).ok()); };
  const auto flush = [&] { ASSERT_TRUE(Flush(*engine_, {0}, kAtOnce).ok()); };
  EXPECT_FALSE(Notices([&] { Set("other", "v"); }));
  EXPECT_FALSE(Notices(erase)) << "there was nothing to delete";
  EXPECT_FALSE(Notices(flush));
  EXPECT_TRUE(Notices([&] { Set("k", "v"), erase(); })) << "it came and went";
  EXPECT_TRUE(Notices([&] {
    Set("k", "v"), erase();
    EXPECT_FALSE(Notices([] {})) << "a later watcher";
  }));
  EXPECT_TRUE(Notices(
      [&] { ASSERT_TRUE(Run({}, [](Transaction& t) { Put(t, "k", "v"), Erase(t, "k"); }).ok()); }));
  Set("k", "v");
  EXPECT_TRUE(Notices(flush));
  Set("k", "v", {clock_.Wall().ms + 1});
  EXPECT_TRUE(Notices([&] { clock_.Advance(absl::Seconds(1)); }));
  EXPECT_FALSE(Notices([&] { EXPECT_EQ(engine_->DeleteExpired(), 1u); }));
  EXPECT_TRUE(Notices([&] { ASSERT_TRUE(SwapDatabases(*engine_, 0, 1, kAtOnce).ok()); }));
}

TEST_F(EngineTransaction, AWatchOnAReplicaNoticesRecordsAndAFullSync) {
  OpenInMemory();
  EXPECT_TRUE(Notices(
      [&] { ASSERT_TRUE(engine_->Apply(SetRecord(1, "k", "v") + DeleteRecord(2, "k")).ok()); }));
  EXPECT_TRUE(Notices([&] {
    ASSERT_TRUE(engine_->BeginStaging(9).ok());
    ASSERT_TRUE(engine_->CommitStaging({}).ok());
  }));
}

TEST_F(EngineTransaction, AReadSetIsValidUntilItsKeyChanges) {
  OpenMasterInMemory();
  const auto flush = [&](int database) { ASSERT_TRUE(Flush(*engine_, {database}, kAtOnce).ok()); };
  EXPECT_TRUE(StaysValid([&] { Set("other", "v"), flush(0); }));
  EXPECT_FALSE(StaysValid([&] { Set("k", "v"); }));
  EXPECT_TRUE(StaysValid([&] { flush(1); }));
  EXPECT_FALSE(StaysValid([&] { flush(0); }));
  Set("k", "v");
  EXPECT_FALSE(StaysValid([&] { ASSERT_TRUE(DeleteKey(*engine_, "k", kAtOnce).ok()); }));
  Set("k", "v", {clock_.Wall().ms + 1});
  EXPECT_FALSE(StaysValid([&] { clock_.Advance(absl::Seconds(1)); })) << "nothing is logged yet";
  EXPECT_TRUE(StaysValid([&] { EXPECT_EQ(engine_->DeleteExpired(), 1u); }));
  EXPECT_FALSE(StaysValid([&] { ASSERT_TRUE(SwapDatabases(*engine_, 0, 1, kAtOnce).ok()); }));
}

TEST_F(EngineTransaction, AReadSetEndsWithAFullSync) {
  OpenInMemory();
  EXPECT_FALSE(StaysValid([&] {
    ASSERT_TRUE(engine_->BeginStaging(9).ok());
    ASSERT_TRUE(engine_->CommitStaging({}).ok());
  }));
}

TEST(KeyWatches, DroppedWatchesArePurged) {
  KeyWatches watches;
  const KeyWatches::Token kept = watches.NewToken();
  watches.Add(0, /*database=*/0, /*exists=*/true, kept);
  for (uint64_t hash = 1; hash < 1000; ++hash) watches.Add(hash, 0, true, watches.NewToken());
  EXPECT_LT(watches.size(), 20u);
  for (int i = 0; i < 40; ++i) watches.OnChange(1000, /*by_command=*/true);
  EXPECT_EQ(watches.size(), 1u);
  EXPECT_TRUE(watches.IsValid(kept));
  watches.OnChange(0, /*by_command=*/false);
  EXPECT_FALSE(watches.IsValid(kept));
}

}  // namespace
}  // namespace vigil::engine
