// The tests of crashes on a disk in memory.
#include "tests/engine/engine_crash.h"

namespace vigil::engine {
namespace {

class InMemory final : public CrashDisk {
 public:
  absl::StatusOr<std::unique_ptr<Storage>> Open() override {
    return std::make_unique<MemoryStorage>(disk_);
  }
  void Kill() override { disk_->Kill(); }
  void CutPower(Random& random) override {
    disk_->PowerCut(random.Uniform(disk_->unsynced_writes() + 1));
  }

 private:
  const std::shared_ptr<MemoryDisk> disk_ = std::make_shared<MemoryDisk>();
};

INSTANTIATE_TEST_SUITE_P(Seeds, EngineCrash,
                         ::testing::Combine(::testing::Values([] {
                                              return std::make_unique<InMemory>();
                                            }),
                                            ::testing::Range<uint64_t>(1, 101)));

}  // namespace
}  // namespace vigil::engine
