#include "engine/log/log.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>

#include "engine/memory/reclaimer.h"
#include "tests/engine/records.h"

namespace vigil::engine {
namespace {

// The checkpointer of a replica waits like this all the time.
TEST(Log, AWaiterNeverMissesAReplicasAppend) {
  constexpr uint64_t kRecords = 200'000;
  Log log(LogRing(0), 1 << 20, /*memory_only=*/false);
  std::atomic<bool> appended{false};
  const auto waiter = std::async(std::launch::async, [&] {
    while (!appended) EXPECT_TRUE(log.AwaitPersisted(log.last_index()).ok());
  });
  for (uint64_t i = 1; i <= kRecords; ++i) {
    const std::string bytes = SetRecord(i, "k", "v");
    const auto run = DecodeRun(bytes, i);
    ASSERT_TRUE(run.ok()) << run.status();
    log.AppendPersisted(*run, /*durable=*/false);
  }
  appended = true;
  EXPECT_EQ(waiter.wait_for(std::chrono::seconds(20)), std::future_status::ready);
  log.Fail(absl::InternalError("end"));  // wakes the waiting thread
}

constexpr size_t kLimit = 2 << 20;

// Appends records of about `bytes` in all.
void Write(Log& log, size_t bytes) {
  const std::string value(1000, 'v');
  for (size_t i = 0; i < bytes / value.size(); ++i)
    log.Append({.type = RecordType::kSet, .key = "key", .value = value});
}

TEST(Log, StaysWithinItsLimitWhileTheLogWriterIsBusy) {
  Log log(LogRing(0), kLimit, /*memory_only=*/false);
  log.OpenGate({});
  Write(log, kLimit);
  log.MarkPersisted(log.Unpersisted(SIZE_MAX));
  Write(log, kLimit / 2);
  EXPECT_LE(log.bytes(), kLimit);
}

TEST(Log, KeepsWhatIsNotPersistedBeyondItsLimit) {
  Log log(LogRing(0), kLimit, /*memory_only=*/false);
  log.OpenGate({});
  Write(log, 2 * kLimit);
  EXPECT_EQ(log.first_index(), 1u);
}

TEST(Log, UsesItsChunksAgainAlsoAfterARingThatItWasGiven) {
  const auto full_ring = [] {
    LogRing ring(0);
    const std::string value(1000, 'v');
    while (ring.bytes() < kLimit - LogRing::kChunkBytes)
      ring.Append({.type = RecordType::kSet, .key = "key", .value = value});
    return ring;
  };
  Signal wakeup;
  const auto memory = std::make_shared<Reclaimer>(wakeup);
  Log log(full_ring(), kLimit, /*memory_only=*/true, false, memory);
  log.OpenGate({});
  Write(log, 3 * kLimit);
  EXPECT_LE(memory->counts().free_bytes, 2 * LogRing::kChunkBytes);
  log.CloseGate();
  log.Replace(full_ring());
  EXPECT_GT(memory->counts().free_bytes, 2 * LogRing::kChunkBytes);
  log.OpenGate({});
  Write(log, 3 * kLimit);
  EXPECT_LE(memory->counts().free_bytes, 2 * LogRing::kChunkBytes);
}

TEST(Log, KeepsAboutTwiceTheDataInMemory) {
  constexpr size_t kMiB = 1 << 20;
  Log log(LogRing(0), 24 * kMiB, /*memory_only=*/true, false, nullptr,
          /*shrinks=*/true);
  log.OpenGate({});
  for (const auto& [data, kept] : {std::pair(1u, 16u), {10, 20}, {100, 24}}) {
    log.FitTo(data * kMiB);
    Write(log, 20 * kMiB);
    EXPECT_EQ((log.bytes() + kMiB / 2) / kMiB, kept);
  }
}

TEST(Log, ShrinksOnlyIfItMayAndOnlyByWhatIsPersisted) {
  for (const bool shrinks : {false, true}) {
    Log log(LogRing(0), kLimit, /*memory_only=*/false, false, nullptr, shrinks);
    log.OpenGate({});
    Write(log, kLimit * 3 / 4);
    log.Shrink(log.last_index());
    EXPECT_EQ(log.first_index(), 1u);
    log.MarkPersisted(log.Unpersisted(SIZE_MAX));
    log.Shrink(log.last_index());
    EXPECT_EQ(log.bytes() < 2 * LogRing::kChunkBytes, shrinks);
  }
}

TEST(Log, AManualFlushWakesTheWriterOnlyOnRequestOrUnderBackPressure) {
  Log log(LogRing(0), /*memory_bytes=*/1000, /*memory_only=*/false);
  log.OpenGate({});
  Worker writer("writer", [] { return Worker::kIdle; });
  log.set_writer(&writer);
  log.RearmWriter();
  log.Append({.type = RecordType::kBatch});
  log.Announce(/*manual_flush=*/true);
  EXPECT_EQ(writer.wakeups(), 0u);
  log.PersistNow();
  EXPECT_EQ(writer.wakeups(), 1u);
  while (log.HasCapacity()) log.Append({.type = RecordType::kBatch});
  log.Announce(/*manual_flush=*/true);
  EXPECT_EQ(writer.wakeups(), 2u);
}

TEST(Log, TheWriterIsWokenOnceForAllRecordsSinceItsLastCheck) {
  Log log(LogRing(0), /*memory_bytes=*/1000, /*memory_only=*/false);
  log.OpenGate({});
  Worker writer("writer", [] { return Worker::kIdle; });
  log.set_writer(&writer);
  for (uint64_t look = 1; look <= 2; ++look) {
    log.RearmWriter();
    for (int i = 0; i < 3; ++i) {
      log.Append({.type = RecordType::kBatch});
      log.Announce();
    }
    EXPECT_EQ(writer.wakeups(), look);
  }
}

TEST(Log, ASyncWakesTheFollowerUnlessTheListenerHasHandledIt) {
  Log log(LogRing(0), /*memory_bytes=*/1000, /*memory_only=*/false);
  const auto sync = [&](std::function<bool()> listener) {
    log.OnSync(std::move(listener));
    log.EndSync(log.BeginSync());
    return log.progress().Seen();
  };
  EXPECT_EQ(sync([] { return true; }), 0u);
  EXPECT_EQ(sync([] { return false; }), 1u);
  EXPECT_EQ(sync(nullptr), 2u);
}

TEST(Log, TheDiskWakesTheFollowerOnlyForRecordsThatWereAskedFor) {
  Log log(LogRing(0), /*memory_bytes=*/1000, /*memory_only=*/false);
  log.OpenGate({});
  const auto write = [&] {
    log.Append({.type = RecordType::kBatch});
    log.MarkPersisted(log.Unpersisted(1000));
    return log.progress().Seen();
  };
  EXPECT_EQ(write(), 0u);
  log.WakeOnPersisted(1);
  EXPECT_EQ(log.progress().Seen(), 1u) << "asked afterwards";
  log.WakeOnPersisted(3);
  log.WakeOnPersisted(2);
  EXPECT_EQ(write(), 2u);
  EXPECT_EQ(write(), 3u);
  EXPECT_EQ(write(), 3u);
}

}  // namespace
}  // namespace vigil::engine
