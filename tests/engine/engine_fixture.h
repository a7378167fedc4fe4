// EngineTest: a fixture with an engine on a MemoryDisk, or without a disk. The periodic threads are
// off, so that the test decides when a checkpoint or an expiry happens.
#ifndef VIGIL_TESTS_ENGINE_ENGINE_FIXTURE_H_
#define VIGIL_TESTS_ENGINE_ENGINE_FIXTURE_H_

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "engine/engine.h"
#include "tests/engine/records.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/support/fakes/memory_storage.h"
#include "tests/support/mutation.h"

namespace vigil::engine {

inline constexpr MonoTime kForever = MonoTime::InfiniteFuture();
inline constexpr MonoTime kAtOnce{};  // a deadline that has passed

inline EngineOptions QuietOptions() {
  EngineOptions options;
  options.fsync = Fsync::kNever;
  options.shards = 4;
  options.checkpoint_period = absl::InfiniteDuration();
  options.housekeeping_period = absl::InfiniteDuration();
  return options;
}

// Waits until done(), which may change whenever `signal` moves.
inline void Await(Signal& signal, absl::FunctionRef<bool()> done) {
  for (uint64_t seen = signal.Seen(); !done(); seen = signal.Seen())
    signal.WaitPast(seen, kForever);
}

// Polls for the work of a thread that gives no signal. False: it never came.
inline bool Soon(absl::FunctionRef<bool()> done) {
  const SystemClock clock;
  const MonoTime deadline = clock.Mono() + absl::Seconds(30);
  while (!done()) {
    if (clock.Mono() >= deadline) return false;
    std::this_thread::yield();
  }
  return true;
}

class EngineTest : public ::testing::Test {
 protected:
  void OpenInMemory() { engine_ = *Engine::Open(options_, nullptr, clock_, nullptr); }

  void OpenOnDisk() {
    engine_.reset();
    auto engine = Engine::Open(options_, std::make_unique<MemoryStorage>(disk_), clock_, nullptr);
    ASSERT_TRUE(engine.ok()) << engine.status();
    engine_ = *std::move(engine);
  }

  // Likewise, and opens the gate.
  void OpenMasterInMemory() {
    OpenInMemory();
    engine_->OpenGate({});
  }
  void OpenMasterOnDisk() {
    OpenOnDisk();
    engine_->OpenGate({});
  }

  // Cuts the power, which loses all unsynced data, and opens the engine again.
  void PowerCut() {
    disk_->PowerCut(0);
    OpenOnDisk();
  }

  uint64_t Set(std::string_view key, std::string_view value, WallTime expires = {}) {
    const auto index = SetKey(*engine_, key, value, expires, kForever);
    EXPECT_TRUE(index.ok()) << index.status();
    return index.value_or(0);
  }

  std::string Get(std::string_view key) {
    const auto entry = engine_->Get(key);
    return entry.has_value() ? entry->value : "(none)";
  }

  // Writes until the log applies back-pressure.
  void FillLog(size_t value_bytes) {
    while (SetKey(*engine_, "k", std::string(value_bytes, 'v'), {}, kAtOnce).ok()) {
    }
  }

  // Opens the engine again, which must then hold the same data.
  void ExpectSameAfterReopening() {
    const Content before = ContentOf(*engine_);
    OpenOnDisk();
    EXPECT_EQ(ContentOf(*engine_), before);
  }

  // Waits until the log writer has written record `index`.
  void AwaitPersisted(uint64_t index) {
    for (;;) {
      const uint64_t seen = engine_->persisted().Seen();
      if (engine_->persisted_index() >= index || !engine_->health().ok()) return;
      engine_->PersistNow();
      engine_->persisted().WaitPast(seen, kForever);
    }
  }

  // Applies the log after `index` to `content`, and compares it with the engine.
  void ExpectExact(Content content, uint64_t index) {
    while (index < engine_->last_index()) {
      const auto slice = engine_->ReadLog(index + 1, 1 << 20);
      ASSERT_TRUE(slice.ok());
      Replay(slice->records, content);
      index = slice->last;
    }
    EXPECT_EQ(content, ContentOf(*engine_));
  }

  ManualClock clock_;
  EngineOptions options_ = QuietOptions();
  std::shared_ptr<MemoryDisk> disk_ = std::make_shared<MemoryDisk>();
  std::unique_ptr<Engine> engine_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_ENGINE_FIXTURE_H_
