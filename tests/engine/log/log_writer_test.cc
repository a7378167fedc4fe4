#include "engine/log/log_writer.h"

#include <gtest/gtest.h>

#include <memory>

#include "tests/engine/engine_fixture.h"
#include "tests/support/fakes/memory_storage.h"

namespace vigil::engine {
namespace {

TEST(LogWriter, MakesUpForAManualFlushThatHasNotComeAfterAWholeTick) {
  Log log(LogRing(0), 1 << 20, /*memory_only=*/false);
  log.OpenGate({});
  MemoryStorage storage(std::make_shared<MemoryDisk>());
  BlobWriter blobs(log, storage);
  Syncer syncer(log, blobs, storage, Fsync::kNever);
  LogWriter writer(log, blobs, syncer, /*sync_each=*/false);
  log.Append({.type = RecordType::kBatch});
  log.Announce(/*manual_flush=*/true);
  writer.Tick();
  EXPECT_EQ(log.persist_requested().Seen(), 0u);
  writer.Tick();
  EXPECT_TRUE(Soon([&] { return log.persisted_index() == 1; }));
}

}  // namespace
}  // namespace vigil::engine
