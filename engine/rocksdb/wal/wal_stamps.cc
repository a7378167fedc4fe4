#include "engine/rocksdb/wal/wal_stamps.h"

#include <algorithm>

#include "engine/rocksdb/files/backup_files.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/wal/wal_format.h"

namespace vigil::engine {
namespace {

constexpr size_t kTagBytes = 13;  // of a UUID: 48 random bits

// Each block begins with a header, which may lie in the middle of a stamp.
std::string WithoutBlockHeaders(std::string_view log) {
  std::string bytes;
  bytes.reserve(log.size());
  for (size_t at = kWalHeaderBytes; at < log.size(); at += kWalBlockBytes)
    bytes += log.substr(at, kWalBlockBytes - kWalHeaderBytes);
  return bytes;
}

}  // namespace

WalStamps::WalStamps(const rocksdb::DB& db) {
  db.GetDbIdentity(tag_).PermitUncheckedError();  // only copies a string
  tag_.resize(kTagBytes, '?');
}

// The tag at both ends: a stamp that is torn anywhere lacks one.
std::string WalStamps::Encode(uint64_t synced) const {
  return tag_ + schema::EncodeU64(synced) + schema::EncodeU64(~synced) + tag_;
}

absl::StatusOr<uint64_t> WalStamps::HighestIn(const std::string& dir) const {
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

uint64_t WalStamps::HighestInLog(std::string_view log) const {
  const std::string bytes = WithoutBlockHeaders(log);
  uint64_t highest = 0;
  for (size_t at = bytes.find(tag_); at != bytes.npos;
       at = bytes.find(tag_, at + 1)) {
    const std::string_view stamp = std::string_view(bytes).substr(at);
    rocksdb::Slice after_tag(stamp.substr(kTagBytes));
    const uint64_t synced = schema::TakeU64(after_tag).value_or(0);
    if (stamp.starts_with(Encode(synced))) highest = std::max(highest, synced);
  }
  return highest;
}

}  // namespace vigil::engine
