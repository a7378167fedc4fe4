#include "engine/rocksdb/format6.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/rocksdb/blobs.h"
#include "engine/rocksdb/files/retrying_files.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/files/volume.h"
#include "engine/rocksdb/snapshot_tables.h"
#include "engine/rocksdb/superblock.h"

namespace vigil::engine::format6 {
namespace {

using schema::EncodeU64;

constexpr char kNextGeneration[] = "next_generation";
constexpr std::string_view kMetaPrefix = "meta/";
constexpr size_t kStateKeyHeadBytes = 17;  // before the key itself

absl::Status Checked(const rocksdb::Status& s) {
  return IsShortage(s) ? absl::ResourceExhaustedError(s.ToString())
                       : schema::ToStatus(s);
}

// Reads the default column family, and adds the deletion of its rows to `batch`. The result names
// the generation of the state's rows as that of its snapshot.
absl::StatusOr<Superblock> TakeNamedRows(const RocksDb& db,
                                         rocksdb::WriteBatch& batch) {
  Superblock superblock;
  MetaMap rows;
  const auto it = db.Iterate(db.main());
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::string name = it->key().ToString();
    batch.Delete(db.main(), name);
    if (name.starts_with(kMetaPrefix)) {
      superblock.meta[name.substr(kMetaPrefix.size())] = it->value().ToString();
    } else {
      rows[name] = it->value().ToString();
    }
  }
  if (!it->status().ok()) return Checked(it->status());
  for (const auto& [name, number] :
       {std::pair<const char*, uint64_t*>("generation",
                                          &superblock.snapshot_generation),
        {"log_generation", &superblock.log_generation},
        {kNextGeneration, &superblock.next_generation},
        {"checkpoint", &superblock.snapshot.begin_index},
        {"hash_seed", &superblock.snapshot.hash_seed}}) {
    rocksdb::Slice bytes(rows[name]);
    const auto read = schema::TakeU64(bytes);
    if (!read) return absl::DataLossError(absl::StrCat("no number for ", name));
    *number = *read;
  }
  superblock.log_begin =
      std::max(rows["log_begin"], EncodeU64(superblock.snapshot_generation));
  return superblock;
}

absl::Status CopyRows(const std::string& dir, const RocksDb& db,
                      uint64_t generation, SnapshotWriter& snapshot) {
  Volume volume(dir);
  std::string blob;
  const auto add_blob = [&] {
    const absl::Status room = volume.CheckRoom(blob.size());
    return room.ok() && !blob.empty()
               ? Checked(snapshot.Add(std::exchange(blob, {})))
               : room;
  };
  const std::string end = EncodeU64(generation + 1);
  const rocksdb::Slice end_slice(end);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &end_slice;
  // An iterator of RocksDB 7.8 that heeds them forgets the error if it cannot enter the next table,
  // and goes on without the rest of that level (facebook/rocksdb#11782). Only other generations
  // have deleted ranges.
  options.ignore_range_deletions = true;
  const auto it = db.Iterate(db.state(), options);
  for (it->Seek(EncodeU64(generation)); it->Valid(); it->Next()) {
    if (const auto entry = DecodeStateRow(it->key(), it->value()); !entry.ok())
      return entry.status();
    blob += it->value().ToStringView();
    if (blob.size() < kSnapshotBlobBytes) continue;
    if (absl::Status s = add_blob(); !s.ok()) return s;
  }
  return it->status().ok() ? add_blob() : Checked(it->status());
}

}  // namespace

absl::StatusOr<RecordView> DecodeStateRow(const rocksdb::Slice& key,
                                          const rocksdb::Slice& value) {
  std::string_view bytes = value.ToStringView();
  const auto record = DecodeRecord(bytes);
  if (!record.ok() || !bytes.empty() || record->type != RecordType::kSet ||
      key.size() != kStateKeyHeadBytes + record->key.size() ||
      static_cast<uint8_t>(key[kStateKeyHeadBytes - 1]) != record->database ||
      key.ToStringView().substr(kStateKeyHeadBytes) != record->key) {
    return absl::DataLossError(absl::StrCat("the state's row ",
                                            key.ToString(/*hex=*/true),
                                            " is not what was written"));
  }
  return *record;
}

absl::Status Convert(const std::string& dir, RocksDb& db) {
  rocksdb::WriteBatch commit;
  absl::StatusOr<Superblock> superblock = TakeNamedRows(db, commit);
  if (!superblock.ok()) return superblock.status();
  const uint64_t of_rows = superblock->snapshot_generation;
  if (absl::Status s = Checked(DeleteOtherSnapshots(dir, db, *superblock));
      !s.ok())
    return s;

  // So that 0.3, too, would know what to delete after a crash.
  superblock->snapshot_generation = superblock->next_generation++;
  rocksdb::WriteBatch reserve;
  reserve.Put(db.main(), kNextGeneration,
              EncodeU64(superblock->next_generation));
  if (absl::Status s = Checked(db.WriteDurably(reserve)); !s.ok()) return s;

  SnapshotWriter tables(dir, db, superblock->snapshot_generation);
  if (absl::Status s = CopyRows(dir, db, of_rows, tables); !s.ok()) return s;
  if (absl::Status s = Checked(tables.Ingest()); !s.ok()) return s;

  // The rows may have the effect of any record.
  const absl::StatusOr<uint64_t> last = LastIndexOf(db, *superblock);
  if (!last.ok()) return last.status();
  superblock->snapshot.end_index = *last;
  superblock->snapshot.stored_at = absl::Now();
  superblock->snapshot.sums = tables.sums();
  commit.Put(db.main(), schema::kFormat, schema::kFormatNow);
  PutSuperblock(db, *superblock, commit);
  return Checked(db.WriteDurably(commit));
}

}  // namespace vigil::engine::format6
