#include "engine/rocksdb/old_format.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/record/databases.h"
#include "engine/record/head.h"
#include "engine/record/patch.h"
#include "engine/rocksdb/blobs.h"
#include "engine/rocksdb/files/schema.h"

namespace vigil::engine::old_format {
namespace {

// Returns true if `value` is the entry that belongs under `key`, in a log that ends at `last`.
bool IsStateRow(std::string_view key, std::string_view value, uint64_t last) {
  constexpr size_t kKeyHeadBytes = 17;  // The generation, the order and the database.
  const absl::StatusOr<RecordView> entry = DecodeRecord(value);
  return entry.ok() && value.empty() && entry->type == RecordType::kSet && entry->index <= last &&
         key.size() >= kKeyHeadBytes && key.substr(kKeyHeadBytes) == entry->key &&
         static_cast<uint8_t>(key[kKeyHeadBytes - 1]) == entry->database;
}

// The streams "queue:ready:NAME", "queue:ready:NAME:dead" and "queue:delayed:NAME" hold the jobs.
bool IsQueueStream(const RecordView& effect) {
  return effect.database == kProtectedDatabase &&
         (effect.key.starts_with("queue:ready:") || effect.key.starts_with("queue:delayed:"));
}

absl::Status CannotCarryOver(const std::string& dir, const std::string& what, const char* remedy) {
  return absl::FailedPreconditionError(
      absl::StrCat("'", dir, "' has ", what, ", which this version cannot carry over. Nothing was ",
                   "changed. Open the data with the version of Vigil that wrote them, ", remedy,
                   ", and try again"));
}

}  // namespace

absl::StatusOr<Superblock> ReadAsSuperblock(const RocksDb& db) {
  constexpr std::string_view kMetaPrefix = "meta/";
  Superblock superblock;
  MetaMap rows;
  const auto it = db.Iterate(db.main());
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::string name = it->key().ToString();
    if (name.starts_with(kMetaPrefix)) {
      superblock.meta[name.substr(kMetaPrefix.size())] = it->value().ToString();
    } else {
      rows[name] = it->value().ToString();
    }
  }
  if (!it->status().ok()) return schema::ToStatus(it->status());
  const std::pair<const char*, uint64_t*> numbers[] = {
      {"generation", &superblock.snapshot_generation},
      {"log_generation", &superblock.log_generation},
      {"next_generation", &superblock.next_generation},
      {"checkpoint", &superblock.snapshot.begin_index},
      {"hash_seed", &superblock.snapshot.hash_seed}};
  for (const auto& [name, number] : numbers) {
    rocksdb::Slice bytes(rows[name]);
    const auto read = schema::TakeU64(bytes);
    if (!read) return absl::DataLossError(absl::StrCat("the row '", name, "' is missing"));
    *number = *read;
  }
  // The generation of the state is also the oldest generation of the log.
  superblock.log_begin =
      std::max(rows["log_begin"], schema::EncodeU64(superblock.snapshot_generation));
  const absl::StatusOr<uint64_t> last = LastIndexOf(db, superblock);
  if (!last.ok()) return last.status();
  if (*last < superblock.snapshot.begin_index)
    return absl::DataLossError("the log ends before the checkpoint");
  superblock.snapshot.end_index = *last;
  return superblock;
}

absl::Status VisitState(const RocksDb& db, const Superblock& superblock,
                        absl::FunctionRef<absl::Status(std::string_view)> visit) {
  const std::string end = schema::EncodeU64(superblock.snapshot_generation + 1);
  const rocksdb::Slice end_slice(end);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &end_slice;
  // If an iterator of RocksDB 7.8 heeds range deletions, it silently skips the tables that it cannot
  // open (facebook/rocksdb#11782). Only other generations have deleted ranges.
  options.ignore_range_deletions = true;
  const auto it = db.Iterate(db.state(), options);
  std::string blob;
  for (it->Seek(schema::EncodeU64(superblock.snapshot_generation)); it->Valid(); it->Next()) {
    const std::string_view entry = it->value().ToStringView();
    if (!IsStateRow(it->key().ToStringView(), entry, superblock.snapshot.end_index)) {
      return absl::DataLossError(absl::StrCat("the row ", it->key().ToString(/*hex=*/true),
                                              " of the state is damaged, or ahead of the log"));
    }
    blob += entry;
    if (blob.size() < kSnapshotBlobBytes) continue;
    if (absl::Status s = visit(blob); !s.ok()) return s;
    blob.clear();
  }
  if (!it->status().ok()) return schema::ToStatus(it->status());
  return blob.empty() ? absl::OkStatus() : visit(blob);
}

absl::Status Obstacles::Add(std::string_view records) {
  const auto decoded = DecodeRecords(records);
  if (!decoded.ok()) return decoded.status();
  for (const EncodedRecord& each : *decoded)
    ForEachEffect(each.record, [this](const RecordView& effect) { Apply(effect); });
  return absl::OkStatus();
}

void Obstacles::Apply(const RecordView& effect) {
  const bool is_in_127 = effect.database == kCacheDatabase;
  const bool is_own = effect.database == kOwnDatabase &&
                      (effect.key == kMapKey || FlushedBy(effect.key) == kCacheDatabase);
  if (!ChangesKey(effect) || !(is_in_127 || is_own || IsQueueStream(effect))) return;
  const std::pair<uint8_t, std::string> name(effect.database, effect.key);
  if (effect.type == RecordType::kPatch) {
    const Patch patch(effect.value);
    const auto found = entries_.find(name);
    if (found == entries_.end() || found->second.version != patch.base()) return;
    found->second.version = effect.index;
    if (!is_in_127) patch.ApplyTo(found->second.value);
  } else if (effect.type == RecordType::kSet &&
             (!IsQueueStream(effect) || effect.value_type == ValueType::kStream)) {
    // The state may have a later value. The rest of the log then leads to that value again.
    entries_[name] = {effect.index, std::string(is_in_127 ? "" : effect.value)};
  } else {
    entries_.erase(name);
  }
}

absl::Status Obstacles::Check(const std::string& dir) const {
  const auto find = [this](std::string key) {
    const auto found = entries_.find({kOwnDatabase, std::move(key)});
    return found == entries_.end() ? Entry{} : found->second;
  };
  const std::string map = find(std::string(kMapKey)).value;
  for (size_t database = kProtectedDatabase; database < map.size(); ++database) {
    if (static_cast<uint8_t>(map[database]) == database) continue;
    return CannotCarryOver(dir, absl::StrCat("a swap of database ", database),
                           "swap that database back");
  }
  const uint64_t flushed_below = find(FlushKey(kCacheDatabase)).version;
  for (const auto& [name, entry] : entries_) {
    const auto& [database, key] = name;
    if (database == kCacheDatabase && entry.version >= flushed_below) {
      return CannotCarryOver(dir,
                             absl::StrCat("the key '", absl::CHexEscape(key), "' in database 127"),
                             "move all keys of that database to a database below 126");
    }
    if (database == kProtectedDatabase && Head::Decode(entry.value).roots[0].count > 0) {
      return CannotCarryOver(
          dir, absl::StrCat("jobs of a queue of version 0.2 in '", absl::CHexEscape(key), "'"),
          "finish the jobs or delete that key of database 126");
    }
  }
  return absl::OkStatus();
}

}  // namespace vigil::engine::old_format
