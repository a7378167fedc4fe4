// Tests of digests: a master and a replica with another hash seed take them at the same record.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <thread>

#include "tests/engine/engine_fixture.h"
#include "tests/engine/workload.h"
#include "tests/support/damage.h"

namespace vigil::engine {
namespace {

class EngineDigest : public EngineTest {
 protected:
  void Open(bool background = false) {
    options_.background = background;
    options_.page_bytes_max = kTinyPageBytes;
    OpenMasterInMemory();
    EngineOptions other = QuietOptions();
    other.background = false;
    other.shards = 8;
    replica_ = *Engine::Open(other, nullptr, replica_clock_, nullptr);
  }
  void Begin(DigestRequest request = {}) {
    engine_->RequestDigest(std::move(request));
    engine_->RunDigests();
  }
  static std::optional<TakenDigest> Finish(Engine& engine) {
    for (int step = 0; step < 2; ++step) engine.RunDigests();
    return engine.TakeDigest();
  }
  void CatchUp() {
    while (replica_->last_index() < engine_->last_index()) {
      const auto slice = engine_->ReadLog(replica_->last_index() + 1, 1 << 20);
      ASSERT_TRUE(replica_->Apply(slice.value().records).ok());
    }
  }
  static std::string BytesOf(const std::optional<TakenDigest>& taken) {
    return taken && taken->index != 0 ? EncodeDigest(taken->digest) : "none";
  }

  ManualClock replica_clock_;
  std::unique_ptr<Engine> replica_;
};

TEST_F(EngineDigest, IsOfTheKeysAtItsRecordWhateverIsWrittenAfterIt) {
  Open();
  Random random(1);
  CallMaker maker(random, 0, 1);
  const auto write = [&](int calls) {
    for (; calls > 0; --calls) {
      Mutate(*engine_, maker.Next(clock_.Wall()).mutation(), kAtOnce).IgnoreError();
      Set(absl::StrCat(random.Uniform(20)), std::string(random.Uniform(5000), 'v'));
    }
    if (random.Uniform(4) == 0) Flush(*engine_, {0}, kAtOnce).IgnoreError();
    if (random.Uniform(4) == 0) SwapDatabases(*engine_, 0, 1, kAtOnce).IgnoreError();
    clock_.Advance(absl::Milliseconds(100));
    if (random.Uniform(2) == 0) engine_->DeleteExpired();
  };
  for (int round = 0; round < 100; ++round) {
    write(20);
    Begin();
    CatchUp();
    // One of the two scans before the later writes, and the other after them.
    const bool replica_first = round % 2 == 0;
    const std::string first = BytesOf(Finish(replica_first ? *replica_ : *engine_));
    write(20);
    CatchUp();
    ASSERT_NE(first, "none");
    ASSERT_EQ(BytesOf(Finish(replica_first ? *engine_ : *replica_)), first) << round;
  }
}

TEST_F(EngineDigest, IsNotTakenByAnUnknownAlgorithm) {
  Open();
  Set("key", "v");
  Begin({.algorithm = DigestAlgorithm{1}});
  CatchUp();
  EXPECT_EQ(BytesOf(Finish(*replica_)), "none");
}

TEST_F(EngineDigest, IsExactBesideAWriter) {
  Open(/*background=*/true);
  constexpr uint64_t kKeys = 5000;
  for (uint64_t i = 0; i < kKeys; ++i) Set(absl::StrCat(i), "v");
  for (int round = 0; round < 5; ++round) {
    std::optional<TakenDigest> taken;
    {
      const std::jthread writer([&](const std::stop_token& stop) {
        Random random(1);
        for (uint64_t n = 0; n < 4 * kKeys && !stop.stop_requested(); ++n) {
          Set(absl::StrCat(random.Uniform(2 * kKeys)), absl::StrCat(n));
          DeleteKey(*engine_, absl::StrCat(random.Uniform(2 * kKeys)), kForever).IgnoreError();
        }
      });
      engine_->RequestDigest({.urgent = true});
      ASSERT_TRUE(Soon([&] { return (taken = engine_->TakeDigest()).has_value(); }));
    }
    CatchUp();
    EXPECT_EQ(BytesOf(Finish(*replica_)), BytesOf(taken));
  }
}

TEST_F(EngineDigest, ChangesWithOneBitInMemory) {
  Open();
  Set("small", "v");
  Set("large", std::string(100'000, 'v'));
  CatchUp();
  for (const char* key : {"small", "large"}) {
    EXPECT_EQ(replica_->DigestNow().sum, engine_->DigestNow().sum);
    FlipBit(*replica_, key);
    EXPECT_NE(replica_->DigestNow().sum, engine_->DigestNow().sum);
    Begin();
    CatchUp();
    EXPECT_NE(BytesOf(Finish(*replica_)), BytesOf(Finish(*engine_)));
    FlipBit(*replica_, key);
  }
}

TEST_F(EngineDigest, AtFullDepthHasABucketForEachKeyWithAllItsPages) {
  Open();
  Workload workload(5);
  for (int i = 0; i < 200; ++i) Workload::Perform(workload.Next(), *engine_);
  Begin({.depth = DigestRequest::kKeyDepth});
  const Digest digest = Finish(*engine_).value().digest;
  EXPECT_EQ(digest.keys(), engine_->KeyCount(0) + engine_->KeyCount(1));
  for (const Digest::Bucket& bucket : digest.buckets) {
    EXPECT_TRUE(bucket.keys == 0 || engine_->Exists(bucket.key, bucket.database));
  }
  const uint64_t prefix = digest.buckets[0].prefix >> 48;
  Begin({.depth = DigestRequest::kKeyDepth, .bits = 16, .prefixes = {prefix}});
  EXPECT_EQ(Finish(*engine_).value().digest.sum(), digest.buckets[0].sum);
}

TEST_F(EngineDigest, IsNotTakenWithoutItsRecordOrWithTooManyBuckets) {
  Open();
  for (size_t i = 0; i <= Digest::kBucketsMax; ++i) Set(absl::StrCat(i), "v");
  Begin({.depth = DigestRequest::kKeyDepth});
  EXPECT_EQ(Finish(*engine_).value().index, 0u);
  engine_->RequestDigest({});
  engine_->CloseGate();
  EXPECT_EQ(Finish(*engine_).value().index, 0u);
}

TEST_F(EngineDigest, EndsWithTheDataThatAFullSyncReplaces) {
  Open();
  Set("k", "v");
  Begin();
  CatchUp();
  ASSERT_TRUE(replica_->BeginStaging(100).ok());
  ASSERT_TRUE(replica_->CommitStaging({}).ok());
  EXPECT_EQ(BytesOf(Finish(*replica_)), "none");
}

}  // namespace
}  // namespace vigil::engine
