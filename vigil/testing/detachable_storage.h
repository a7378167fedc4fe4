// DetachableStorage: forwards every call to a wrapped storage, until Halt() closes the wrapped
// storage while the engine is still running. So a killed node writes nothing more, and its
// successor can open the directory while the old node still exists.
//
// Thread-safety: as any Storage; Halt() may be called at any time.
#ifndef VIGIL_TESTING_DETACHABLE_STORAGE_H_
#define VIGIL_TESTING_DETACHABLE_STORAGE_H_

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "engine/stats/task_registry.h"
#include "engine/storage/storage.h"
#include "vigil/internal/tasks/callback_gate.h"

namespace vigil::engine {

class DetachableStorage final : public Storage {
 public:
  explicit DetachableStorage(std::unique_ptr<Storage> storage) : storage_(std::move(storage)) {}

  // Waits for the running calls, and closes the wrapped storage. Later calls fail or return zero.
  void Halt() override {
    gate_.Close();
    storage_.reset();
  }

  absl::StatusOr<MetaMap> ReadMeta() override { return Pass(&Storage::ReadMeta); }
  absl::Status WriteMeta(std::string_view name, std::string_view value) override {
    return Pass(&Storage::WriteMeta, name, value);
  }
  StoredSnapshot snapshot() const override { return Pass(&Storage::snapshot); }
  StorageSize size() const override { return Pass(&Storage::size); }
  absl::Status LoadSnapshot(uint64_t begin, uint64_t end,
                            absl::FunctionRef<absl::Status(std::string_view)> visit) override {
    return Pass(&Storage::LoadSnapshot, begin, end, visit);
  }
  absl::Status LoadLog(absl::FunctionRef<absl::Status(const LogSlice&)> visit) override {
    return Pass(&Storage::LoadLog, visit);
  }
  absl::Status AppendLog(uint64_t first, uint64_t last, std::string_view records,
                         bool sync) override {
    return Pass(&Storage::AppendLog, first, last, records, sync);
  }
  absl::Status SyncLog() override { return Pass(&Storage::SyncLog); }
  absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) override {
    return Pass(&Storage::ReadLog, from, bytes_max);
  }
  absl::Status TrimLog(uint64_t bytes_kept) override { return Pass(&Storage::TrimLog, bytes_kept); }
  absl::Status KeepAsDamaged() override { return Pass(&Storage::KeepAsDamaged); }
  bool RemoveDamaged() override { return Pass(&Storage::RemoveDamaged); }
  void JudgeRepairsBy(RepairJudge judge) override {
    gate_.Pass([&] { storage_->JudgeRepairsBy(judge); });
  }
  absl::Status SetFailureMark(bool set) override { return Pass(&Storage::SetFailureMark, set); }
  bool HasFailureMark() const override { return Pass(&Storage::HasFailureMark); }
  StorageRoom MeasureRoom() override { return Pass(&Storage::MeasureRoom); }
  bool IsLow() const override { return Pass(&Storage::IsLow); }
  absl::Status Backup(const std::string& dir, const MetaMap& labels, TaskRegistry& tasks,
                      const Limit& limit) override {
    return Pass(&Storage::Backup, dir, labels, std::ref(tasks), limit);
  }
  int64_t BackupBytes(const std::string& dir) override { return Pass(&Storage::BackupBytes, dir); }
  absl::Status BeginStaging(uint64_t begin_index, uint64_t seed) override {
    return Pass(&Storage::BeginStaging, begin_index, seed);
  }
  absl::Status StageEntries(std::string_view blob) override {
    return Pass(&Storage::StageEntries, blob);
  }
  absl::Status StageLog(uint64_t first, uint64_t last, std::string_view records) override {
    return Pass(&Storage::StageLog, first, last, records);
  }
  absl::Status CommitCheckpoint(uint64_t end_index) override {
    return Pass(&Storage::CommitCheckpoint, end_index);
  }
  absl::Status CommitStaging(const MetaMap& meta) override {
    return Pass(&Storage::CommitStaging, meta);
  }
  absl::Status DropStaging() override { return Pass(&Storage::DropStaging); }
  absl::Status BeginTail(uint64_t common) override { return Pass(&Storage::BeginTail, common); }
  absl::Status CommitTail(const MetaMap& meta) override { return Pass(&Storage::CommitTail, meta); }

 private:
  template <typename Method, typename... Args,
            typename Result = std::invoke_result_t<Method, Storage&, const Args&...>>
  Result Pass(Method method, const Args&... args) const {
    Result result = Result();
    if constexpr (std::is_assignable_v<Result&, absl::Status>)
      result = absl::AbortedError("the node was killed");
    gate_.Pass([&] { result = (*storage_.*method)(args...); });
    return result;
  }

  mutable CallbackGate gate_;
  std::unique_ptr<Storage> storage_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTING_DETACHABLE_STORAGE_H_
