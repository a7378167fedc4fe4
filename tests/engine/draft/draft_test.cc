#include "engine/draft/draft.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <stdexcept>
#include <string>

#include "engine/base/random.h"
#include "engine/base/reason.h"
#include "engine/command/requests.h"
#include "engine/draft/suspended_draft.h"
#include "tests/support/mutation.h"
#include "tests/support/workbench.h"

namespace vigil::engine {
namespace {

class DraftTest : public testing::Test, private Clock {
 protected:
  using Values = std::map<std::string, std::string>;
  static constexpr uint64_t kKeys = 30;

  // Some keys, and some values, are larger than the arena.
  static std::string Key(uint64_t n) {
    return std::to_string(n) + std::string(n % 10 == 9 ? 5000 : 0, 'k');
  }
  std::string Bytes(uint64_t most) {
    return std::string(random_.Uniform(most), static_cast<char>('a' + random_.Uniform(26)));
  }
  void ChangeAKey(Workspace& workspace, Values& values) {
    const std::string name = Key(random_.Uniform(kKeys));
    const KeyRef key = workspace.Locate({name});
    Draft& draft = workspace.draft();
    const uint64_t kind = values.contains(name) ? random_.Uniform(8) : 0;
    if (kind == 0) return draft.Put(key, values[name] = Bytes(5000));
    if (kind == 1) {
      values.erase(name);
      return draft.Delete(key);
    }
    std::string& value = values[name];
    const std::string bytes = Bytes(20) + "!";
    const Patch::Edit edit{random_.Uniform(value.size() + 1), bytes};
    edit.ApplyTo(value);
    if (kind == 2) {
      draft.Rewrite(key, value, {});
    } else {
      draft.Edit(key, edit);
    }
  }
  static Values Read(Workspace& workspace) {
    Values values;
    for (uint64_t n = 0; n < kKeys; ++n) {
      const KeyState state = workspace.Read(workspace.Locate({Key(n)}));
      if (state.exists) values[Key(n)] = state.value;
    }
    return values;
  }
  absl::Status Execute(Workspace& workspace, internal::Request request) {
    internal::Outcome outcome;
    return bench_.Execute(request.command(), workspace, outcome);
  }

  Random random_{1};
  bool clock_throws_ = false;
  Workbench bench_{{.max_key_bytes = 10'000,
                    .max_value_bytes = 1 << 20,
                    .patch_above_bytes = 100,
                    .page_bytes_max = 64},
                   *this};

 private:
  MonoTime Mono() const override { return {1}; }
  WallTime Wall() const override {
    if (clock_throws_) throw std::runtime_error("mine");
    return {1};
  }
};

TEST_F(DraftTest, DoesWhatAMapDoesAlsoOverSavepoints) {
  Values values;
  for (int round = 0; round < 100 && !HasFailure(); ++round) {
    bench_.With([&](Workspace& workspace) {
      EXPECT_TRUE(Read(workspace) == values) << "as applied, in round " << round;
      Draft& draft = workspace.draft();
      for (int part = 0; part < 6; ++part) {
        const Values before = values;
        const size_t bytes = draft.held_bytes();
        draft.SetSavepoint();
        for (uint64_t n = random_.Uniform(14); n > 0; --n) ChangeAKey(workspace, values);
        if (random_.Uniform(2) == 0) {
          draft.ReleaseSavepoint();
        } else {
          draft.Publish("channel", "message");
          draft.RollBackToSavepoint();
          values = before;
          EXPECT_EQ(draft.held_bytes(), bytes);
        }
        // Not always: reading builds the patched values.
        if (random_.Uniform(3) != 0) continue;
        EXPECT_TRUE(Read(workspace) == values) << "in round " << round;
      }
      return true;
    });
  }
}

TEST_F(DraftTest, ASuspendedDraftGoesOnAndItsPatchesTellAReaderEachChange) {
  Values stored;
  bench_.With([&](Workspace& workspace) {
    for (uint64_t n = 0; n < kKeys; ++n)
      workspace.draft().Put(workspace.Locate({Key(n)}), stored[Key(n)] = Bytes(5000));
    return true;
  });
  for (int round = 0; round < 20 && !HasFailure(); ++round) {
    SuspendedDraft suspended;
    Values values = stored;
    for (int step = 0; step < 40; ++step) {
      bench_.With([&](Workspace& workspace) {
        Draft& draft = workspace.draft();
        suspended.Resume(draft);
        Values known = step % 3 == 0 ? values : Values();
        for (const auto& [name, value] : known) draft.StartPatch(workspace.Locate({name}));
        for (uint64_t n = 1 + random_.Uniform(3); n > 0; --n) ChangeAKey(workspace, values);
        for (auto& [name, value] : known) {
          const std::optional<std::string_view> patch = draft.PatchOf(workspace.Locate({name}));
          if (patch) Patch(*patch).ApplyTo(value);
          EXPECT_TRUE(!patch || value == values.at(name)) << "in round " << round;
        }
        EXPECT_TRUE(step % 4 != 3 || Read(workspace) == values) << "in round " << round;
        EXPECT_TRUE(suspended.Suspend(draft));
        return false;
      });
    }
  }
}

TEST_F(DraftTest, ThePatchOfAnEditInASuspendedDraftCopiesNoValue) {
  SuspendedDraft suspended;
  for (int step = 0; step < 3; ++step) {
    bench_.With([&](Workspace& workspace) {
      Draft& draft = workspace.draft();
      const KeyRef key = workspace.Locate({"k"});
      suspended.Resume(draft);
      draft.StartPatch(key);
      if (step == 0) {
        draft.Put(key, std::string(100'000, 'v'));
      } else {
        draft.Edit(key, {500, "edit"});
        EXPECT_LT(draft.PatchOf(key).value().size(), 10u);
        EXPECT_LT(draft.copied_bytes(), 10u);
      }
      EXPECT_TRUE(suspended.Suspend(draft));
      return false;
    });
  }
}

TEST_F(DraftTest, AFlushDropsWhatCameBeforeItInItsDatabaseOnly) {
  for (const uint64_t keys : {uint64_t{2}, kKeys}) {
    bench_.With([&](Workspace& workspace) {
      Draft& draft = workspace.draft();
      for (uint64_t n = 0; n < keys; ++n) draft.Put(workspace.Locate({Key(n)}), "before");
      draft.Put(workspace.Locate({"other", {.database = 1}}), "stays");
      workspace.Flush(0);
      EXPECT_EQ(Read(workspace), Values());
      draft.Put(workspace.Locate({"0"}), "after");
      return true;
    });
    bench_.With([&](Workspace& workspace) {
      EXPECT_EQ(Read(workspace), (Values{{"0", "after"}}));
      EXPECT_EQ(workspace.Read(workspace.Locate({"other", {.database = 1}})).value, "stays");
      return false;
    });
  }
}

TEST_F(DraftTest, ABorrowedValueIsCopiedOnlyToBeEdited) {
  const std::string value(10'000, 'v');
  bench_.With([&](Workspace& workspace) {
    Draft& draft = workspace.draft();
    const KeyRef key = workspace.Locate({"k"});
    draft.Borrow(value);
    draft.Put(key, value);
    EXPECT_EQ(draft.plain_record()->value.data(), value.data());
    draft.Edit(key, {0, "x"});
    EXPECT_EQ(draft.Read(key).value.substr(0, 2), "xv");
    EXPECT_EQ(value[0], 'v');
    return false;
  });
}

TEST_F(DraftTest, ARuleThatFailsHalfwayLeavesNothingAndTheTransactionContinues) {
  std::string push;
  TupleWriter out(push);
  out.Add("list.push", false, true, false);
  for (int i = 0; i < 100; ++i) out.Item("an element");
  const Mutation pushes{.kind = Mutation::Kind::kRule, .key = "l", .value = push};
  const Mutation append{.kind = Mutation::Kind::kAppend, .key = "0", .value = "x"};
  const Mutation fails{.kind = Mutation::Kind::kIncrement, .key = "l"};
  const std::string commands = CommandsOf({append, pushes, fails});
  bench_.With([&](Workspace& workspace) {
    Draft& draft = workspace.draft();
    EXPECT_TRUE(Execute(workspace, RequestOf(append)).ok());
    EXPECT_TRUE(Execute(workspace, RequestOf(pushes)).ok());
    const size_t bytes = draft.held_bytes();
    const std::string head(draft.Read(workspace.Locate({"l"})).value);
    const internal::Request batch({.rule = internal::kBatchRule, .value = commands});
    EXPECT_EQ(ReasonIn(Execute(workspace, batch)), Reason::kWrongType);
    EXPECT_EQ(draft.held_bytes(), bytes);
    EXPECT_EQ(draft.Read(workspace.Locate({"l"})).value, head);
    EXPECT_TRUE(Execute(workspace, RequestOf(pushes)).ok());
    EXPECT_EQ(Read(workspace), (Values{{"0", "x"}}));
    return true;
  });
}

TEST_F(DraftTest, AnExceptionInARuleFailsTheTransactionEvenIfItIsCaught) {
  bench_.With([&](Workspace& workspace) {
    const auto set = internal::SetRequest("k", "v", {.ttl = absl::Hours(1)});
    clock_throws_ = true;
    EXPECT_THROW(Execute(workspace, set).IgnoreError(), std::runtime_error);
    clock_throws_ = false;
    EXPECT_FALSE(workspace.status().ok());
    EXPECT_FALSE(Execute(workspace, set).ok());
    return false;
  });
}

}  // namespace
}  // namespace vigil::engine
