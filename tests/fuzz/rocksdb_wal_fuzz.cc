// Write-ahead logs as they are read at opening: whatever the bytes are, the end of the records lies
// in them, and a second reading says the same.
#include <cstdint>

#include "engine/rocksdb/wal/manifest.h"
#include "engine/rocksdb/wal/wal_reader.h"
#include "engine/rocksdb/wal/wal_sequence.h"
#include "tests/fuzz/fuzz_target.h"

namespace vigil::fuzz::rocksdb_wal_fuzz {
namespace {

// A part of a record, with its head.
std::string Part(char type, const std::string& bytes) {
  return std::string("crc!") + static_cast<char>(bytes.size()) + '\0' + type + bytes;
}

// So many changes from `first` on.
std::string Batch(char first, char count) {
  return first + std::string(7, '\0') + count + std::string(3, '\0') + "changes";
}

size_t EndOf(std::string_view log, engine::WalSequence& sequence) {
  sequence.BeginLog();
  return engine::RecordsEnd(
      log, [&](uint8_t type, std::string_view part) { return sequence.Add(type, part); });
}

}  // namespace

void TryOne(std::string_view bytes) {
  const std::string_view first = bytes.substr(0, bytes.size() / 2);
  const std::string_view second = bytes.substr(first.size());
  Require(engine::FindDamagedHeader(bytes).value_or(0) <= bytes.size(),
          "the damage lies in the manifest");
  engine::WalSequence once;
  engine::WalSequence again;
  for (const std::string_view log : {first, second}) {
    const size_t end = EndOf(log, once);
    Require(end <= log.size(), "the end lies in the log");
    Require(end == EndOf(log, again), "the same every time");
  }
}

std::vector<std::string> Seeds() {
  const std::string one = Part(1, Batch(1, 3));
  return {one + Part(1, Batch(4, 1)), one + Part(1, Batch(9, 1)), one + std::string(20, '\0'),
          Part(2, Batch(1, 1).substr(0, 5)) + Part(4, Batch(1, 1).substr(5))};
}

const bool kAdded = Add({"rocksdb_wal", TryOne, Seeds});

}  // namespace vigil::fuzz::rocksdb_wal_fuzz
