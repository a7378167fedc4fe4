// Record: one change of the data set, and its encoding.
//
// A record is encoded once; the same bytes go to the log in memory, to disk and to the replicas.
// Records hold the result of a write (final value, absolute expiry) and not the command, so
// applying one needs no clock and no condition.
// For a large value, a record may hold only the changed parts (patch.h).
//
//   | size u32 | checksum u32 | type u8 | flags u8 | index varint |
//   | [expires_at varint] | [database u8] | key size varint | key | value |
//
// `size` and the checksum (XXH3, low 32 bits) both cover the bytes after the checksum. Integers are
// little-endian. Flag 1 means that expires_at is present. Flag 2 means that the database is
// present, and otherwise the database is 0. Flags 4 and 8 hold the Cause, and flags 16, 32 and 64
// hold the ValueType.
//
// In the log, indexes are consecutive. In a snapshot, each entry is a kSet whose index is the
// entry's version.
//
// A batch is one record, so the log, the disk and a replica have all of it or nothing. Its value is
// a run of effects, which share its index:
//
//   | type u8 | flags u8 | [expires_at varint] | [database u8] |
//   | key size varint | value size varint | key | value |
#ifndef VIGIL_ENGINE_RECORD_RECORD_H_
#define VIGIL_ENGINE_RECORD_RECORD_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/base/coding.h"
#include "engine/concurrency/clock.h"
#include "engine/record/databases.h"
#include "vigil/operation.h"

namespace vigil::engine {

enum class RecordType : uint8_t {
  kSet = 1,
  kDelete = 2,
  kBatch = 3,    // `value` is a run of effects
  kPublish = 4,  // Publishes `value` on the channel `key`. Occurs only in a batch.
  kPatch = 5,    // `value` is a Patch, and `expires_at` is the key's new expiry.
  kElement = 6,  // `value` is an ElementEffect of the key. Occurs only in a batch.
  // The remaining types are *markers*, which change no key. Only replication interprets their
  // `value`.
  kEpoch = 16,
  kConfiguration = 17,
};

// Why a key changed, as reported to subscribers.
enum class Cause : uint8_t { kCommand = 0, kExpired = 1, kEvicted = 2 };

// The maximum size of a record. A larger size field indicates damage, not an incomplete record.
inline constexpr size_t kRecordBytesMax = size_t{1} << 30;

// A decoded record; the views point into the encoded bytes.
struct RecordView {
  RecordType type = RecordType::kSet;
  uint64_t index = 0;
  WallTime expires_at;  // Zero if the key never expires.
  std::string_view key;
  std::string_view value;
  uint8_t database = 0;
  Cause cause = Cause::kCommand;
  ValueType value_type = ValueType::kString;
};

// Returns true if `effect` changes a stored key. Markers, kPublish and kElement never do.
inline bool ChangesKey(const RecordView& effect) {
  return effect.type == RecordType::kSet || effect.type == RecordType::kDelete ||
         effect.type == RecordType::kPatch;
}

// Returns true if `effect` writes the internal encoding of a collection (record/head.h).
// Subscribers receive kElement effects instead of such effects.
inline bool IsOfATree(const RecordView& effect) {
  return ChangesKey(effect) &&
         (IsPageDatabase(effect.database) || effect.value_type != ValueType::kString);
}

// Appends the encoding of `record` to `out`. Returns the bytes added.
size_t EncodeRecord(const RecordView& record, std::string& out);
// Like the overload above, but uses `index` instead of record.index. `out` must have room for
// EncodedSizeMax() bytes.
size_t EncodeRecord(const RecordView& record, uint64_t index, char* out);

// An upper bound of the bytes that EncodeRecord() adds.
constexpr size_t EncodedSizeMax(size_t key_bytes, size_t value_bytes) {
  constexpr size_t kOtherBytesMax = 51;
  return kOtherBytesMax + key_bytes + value_bytes;
}

// Completes the encoding of a large record that was copied before its index was known. `draft` has
// exactly EncodedSizeMax() bytes, and ends with the key and the value. Adds the header, and returns
// the offset in `draft` at which the record begins.
size_t FinishDraft(const RecordView& record, char* draft);

// Appends `effect` (its type, expiry, database, cause, key and value) to the value of a batch that
// is being built. REQUIRES: `effect` is neither a batch nor a marker.
void AppendEffect(const RecordView& effect, ByteBuffer& batch);
void AppendEffect(const RecordView& effect, std::string& batch);
// Like AppendEffect(), but omits the bytes of the value. The caller must add them.
void AppendEffectHead(const RecordView& effect, ByteBuffer& batch);

// Calls visit(effect) for each effect of a decoded record, in order. The effects of a batch have
// its index. Any other record is its own single effect.
void ForEachEffect(const RecordView& record, absl::FunctionRef<void(const RecordView&)> visit);

// Returns the checksum of a run of records that is sent as a whole. Unlike the records' own
// checksums, it reveals a missing record. It covers only the size and checksum fields of each
// record. That suffices, because DecodeRecord() verifies the rest of a record against those fields.
uint64_t ChecksumOf(std::string_view records);
// Returns the number of records in `records`, without validating them.
size_t CountRecords(std::string_view records);

// Decodes the first record of `bytes`, and removes it from there. Errors:
//   kOutOfRange  `bytes` ends before the record does: a torn tail, or no record
//   kDataLoss    the bytes are damaged, or never were a record. The effects of
//                a batch are checked, too.
// On error `bytes` is unchanged.
absl::StatusOr<RecordView> DecodeRecord(std::string_view& bytes);

// A decoded record and its encoding.
struct EncodedRecord {
  RecordView record;
  std::string_view bytes;
};

// Decodes all of `bytes`. Returns kDataLoss if `bytes` is not a run of whole records.
absl::StatusOr<std::vector<EncodedRecord>> DecodeRecords(std::string_view bytes);

// Like DecodeRecords(), but returns kOutOfRange unless the indexes are first, first + 1, and so on.
absl::StatusOr<std::vector<EncodedRecord>> DecodeRun(std::string_view bytes, uint64_t first);

// Calls visit(record) for each record of `type`. Reads only the headers of other records. Stops at
// the first bytes that are not a whole record.
void ForEachOfType(std::string_view bytes, RecordType type,
                   absl::FunctionRef<void(const RecordView&)> visit);

// Returns the prefix of `records` up to and including index `last`, or kDataLoss for invalid
// records.
absl::StatusOr<std::string_view> PrefixUpTo(std::string_view records, uint64_t last);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_RECORD_H_
