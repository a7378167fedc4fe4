// Tests of a real process with a real database that is killed with SIGKILL, repeatedly, while it
// writes. The recovered data are exactly a prefix of its writes, and include everything that it
// reported as persisted.
#include <gtest/gtest.h>

#include "engine/base/random.h"
#include "engine/engine.h"
#include "engine/rocksdb/storage.h"
#include "tests/engine/rocksdb/writer_process.h"
#include "tests/engine/workload.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

// Opens an engine on what a writer with `seed` left, and expects exactly the data after one of its
// writes. Sets `last` to the index of that write.
void RecoverAPrefix(const std::string& dir, uint64_t seed, uint64_t& last) {
  auto storage = OpenRocksDbStorage(dir);
  ASSERT_TRUE(storage.ok()) << storage.status();
  const SystemClock clock;
  const auto engine = Engine::Open(EngineOptions(), *std::move(storage), clock, nullptr);
  ASSERT_TRUE(engine.ok()) << engine.status();
  last = (*engine)->last_index();
  Workload workload(seed);
  workload.SkipTo(last);
  EXPECT_TRUE(Workload::ContentIn(**engine) == workload.content()) << "at " << last;
}

class EngineKill : public ::testing::TestWithParam<uint64_t> {};

TEST_P(EngineKill, RecoversExactlyAPrefixThatHoldsWhatWasPersisted) {
  const uint64_t seed = GetParam();
  const TempDir dir;
  Random random(seed);
  uint64_t last = 0;
  for (int life = 0; life < 5; ++life) {
    SCOPED_TRACE(testing::Message() << "seed " << seed << ", life " << life);
    WriterProcess::Report report;
    {
      WriterProcess writer(VIGIL_ENGINE_WRITER, dir.path(), seed);
      const uint64_t reports = 1 + random.Uniform(4000);
      for (uint64_t i = 0; i < reports; ++i) ASSERT_TRUE(writer.Next(report));
      writer.Kill();
      while (writer.Next(report)) {  // the reports before it died
      }
    }
    const uint64_t last_before = last;
    ASSERT_NO_FATAL_FAILURE(RecoverAPrefix(dir.path(), seed, last));
    EXPECT_GE(last, report.persisted);
    EXPECT_GE(last, last_before) << "what came back once is durable";
  }
}

// No file of the process can grow beyond 3 MB, which RocksDB sees as a full disk.
TEST(EngineFullDisk, EndsInAnErrorAndLosesNothingThatWasPersisted) {
  constexpr uint64_t kSeed = 9;
  const TempDir dir;
  WriterProcess::Report report;
  {
    WriterProcess writer(VIGIL_ENGINE_WRITER, dir.path(), kSeed, "3000000");
    while (writer.Next(report)) {
    }
    EXPECT_EQ(writer.Wait(), 5);
  }
  EXPECT_GT(report.persisted, 0u);
  uint64_t last = 0;
  ASSERT_NO_FATAL_FAILURE(RecoverAPrefix(dir.path(), kSeed, last));
  EXPECT_GE(last, report.persisted);
}

INSTANTIATE_TEST_SUITE_P(Seeds, EngineKill, ::testing::Range<uint64_t>(1, 4));

}  // namespace
}  // namespace vigil::engine
