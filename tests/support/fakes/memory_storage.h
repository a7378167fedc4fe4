// MemoryStorage: a Storage on a disk in memory, which can fail on demand.
//
// For tests and simulations. A MemoryDisk outlives the engines that use
// it. It knows which writes were synced, and a simulated power cut can
// lose the others. As with a write-ahead log, it is always the newest
// writes that are lost.
//
// Thread-safety: MemoryDisk is thread-safe; MemoryStorage as any Storage.
#ifndef VIGIL_TESTS_SUPPORT_FAKES_MEMORY_STORAGE_H_
#define VIGIL_TESTS_SUPPORT_FAKES_MEMORY_STORAGE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// The content of a disk.
struct MemoryGeneration {
  StoredSnapshot snapshot = {};
  std::vector<std::string> blobs = {};    // of the snapshot
  std::map<uint64_t, LogSlice> log = {};  // by first index

  uint64_t last_index() const {
    return log.empty() ? snapshot.begin_index : log.rbegin()->second.last;
  }
};
struct MemoryImage {
  MetaMap meta;
  MemoryGeneration present;
  std::optional<MemoryGeneration> staged;
};

class MemoryDisk {
 public:
  using Image = MemoryImage;

  // The default seed is fixed, so that a simulation can be repeated.
  explicit MemoryDisk(uint64_t hash_seed = 0x9e3779b97f4a7c15)
      : written_{.present = {.snapshot = {.hash_seed = hash_seed, .stored_at = absl::Now()}}},
        synced_(written_) {}
  explicit MemoryDisk(const Image& image) : written_(image), synced_(image) {}

  // Kills the process: its writes stay. Storages opened before stop working.
  void Kill();
  // Cuts the power: of the unsynced writes only the first `survive` stay.
  // Storages opened before stop working.
  void PowerCut(size_t survive);
  size_t unsynced_writes() const;

  // Makes every write, or every sync, fail with `error` from now on. OK
  // ends that for storages that are opened later; one that has met an
  // error stays broken.
  void FailWrites(absl::Status error);
  void FailSyncs(absl::Status error);

  // While it hangs, writes and syncs wait.
  void Hang(bool hang);

  // A copy of what a process sees on the disk.
  Image Read() const;

 private:
  friend class MemoryStorage;
  using Change = std::function<void(Image&)>;

  // `boot` is the disk's boot_ when the calling storage was opened. kAborted:
  // its process has died since.
  absl::Status Write(uint64_t boot, Change change, bool sync);
  absl::Status Sync(uint64_t boot);
  absl::Status AwaitAnswer(uint64_t boot);
  absl::Status SyncLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Waits while the disk hangs. kAborted: the storage's process is dead.
  absl::Status Enter(uint64_t boot) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  uint64_t boot() const;
  // Calls look(image) with the image as written.
  template <typename Look>
  auto With(Look look) const {
    MutexLock lock(mu_);
    return look(written_);
  }

  mutable Mutex mu_;
  Image written_ ABSL_GUARDED_BY(mu_);
  Image synced_ ABSL_GUARDED_BY(mu_);
  std::deque<Change> unsynced_ ABSL_GUARDED_BY(mu_);
  uint64_t boot_ ABSL_GUARDED_BY(mu_) = 1;
  bool hangs_ ABSL_GUARDED_BY(mu_) = false;
  CondVar changed_;  // boot_ or hangs_
  absl::Status write_error_ ABSL_GUARDED_BY(mu_);
  absl::Status sync_error_ ABSL_GUARDED_BY(mu_);
};

class MemoryStorage : public Storage {
 public:
  // Drops an unfinished staging, as every storage does when it opens.
  explicit MemoryStorage(std::shared_ptr<MemoryDisk> disk);

  absl::StatusOr<MetaMap> ReadMeta() override;
  absl::Status WriteMeta(std::string_view name, std::string_view value) override;
  StoredSnapshot snapshot() const override;
  StorageSize size() const override;
  absl::Status LoadSnapshot(uint64_t begin, uint64_t end,
                            absl::FunctionRef<absl::Status(std::string_view)> on_blob) override;
  absl::Status LoadLog(absl::FunctionRef<absl::Status(const LogSlice&)> on_log) override;
  absl::Status AppendLog(uint64_t first, uint64_t last, std::string_view records,
                         bool sync) override;
  absl::Status SyncLog() override;
  absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) override;
  absl::Status TrimLog(uint64_t bytes_kept) override;
  StorageRoom MeasureRoom() override;
  // Not supported: waits while the disk hangs, and then fails.
  absl::Status Backup(const std::string& dir, const MetaMap& labels, TaskRegistry& tasks,
                      const Limit& limit) override;
  absl::Status BeginStaging(uint64_t begin_index, uint64_t hash_seed) override;
  absl::Status StageEntries(std::string_view blob) override;
  absl::Status StageLog(uint64_t first, uint64_t last, std::string_view records) override;
  absl::Status CommitCheckpoint(uint64_t end_index) override;
  absl::Status CommitStaging(const MetaMap& meta) override;
  absl::Status DropStaging() override;
  absl::Status BeginTail(uint64_t common) override;
  absl::Status CommitTail(const MetaMap& meta) override;

 private:
  absl::Status Write(MemoryDisk::Change change, bool sync = false);

  const std::shared_ptr<MemoryDisk> disk_;
  const uint64_t boot_;
  // After one failed write or sync all later ones fail (see Storage).
  std::atomic<bool> failed_{false};
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_FAKES_MEMORY_STORAGE_H_
