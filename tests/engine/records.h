// Records: functions that encode a record for a test in one line.
#ifndef VIGIL_TESTS_ENGINE_RECORDS_H_
#define VIGIL_TESTS_ENGINE_RECORDS_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/engine.h"
#include "engine/record/hash.h"
#include "engine/record/record.h"

namespace vigil::engine {

inline std::string Encoded(const RecordView& record) {
  std::string bytes;
  EncodeRecord(record, bytes);
  return bytes;
}

inline std::string SetRecord(uint64_t index, std::string_view key, std::string_view value,
                             WallTime expires_at = {}) {
  return Encoded({.type = RecordType::kSet,
                  .index = index,
                  .expires_at = expires_at,
                  .key = key,
                  .value = value});
}

inline std::string DeleteRecord(uint64_t index, std::string_view key) {
  return Encoded({.type = RecordType::kDelete, .index = index, .key = key});
}

// The record with which the housekeeper deletes an expired key.
inline std::string ExpiryRecord(uint64_t index, std::string_view key) {
  return Encoded(
      {.type = RecordType::kDelete, .index = index, .key = key, .cause = Cause::kExpired});
}

// Records that set k<index> to v<index>.
inline std::string SetRecords(uint64_t first, uint64_t last) {
  std::string bytes;
  for (uint64_t i = first; i <= last; ++i) {
    bytes += SetRecord(i, "k" + std::to_string(i), "v" + std::to_string(i));
  }
  return bytes;
}

// `bytes` with one bit the other way round.
inline std::string Flipped(std::string bytes, size_t bit) {
  bytes[bit / 8] ^= static_cast<char>(1 << bit % 8);
  return bytes;
}

// The content of a data set: a map from key to "value@version".
using Content = std::map<std::string, std::string>;

inline Content ContentOf(const Engine& engine, int database = 0) {
  Content content;
  engine.ForEach(
      [&](std::string_view key, const Entry& entry) {
        content[std::string(key)] = entry.value + "@" + std::to_string(entry.version);
      },
      database);
  return content;
}

// Computes the same by replaying a log, in the simplest possible way.
inline void Replay(std::string_view records, Content& content) {
  while (!records.empty()) {
    const auto record = DecodeRecord(records);
    if (!record.ok()) return;
    if (record->type == RecordType::kSet) {
      content[std::string(record->key)] =
          std::string(record->value) + "@" + std::to_string(record->index);
    } else if (record->type == RecordType::kDelete) {
      content.erase(std::string(record->key));
    }
  }
}

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_RECORDS_H_
