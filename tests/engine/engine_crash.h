// EngineCrash: the tests of kills and power cuts at random moments of a random workload, with fixed
// seeds. The recovered data are exactly those after some write, and no write up to the last one
// that was reported as durable (or as persisted, after a kill) is missing.
//
// The test of each disk includes this file, and instantiates the tests with a way to make such a
// disk.
#ifndef VIGIL_TESTS_ENGINE_ENGINE_CRASH_H_
#define VIGIL_TESTS_ENGINE_ENGINE_CRASH_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "tests/engine/engine_fixture.h"
#include "tests/engine/workload.h"

namespace vigil::engine {

// A disk on which an engine can crash. After that, nothing that the engine still writes reaches
// what the next one opens.
class CrashDisk {
 public:
  virtual ~CrashDisk() = default;
  // Opens what the last crash left. The storage from before it must be closed.
  virtual absl::StatusOr<std::unique_ptr<Storage>> Open() = 0;
  virtual void Kill() = 0;
  // Unsynced data may be lost, in the way that `random` chooses.
  virtual void CutPower(Random& random) = 0;
};

class EngineCrash : public EngineTest,
                    public ::testing::WithParamInterface<
                        std::tuple<std::function<std::unique_ptr<CrashDisk>()>, uint64_t>> {
 protected:
  void Open() {
    engine_.reset();
    auto storage = disk_->Open();
    ASSERT_TRUE(storage.ok()) << storage.status() << ", seed " << seed();
    auto engine = Engine::Open(options_, *std::move(storage), clock_, nullptr);
    ASSERT_TRUE(engine.ok()) << engine.status() << ", seed " << seed();
    engine_ = *std::move(engine);
  }

  // Makes some writes, with checkpoints and syncs in between.
  void Run(Random& random) {
    const uint64_t writes = random.Uniform(300);
    for (uint64_t i = 0; i < writes; ++i) {
      ASSERT_TRUE(Workload::Perform(workload_.Next(), *engine_));
      switch (random.Uniform(60)) {
        case 0:
          ASSERT_TRUE(engine_->Checkpoint().ok());
          break;
        case 1:
          ASSERT_TRUE(engine_->Sync().ok());
          break;
        case 2:
          engine_->RequestSync(workload_.index());
          break;
        case 3:
          ASSERT_TRUE(engine_->WriteMeta("vote", std::to_string(i)).ok());
          break;
        default:
          break;
      }
    }
  }

  // Kills the process or cuts the power. Returns the index that must survive.
  uint64_t Crash(Random& random) {
    if (random.Uniform(4) == 0) {
      const uint64_t persisted = engine_->persisted_index();
      disk_->Kill();
      return persisted;
    }
    const uint64_t durable = engine_->durable_index();
    disk_->CutPower(random);
    return durable;
  }

  uint64_t seed() const { return std::get<1>(GetParam()); }
  const std::unique_ptr<CrashDisk> disk_ = std::get<0>(GetParam())();
  Workload workload_{seed()};
};

TEST_P(EngineCrash, RecoversExactlyAPrefix) {
  Random random(seed());
  options_.log_disk_bytes = 10'000;  // so that checkpoints trim the log
  options_.page_bytes_max = kTinyPageBytes;
  ASSERT_NO_FATAL_FAILURE(Open());
  for (int crash = 0; crash < 6; ++crash) {
    engine_->OpenGate({});
    ASSERT_NO_FATAL_FAILURE(Run(random));
    const uint64_t survived = Crash(random);
    ASSERT_NO_FATAL_FAILURE(Open());
    ASSERT_GE(engine_->last_index(), survived) << "seed " << seed();
    ASSERT_LE(engine_->last_index(), workload_.index());
    workload_ = Workload(seed());
    workload_.SkipTo(engine_->last_index());
    ASSERT_EQ(Workload::ContentIn(*engine_), workload_.content())
        << "seed " << seed() << ", at " << engine_->last_index();
    ASSERT_EQ(engine_->durable_index(), engine_->last_index());
  }
}

// Record i sets all keys to the letter i. It is larger than a blob and a write buffer.
TEST_P(EngineCrash, KeepsALargeRecordWholeOrNotAtAll) {
  constexpr int kKeys = 20;
  const auto value_at = [](uint64_t index) {
    return std::string(64 << 10, static_cast<char>('a' + index));
  };
  const auto overwrite = [&](Transaction* t) {
    const std::string value = value_at(engine_->last_index() + 1);
    for (int i = 0; i < kKeys; ++i)
      Mutate(*t, {.key = std::to_string(i), .value = value}).IgnoreError();
    return t->status();
  };
  Random random(seed());
  options_.max_value_bytes = 64 << 10;
  ASSERT_NO_FATAL_FAILURE(Open());
  engine_->OpenGate({});
  for (int record = 0; record < 3; ++record) {
    ASSERT_TRUE(engine_->Transact({.all_keys = true}, overwrite, kForever).ok());
    if (record == 0 || random.Uniform(3) == 0) {
      ASSERT_TRUE((record == 1 ? engine_->Checkpoint() : engine_->Sync()).ok());
    }
  }
  if (random.Uniform(2) == 0) {
    ASSERT_TRUE(engine_->Persist().ok());
  }
  const uint64_t survived = Crash(random);
  ASSERT_NO_FATAL_FAILURE(Open());
  ASSERT_GE(engine_->last_index(), std::max<uint64_t>(survived, 1));
  for (int i = 0; i < kKeys; ++i)
    EXPECT_TRUE(Get(std::to_string(i)) == value_at(engine_->last_index())) << i;
}

// Record i sets the key and the source offset i. Each tenth begins a new copy, with a flush.
TEST_P(EngineCrash, LeavesAnExternalReplicaWhoseDataAndPositionAgree) {
  Random random(seed());
  const auto phase_at = [](uint64_t i) {
    return i % 10 < 4 ? ExternalReplicaPhase::kLoading : ExternalReplicaPhase::kFollowing;
  };
  const auto transact = [&](TransactionBody body) {
    return engine_
        ->Transact({.all_keys = true, .from_source = true}, body, MonoTime::InfiniteFuture())
        .ok();
  };
  uint64_t at = 0;
  const auto advance = [&](Transaction* t) {
    const std::string key = std::to_string(at);
    absl::Status status = at % 10 == 0 ? Flush(*t, {0}) : absl::OkStatus();
    status.Update(Mutate(*t, {.kind = Mutation::Kind::kSet, .key = key, .value = key}).status());
    status.Update(t->SetExternalReplica({phase_at(at), key}));
    return status;
  };
  const auto check = [&](Transaction* t) {
    EXPECT_EQ(t->external_replica().offset, std::to_string(at));
    for (uint64_t i = 1; i < at + 40; ++i)
      EXPECT_EQ(t->Get(std::to_string(i), 0).has_value(), i <= at && i / 10 == at / 10) << i;
    return absl::OkStatus();
  };
  ASSERT_NO_FATAL_FAILURE(Open());
  engine_->OpenGate({});
  for (int crash = 0; crash < 3; ++crash) {
    for (uint64_t left = 1 + random.Uniform(30); left > 0; --left) {
      ++at;
      ASSERT_TRUE(transact(advance));
      if (at == 1 || random.Uniform(8) == 0) {
        ASSERT_TRUE((at % 2 == 0 ? engine_->Checkpoint() : engine_->Sync()).ok());
      }
    }
    const uint64_t survived = Crash(random);
    ASSERT_NO_FATAL_FAILURE(Open());
    at = engine_->last_index();
    ASSERT_GE(at, survived);
    EXPECT_EQ(engine_->external_replica_phase().load(), phase_at(at));
    engine_->OpenGate({});
    ASSERT_TRUE(transact(check));
  }
}

TEST_P(EngineCrash, InAFullSyncLeavesTheOldDataSetOrTheNewOne) {
  Random random(seed());
  ASSERT_NO_FATAL_FAILURE(Open());
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 20)).ok());
  ASSERT_TRUE(engine_->Sync().ok());
  const Content old_content = ContentOf(*engine_);
  const uint64_t steps = random.Uniform(6);
  bool committed = false;
  for (uint64_t step = 0; step <= steps && !committed; ++step) {
    if (step == 0) {
      ASSERT_TRUE(engine_->BeginStaging(100).ok());
    } else if (step < 3) {
      ASSERT_TRUE(engine_->StageEntries(SetRecord(step, "e" + std::to_string(step), "")).ok());
    } else if (step < 5) {
      ASSERT_TRUE(engine_->StageLog(SetRecords(98 + step, 98 + step)).ok());
    } else {
      ASSERT_TRUE(engine_->CommitStaging({{"lineage", "l"}}).ok());
      committed = true;
    }
  }
  const Content new_content = ContentOf(*engine_);
  disk_->CutPower(random);
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_EQ(ContentOf(*engine_), committed ? new_content : old_content);
  EXPECT_EQ(engine_->last_index(), committed ? 102u : 20u);
  EXPECT_EQ(engine_->ReadMeta("lineage"), committed ? "l" : "");
}

TEST_P(EngineCrash, InARewindLeavesTheOldTailOrTheGroupsLog) {
  Random random(seed());
  ASSERT_NO_FATAL_FAILURE(Open());
  const std::string common = SetRecords(1, 10);
  const std::string tail =
      SetRecord(11, "k1", "dropped") + DeleteRecord(12, "k2") + SetRecord(13, "mine", "");
  const std::string theirs = SetRecord(11, "k3", "new") + SetRecord(12, "a", "");
  ASSERT_TRUE(engine_->Apply(common).ok());
  if (random.Uniform(2) == 0) {
    ASSERT_TRUE(engine_->Checkpoint().ok());
  }
  const std::function<absl::Status()> steps[] = {
      [&] { return engine_->BeginRewind(10, 100).status(); },
      [&] { return engine_->StageEntries(SetRecords(1, 2)); },
      [&] { return engine_->StageLog(theirs); },
      [&] {
        return engine_->CommitStaging({{"member", "m"}});
      }};
  ASSERT_TRUE(engine_->Apply(tail).ok());
  ASSERT_TRUE(engine_->Sync().ok());
  // A power cut after each step; then the rewind begins again.
  for (size_t count = 1; count <= std::size(steps); ++count) {
    for (size_t i = 0; i < count; ++i) {
      ASSERT_TRUE(steps[i]().ok()) << "step " << i;
    }
    const bool committed = count == std::size(steps);
    const Content content = ContentOf(*engine_);
    disk_->CutPower(random);
    ASSERT_NO_FATAL_FAILURE(Open());
    EXPECT_EQ(ContentOf(*engine_), content);
    EXPECT_EQ(engine_->Exists("mine"), !committed);
    EXPECT_EQ(engine_->Exists("k2"), committed);
    EXPECT_EQ(engine_->ReadLog(1, 1 << 20)->records, common + (committed ? theirs : tail));
    EXPECT_EQ(engine_->ReadMeta("member"), committed ? "m" : "");
  }
}

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_ENGINE_CRASH_H_
