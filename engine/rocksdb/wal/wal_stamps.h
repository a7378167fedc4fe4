// WalStamps: each batch in the write-ahead log says how far the log was synced when it was written.
//
//     | 1..3, synced 0 | 4, synced 3 | ??????? | 10, synced 9 |
//                                      └ not a torn end: 5..9 were synced
//
// The file SYNCED (synced_mark.h) may be a second old after a power cut. The stamps cover that
// second: they become durable with the log itself, and need no extra sync. So damage to a synced
// batch is recognised if any batch survives that was written after that sync.
//
// Record boundaries are unknown after a break, so stamps are searched for in the raw bytes. Each
// stamp begins with a tag, which is a part of the database's random identity. So a stored value
// cannot imitate a stamp without access to the directory. If the file IDENTITY is lost, only SYNCED
// counts.
//
// Thread-safety: immutable.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_STAMPS_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_STAMPS_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/rocksdb/files/backup_files.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/wal/wal_format.h"
#include "rocksdb/db.h"

namespace vigil::engine {

class WalStamps {
 public:
  explicit WalStamps(const rocksdb::DB& db) {
    db.GetDbIdentity(tag_).PermitUncheckedError();  // Cannot fail: it only copies a string.
    tag_.resize(kTagBytes, '?');
  }

  // Returns the stamp for a sequence number. The tag is at both ends, so that a torn stamp is
  // always recognised.
  std::string Encode(uint64_t synced) const {
    return tag_ + schema::EncodeU64(synced) + schema::EncodeU64(~synced) + tag_;
  }

  // Returns the highest sequence number in any intact stamp in the logs of `dir`, or 0.
  absl::StatusOr<uint64_t> HighestIn(const std::string& dir) const {
    const auto names = ListDirectory(dir);
    if (!names.ok()) return names.status();
    uint64_t highest = 0;
    for (const std::string& name : *names) {
      if (!name.ends_with(".log")) continue;
      const auto log = ReadWholeFile(dir, name);
      if (!log.ok()) return log.status();
      highest = std::max(highest, HighestInLog(*log));
    }
    return highest;
  }

 private:
  static constexpr size_t kTagBytes = 13;  // This prefix of a UUID has 48 random bits.

  // Returns `log` without the header at the start of each block, which may split a stamp in two.
  static std::string WithoutBlockHeaders(std::string_view log) {
    std::string bytes;
    bytes.reserve(log.size());
    for (size_t at = kWalHeaderBytes; at < log.size(); at += kWalBlockBytes)
      bytes += log.substr(at, kWalBlockBytes - kWalHeaderBytes);
    return bytes;
  }

  uint64_t HighestInLog(std::string_view log) const {
    const std::string bytes = WithoutBlockHeaders(log);
    uint64_t highest = 0;
    for (size_t at = bytes.find(tag_); at != bytes.npos; at = bytes.find(tag_, at + 1)) {
      const std::string_view stamp = std::string_view(bytes).substr(at);
      rocksdb::Slice after_tag(stamp.substr(kTagBytes));
      const uint64_t synced = schema::TakeU64(after_tag).value_or(0);
      if (stamp.starts_with(Encode(synced))) highest = std::max(highest, synced);
    }
    return highest;
  }

  std::string tag_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_STAMPS_H_
