// The tests of crashes on a real database, whose files lose what was not synced or keep a torn part
// of it. Another thread of the engine or of RocksDB may be writing at that moment, so a seed does
// not repeat a run exactly. To run one many times:
//   engine_rocksdb_test --gtest_filter='*EngineCrash*/3' --gtest_repeat=100
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/storage.h"
#include "tests/engine/engine_crash.h"
#include "tests/engine/rocksdb/fault_files.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

class OnRocksDb final : public CrashDisk {
 public:
  absl::StatusOr<std::unique_ptr<Storage>> Open() override {
    if (remains_ != nullptr) dir_ = std::move(remains_);
    files_ = std::make_shared<FaultFiles>(dir_->path());
    // Small buffers, so that RocksDB writes tables and changes logs.
    return OpenRocksDbStorage(
        dir_->path(), RocksDbOptions{.file_system = files_, .write_buffer_bytes = 64 << 10});
  }
  void Kill() override {
    remains_ = NewDir();
    files_->CopyAfterKill(remains_->path());
  }
  void CutPower(Random& random) override {
    remains_ = NewDir();
    files_->CopyAfterPowerCut(remains_->path(), random);
  }

 private:
  static std::unique_ptr<TempDir> NewDir() {
    return std::make_unique<TempDir>(TempDir::FastParent());
  }

  std::unique_ptr<TempDir> dir_ = NewDir();
  std::unique_ptr<TempDir> remains_;  // of the last crash
  std::shared_ptr<FaultFiles> files_;
};

INSTANTIATE_TEST_SUITE_P(Seeds, EngineCrash,
                         ::testing::Combine(::testing::Values([] {
                                              return std::make_unique<OnRocksDb>();
                                            }),
                                            ::testing::Range<uint64_t>(1, 21)));

}  // namespace
}  // namespace vigil::engine
