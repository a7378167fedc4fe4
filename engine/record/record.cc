#include "engine/record/record.h"

#include <algorithm>
#include <cstring>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/record/databases.h"
#include "engine/record/patch.h"

#define XXH_INLINE_ALL
#include "xxhash.h"

namespace vigil::engine {
namespace {

constexpr size_t kHeadBytes = 8;     // size and checksum
constexpr size_t kBodyBytesMin = 4;  // type, flags, index, key size
constexpr uint8_t kFlagExpires = 1;
constexpr uint8_t kFlagDatabase = 2;
constexpr uint8_t kFlagCauseShift = 2;
constexpr uint8_t kFlagCauseMask = 3 << kFlagCauseShift;
constexpr uint8_t kFlagTypeShift = 4;
constexpr uint8_t kFlagTypeMask = 7 << kFlagTypeShift;
constexpr uint8_t kFlagsKnown = kFlagExpires | kFlagDatabase | kFlagCauseMask | kFlagTypeMask;
// The maximum size of the fields before the key of a record or an effect, without size and
// checksum.
constexpr size_t kFieldBytesMax = 2 + 4 * kVarintBytesMax + 1;
// The maximum size of everything before the key, including size and checksum.
constexpr size_t kHeadroomBytes = kHeadBytes + kFieldBytesMax;
static_assert(kHeadroomBytes == EncodedSizeMax(0, 0));

uint32_t Checksum(std::string_view body) {
  return static_cast<uint32_t>(XXH3_64bits(body.data(), body.size()));
}

bool IsRecordType(uint8_t type) {
  switch (static_cast<RecordType>(type)) {
    case RecordType::kSet:
    case RecordType::kDelete:
    case RecordType::kBatch:
    case RecordType::kPatch:
    case RecordType::kEpoch:
    case RecordType::kConfiguration:
      return true;
    case RecordType::kPublish:
    case RecordType::kElement:
      break;
  }
  return false;
}

uint8_t FlagsOf(const RecordView& record) {
  uint8_t flags = static_cast<uint8_t>(record.cause) << kFlagCauseShift;
  flags |= static_cast<uint8_t>(record.value_type) << kFlagTypeShift;
  if (record.expires_at != WallTime{}) flags |= kFlagExpires;
  if (record.database != 0) flags |= kFlagDatabase;
  return flags;
}

// Writes the expiry and the database if they are nonzero. Returns the end of the output.
char* StoreOptional(const RecordView& record, char* end) {
  if (record.expires_at != WallTime{})
    end = StoreVarint(static_cast<uint64_t>(record.expires_at.ms), end);
  if (record.database != 0) *end++ = static_cast<char>(record.database);
  return end;
}

bool TakeOptional(uint8_t flags, std::string_view& in, RecordView& record) {
  uint64_t expires_ms = 0;
  if ((flags & kFlagExpires) != 0 && !TakeVarint(in, expires_ms)) return false;
  record.expires_at = {static_cast<int64_t>(expires_ms)};
  record.database = 0;  // Reset it, because `record` may still hold the previous effect.
  if ((flags & kFlagDatabase) != 0) {
    if (in.empty()) return false;
    record.database = static_cast<uint8_t>(in[0]);
    in.remove_prefix(1);
  }
  record.cause = static_cast<Cause>((flags & kFlagCauseMask) >> kFlagCauseShift);
  record.value_type = static_cast<ValueType>((flags & kFlagTypeMask) >> kFlagTypeShift);
  return record.cause <= Cause::kEvicted && record.value_type <= ValueType::kStream;
}

// Writes the fields between the checksum and the key. Returns the end of the output.
char* StoreFields(const RecordView& record, uint64_t index, char* end) {
  *end++ = static_cast<char>(record.type);
  *end++ = static_cast<char>(FlagsOf(record));
  end = StoreVarint(index, end);
  end = StoreOptional(record, end);
  return StoreVarint(record.key.size(), end);
}

// Fills in the size and the checksum of the record that occupies `bytes` bytes at `start`.
void StoreHead(char* start, size_t bytes) {
  const std::string_view body(start + kHeadBytes, bytes - kHeadBytes);
  const auto size = static_cast<uint32_t>(body.size());
  const uint32_t checksum = Checksum(body);
  StoreLittleEndian<4>(size, start);
  StoreLittleEndian<4>(checksum, start + 4);
}

// Returns the end of the output.
char* StoreKeyAndValue(const RecordView& record, char* end) {
  return CopyBytes(record.value, CopyBytes(record.key, end));
}

// Writes the fields that precede the key of an effect. Returns the end of the output.
char* StoreEffectFields(const RecordView& effect, char* end) {
  *end++ = static_cast<char>(effect.type);
  *end++ = static_cast<char>(FlagsOf(effect));
  end = StoreOptional(effect, end);
  end = StoreVarint(effect.key.size(), end);
  return StoreVarint(effect.value.size(), end);
}

// Writes `effect` in fewer than EncodedSizeMax() bytes. Returns the end of the output.
char* StoreEffect(const RecordView& effect, char* end) {
  return StoreKeyAndValue(effect, StoreEffectFields(effect, end));
}

// Decodes and removes the first effect of a batch's value. Returns false if the effect is
// malformed.
bool TakeEffect(std::string_view& in, RecordView& effect) {
  if (in.size() < 2) return false;
  const auto type = static_cast<uint8_t>(in[0]);
  const auto flags = static_cast<uint8_t>(in[1]);
  effect.type = static_cast<RecordType>(type);
  if (!ChangesKey(effect) && effect.type != RecordType::kPublish &&
      effect.type != RecordType::kElement)
    return false;
  if ((flags & ~kFlagsKnown) != 0) return false;
  in.remove_prefix(2);
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
  if (!TakeOptional(flags, in, effect) || !TakeVarint(in, key_bytes) ||
      !TakeVarint(in, value_bytes) || key_bytes > in.size() ||
      value_bytes > in.size() - key_bytes) {
    return false;
  }
  // Reject a published message with a database, and an element change in an internal database.
  // Readers could mistake either for an internal entry.
  if (effect.type == RecordType::kPublish && effect.database != 0) return false;
  if (effect.type == RecordType::kElement && IsHidden(effect.database)) return false;
  effect.key = in.substr(0, key_bytes);
  effect.value = in.substr(key_bytes, value_bytes);
  in.remove_prefix(key_bytes + value_bytes);
  return true;
}

// Returns true for a malformed patch, and for any patch in kOwnDatabase. The code that reads
// internal entries from the log expects complete values.
bool IsBadPatch(const RecordView& effect) {
  return effect.type == RecordType::kPatch &&
         (effect.database == kOwnDatabase || !Patch::IsValid(effect.value));
}

bool IsRunOfEffects(std::string_view bytes) {
  RecordView effect;
  while (!bytes.empty()) {
    if (!TakeEffect(bytes, effect) || IsBadPatch(effect)) return false;
  }
  return true;
}

// REQUIRES: the checksum of `body` was correct. An error here therefore means an unknown format,
// not a damaged disk. The caller must stop in either case.
absl::StatusOr<RecordView> DecodeBody(std::string_view body) {
  const auto type = static_cast<uint8_t>(body[0]);
  const auto flags = static_cast<uint8_t>(body[1]);
  if (!IsRecordType(type)) {
    return absl::DataLossError(absl::StrCat("unknown record type ", type));
  }
  if ((flags & ~kFlagsKnown) != 0) {
    return absl::DataLossError(absl::StrCat("unknown record flags ", flags));
  }
  body.remove_prefix(2);
  RecordView record;
  record.type = static_cast<RecordType>(type);
  uint64_t key_bytes = 0;
  if (!TakeVarint(body, record.index) || record.index == 0 || !TakeOptional(flags, body, record) ||
      !TakeVarint(body, key_bytes) || key_bytes > body.size()) {
    return absl::DataLossError("record with a malformed body");
  }
  record.key = body.substr(0, key_bytes);
  record.value = body.substr(key_bytes);
  if (record.type == RecordType::kBatch && !IsRunOfEffects(record.value)) {
    return absl::DataLossError("batch with a malformed effect");
  }
  if (IsBadPatch(record)) return absl::DataLossError("a malformed patch");
  return record;
}

}  // namespace

uint64_t ChecksumOf(std::string_view records) {
  uint64_t sum = records.size();
  while (records.size() >= kHeadBytes) {
    sum = XXH3_64bits_withSeed(records.data(), kHeadBytes, sum);
    records.remove_prefix(
        std::min<size_t>(kHeadBytes + LoadLittleEndian<4>(records.data()), records.size()));
  }
  return sum;
}

size_t CountRecords(std::string_view records) {
  size_t count = 0;
  for (size_t at = 0; at + kHeadBytes <= records.size(); ++count)
    at += kHeadBytes + LoadLittleEndian<4>(records.data() + at);
  return count;
}

size_t EncodeRecord(const RecordView& record, std::string& out) {
  char head[kHeadroomBytes];
  const char* const end = StoreFields(record, record.index, head + kHeadBytes);
  const size_t start = out.size();
  out.append(head, static_cast<size_t>(end - head));
  out.append(record.key);
  out.append(record.value);
  StoreHead(out.data() + start, out.size() - start);
  return out.size() - start;
}

[[gnu::flatten]] size_t EncodeRecord(const RecordView& record, uint64_t index, char* out) {
  const char* const end = StoreKeyAndValue(record, StoreFields(record, index, out + kHeadBytes));
  const auto bytes = static_cast<size_t>(end - out);
  StoreHead(out, bytes);
  return bytes;
}

size_t FinishDraft(const RecordView& record, char* draft) {
  char fields[kFieldBytesMax];
  const auto bytes = static_cast<size_t>(StoreFields(record, record.index, fields) - fields);
  std::memcpy(draft + kHeadroomBytes - bytes, fields, bytes);
  const size_t start = kFieldBytesMax - bytes;
  StoreHead(draft + start, EncodedSizeMax(record.key.size(), record.value.size()) - start);
  return start;
}

[[gnu::flatten]] void AppendEffect(const RecordView& effect, ByteBuffer& batch) {
  batch.EndAt(
      StoreEffect(effect, batch.Reserve(EncodedSizeMax(effect.key.size(), effect.value.size()))));
}

void AppendEffect(const RecordView& effect, std::string& batch) {
  const size_t size = batch.size();
  batch.resize(size + EncodedSizeMax(effect.key.size(), effect.value.size()));
  batch.resize(static_cast<size_t>(StoreEffect(effect, &batch[size]) - batch.data()));
}

void AppendEffectHead(const RecordView& effect, ByteBuffer& batch) {
  char* const end = batch.Reserve(EncodedSizeMax(effect.key.size(), 0));
  batch.EndAt(CopyBytes(effect.key, StoreEffectFields(effect, end)));
}

void ForEachEffect(const RecordView& record, absl::FunctionRef<void(const RecordView&)> visit) {
  if (record.type != RecordType::kBatch) return visit(record);
  RecordView effect;
  effect.index = record.index;
  std::string_view rest = record.value;
  while (!rest.empty() && TakeEffect(rest, effect)) visit(effect);
}

absl::StatusOr<RecordView> DecodeRecord(std::string_view& bytes) {
  if (bytes.size() < kHeadBytes) {
    return absl::OutOfRangeError("the bytes end within a record's head");
  }
  const size_t size = LoadLittleEndian<4>(bytes.data());
  if (size < kBodyBytesMin || size > kRecordBytesMax) {
    return absl::DataLossError(absl::StrCat("record with a size of ", size));
  }
  if (size > bytes.size() - kHeadBytes) {
    return absl::OutOfRangeError("the bytes end within a record's body");
  }
  const std::string_view body = bytes.substr(kHeadBytes, size);
  if (Checksum(body) != LoadLittleEndian<4>(bytes.data() + 4)) {
    return absl::DataLossError("record with a wrong checksum");
  }
  absl::StatusOr<RecordView> record = DecodeBody(body);
  if (record.ok()) bytes.remove_prefix(kHeadBytes + size);
  return record;
}

absl::StatusOr<std::vector<EncodedRecord>> DecodeRecords(std::string_view bytes) {
  std::vector<EncodedRecord> records;
  while (!bytes.empty()) {
    const std::string_view before = bytes;
    absl::StatusOr<RecordView> record = DecodeRecord(bytes);
    if (!record.ok()) {
      return absl::DataLossError(
          absl::StrCat(record.status().message(), ", after ", records.size(), " whole ones"));
    }
    records.push_back({*record, before.substr(0, before.size() - bytes.size())});
  }
  return records;
}

absl::StatusOr<std::vector<EncodedRecord>> DecodeRun(std::string_view bytes, uint64_t first) {
  absl::StatusOr<std::vector<EncodedRecord>> records = DecodeRecords(bytes);
  if (!records.ok()) return records;
  uint64_t expected = first;
  for (const EncodedRecord& each : *records) {
    if (each.record.index != expected) {
      return absl::OutOfRangeError(
          absl::StrCat("found record ", each.record.index, " instead of ", expected));
    }
    ++expected;
  }
  return records;
}

void ForEachOfType(std::string_view bytes, RecordType type,
                   absl::FunctionRef<void(const RecordView&)> visit) {
  while (bytes.size() > kHeadBytes) {
    const size_t size = LoadLittleEndian<4>(bytes.data());
    if (size < kBodyBytesMin || size > bytes.size() - kHeadBytes) return;
    std::string_view one = bytes.substr(0, kHeadBytes + size);
    bytes.remove_prefix(one.size());
    if (static_cast<uint8_t>(one[kHeadBytes]) != static_cast<uint8_t>(type)) continue;
    const absl::StatusOr<RecordView> record = DecodeRecord(one);
    if (!record.ok()) return;
    visit(*record);
  }
}

absl::StatusOr<std::string_view> PrefixUpTo(std::string_view records, uint64_t last) {
  std::string_view rest = records;
  while (!rest.empty()) {
    std::string_view after = rest;
    const absl::StatusOr<RecordView> record = DecodeRecord(after);
    if (absl::IsOutOfRange(record.status())) return absl::DataLossError(record.status().message());
    if (!record.ok()) return record.status();
    if (record->index > last) break;
    rest = after;
  }
  return records.substr(0, records.size() - rest.size());
}

}  // namespace vigil::engine
