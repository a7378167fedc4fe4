#include "engine/rocksdb/wal/manifest.h"

#include <bit>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "engine/rocksdb/files/backup_files.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/wal/wal_format.h"

namespace vigil::engine {
namespace {

// Returns true if some prefix of `bytes` matches the checksum in `header`, which is a masked
// CRC-32C of type and content. RocksDB's public headers offer no CRC function.
bool BeginsWithContentOf(const WalHeader& header, std::string_view bytes) {
  constexpr uint32_t kPolynomial = 0x82f63b78;
  constexpr uint32_t kMask = 0xa282ead8;
  uint32_t crc = ~0u;
  const auto matches_after = [&](char byte) {
    crc ^= static_cast<uint8_t>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) * kPolynomial);
    return std::rotr(~crc, 15) + kMask == header.checksum;
  };
  if (matches_after(static_cast<char>(header.type))) return true;
  for (const char byte : bytes) {
    if (matches_after(byte)) return true;
  }
  return false;
}

}  // namespace

std::optional<size_t> FindDamagedHeader(std::string_view manifest) {
  for (size_t at = 0; at + kWalHeaderBytes <= manifest.size();) {
    const size_t left_in_block = kWalBlockBytes - at % kWalBlockBytes;
    if (left_in_block < kWalHeaderBytes) {
      at += left_in_block;
      continue;
    }
    const WalHeader header = WalHeader::Of(manifest.substr(at));
    const std::string_view rest = manifest.substr(at + kWalHeaderBytes);
    if (header.type == 0 && IsZeros(rest)) break;
    if (!IsWalType(header.type) || kWalHeaderBytes + header.length > left_in_block) return at;
    // The length reaches beyond the file. If the checksum matches anyway, the record is complete
    // and its length is damaged.
    if (header.length > rest.size() && BeginsWithContentOf(header, rest)) return at;
    at += kWalHeaderBytes + header.length;
  }
  return std::nullopt;
}

absl::Status CheckManifest(const std::string& dir) {
  const auto current = ReadWholeFile(dir, "CURRENT");
  if (!current.ok()) return absl::OkStatus();
  const std::string name = current->substr(0, current->find('\n'));
  const auto manifest = ReadWholeFile(dir, name);
  if (!manifest.ok()) return absl::OkStatus();
  const std::optional<size_t> at = FindDamagedHeader(*manifest);
  if (!at.has_value()) return absl::OkStatus();
  return DirectoryDamaged(dir, absl::StrCat(name, " is broken at byte ", *at));
}

}  // namespace vigil::engine
