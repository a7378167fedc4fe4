#include "engine/rocksdb/superblock.h"

#include <tuple>

#include "engine/base/tuple.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/open.h"

namespace vigil::engine {
namespace {

// Returns references to all fields except `meta`, in their stored order (engine/directory.md).
auto StoredMembers(auto& s) {
  auto& snapshot = s.snapshot;
  return std::tie(s.serial, s.next_generation, s.snapshot_generation, snapshot.begin_index,
                  snapshot.end_index, snapshot.hash_seed, snapshot.stored_at, snapshot.sums.blobs,
                  snapshot.sums.entries, snapshot.sums.bytes, snapshot.sums.checksum,
                  s.log_generation, s.log_begin, s.rewinds);
}

}  // namespace

std::string EncodeSuperblock(const Superblock& superblock) {
  std::string bytes;
  internal::TupleWriter(bytes).Add(StoredMembers(superblock), superblock.meta);
  return bytes;
}

absl::StatusOr<Superblock> DecodeSuperblock(std::string_view bytes) {
  Superblock superblock;
  internal::TupleReader in(bytes);
  auto members = StoredMembers(superblock);
  in.Read(members);
  while (in.More()) superblock.meta.insert(in.Read<std::pair<std::string, std::string>>());
  // TupleReader accepts any input, so validate the result by encoding it again.
  if (EncodeSuperblock(superblock) != bytes)
    return absl::DataLossError("the superblock is missing or damaged");
  return superblock;
}

absl::StatusOr<Superblock> ReadSuperblock(const RocksDb& db) {
  std::string bytes;
  const rocksdb::Status got =
      db->Get(rocksdb::ReadOptions(), db.main(), schema::kSuperblock, &bytes);
  if (!got.ok() && !got.IsNotFound()) return schema::ToStatus(got);
  return DecodeSuperblock(bytes);
}

void PutSuperblock(const RocksDb& db, const Superblock& superblock, rocksdb::WriteBatch& batch) {
  batch.Put(db.main(), schema::kSuperblock, EncodeSuperblock(superblock));
}

}  // namespace vigil::engine
