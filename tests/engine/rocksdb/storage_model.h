// StorageModel: a seeded workload for a storage, and what the storage must hold after it.
#ifndef VIGIL_TESTS_ENGINE_ROCKSDB_STORAGE_MODEL_H_
#define VIGIL_TESTS_ENGINE_ROCKSDB_STORAGE_MODEL_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "engine/concurrency/mutex.h"
#include "engine/record/record.h"
#include "engine/storage/storage.h"
#include "tests/engine/records.h"

namespace vigil::engine {

// What was acknowledged, and what was begun, at some moment. Each full sync or rewind begins a new
// life of the data, with a separate history.
struct Promised {
  uint64_t life = 0;
  uint64_t life_begun = 0;
  uint64_t durable = 0;    // of `life`
  uint64_t persisted = 0;  // of `life`
  uint64_t begun = 0;      // of `life`
  uint64_t vote = 0;
  uint64_t vote_begun = 0;
};

// The data that were read back.
struct Found {
  uint64_t life = 0;
  uint64_t last = 0;
  uint64_t vote = 0;
  Content content;
};

// Reads everything in the simplest way: the snapshot, and the log after it.
inline absl::StatusOr<Found> ReadBack(Storage& storage) {
  Found found;
  const absl::StatusOr<MetaMap> meta = storage.ReadMeta();
  if (!meta.ok()) return meta.status();
  const auto number = [&](const std::string& name) -> uint64_t {
    const auto value = meta->find(name);
    return value == meta->end() ? 0 : std::stoull(value->second);
  };
  found.life = number("life");
  found.vote = number("vote");
  std::map<std::string, uint64_t> versions;
  const StoredSnapshot snapshot = storage.snapshot();
  SnapshotSums sums;
  absl::Status s = storage.LoadSnapshot(0, snapshot.sums.blobs, [&](std::string_view blob) {
    const auto entries = DecodeRecords(blob);
    if (!entries.ok()) return entries.status();
    for (const auto& [entry, bytes] : *entries) versions[std::string(entry.key)] = entry.index;
    Replay(blob, found.content);
    sums.Add(blob);
    return absl::OkStatus();
  });
  if (!s.ok()) return s;
  if (sums != snapshot.sums) return absl::DataLossError("another snapshot");
  found.last = storage.checkpoint();
  bool first = true;
  s = storage.LoadLog([&](const LogSlice& slice) {
    if (first ? slice.first > found.last + 1 : slice.first != found.last + 1) {
      return absl::DataLossError(absl::StrCat("a gap: ", slice.first, " after ", found.last));
    }
    first = false;
    const auto records = DecodeRun(slice.records, slice.first);
    if (!records.ok()) return records.status();
    for (const auto& [record, bytes] : *records) {
      const auto known = versions.find(std::string(record.key));
      if (known == versions.end() || known->second < record.index) Replay(bytes, found.content);
    }
    found.last = slice.last;
    return absl::OkStatus();
  });
  if (!s.ok()) return s;
  if (snapshot.end_index > found.last)
    return absl::DataLossError("the snapshot is ahead of the log");
  return found;
}

// Runs the workload on a storage, and computes what the storage must hold. The workload uses one
// thread; promised() is thread-safe.
class StorageModel {
 public:
  // With an odd seed, syncs and checkpoints are rare.
  explicit StorageModel(uint64_t seed) : rare_(seed % 2 == 1), random_(seed) {}

  // Does one step of the workload. Returns the storage's error, if any.
  absl::Status Step(Storage& storage);
  // Steps of a certain kind. The last two may be given up.
  absl::Status Append(Storage& storage, bool sync);
  absl::Status Checkpoint(Storage& storage);
  absl::Status Vote(Storage& storage);
  absl::Status FullSync(Storage& storage);
  absl::Status Rewind(Storage& storage);

  Promised promised() const {
    MutexLock lock(mu_);
    return promised_;
  }

  // Returns what is wrong with `found`, or an empty string. `least` was acknowledged before, and
  // nothing beyond `most` was begun. With `durable_only` the power failed.
  std::string Evaluate(const Found& found, const Promised& least, const Promised& most,
                       bool durable_only) const;

 private:
  struct Life {
    uint64_t begin = 0;  // the index of `base`
    Content base;
    std::map<std::string, std::string> entries;  // `base`, encoded
    std::vector<std::string> records;            // the records after `begin`
    uint64_t last() const { return begin + records.size(); }
    Content At(uint64_t index) const {
      Content content = base;
      for (uint64_t i = 0; i < index - begin; ++i) Replay(records[i], content);
      return content;
    }
  };

  std::string NewRecord(uint64_t index);
  absl::Status Begin(Life next, const std::function<absl::Status(MetaMap)>& commit);

  template <typename Change>
  void Promise(Change change) {
    MutexLock lock(mu_);
    change(promised_);
  }

  const bool rare_;
  Random random_;
  std::vector<Life> lives_{Life()};
  std::map<std::string, std::string> entries_;  // of the current life; empty: deleted
  mutable Mutex mu_;
  Promised promised_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_ROCKSDB_STORAGE_MODEL_H_
