#include "vigil/redis/rdb/reader.h"

#include <algorithm>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "engine/base/escaping.h"
#include "vigil/redis/rdb/value_reader.h"

namespace vigil {

std::string RdbUnsupported::ToString() const {
  constexpr size_t kShownBytesMax = 200;
  if (!key) return reason;
  return absl::StrCat("key \"", Printable(key->substr(0, kShownBytesMax)), "\" in database ",
                      database, ": ", reason);
}

namespace redis::rdb {
namespace {

constexpr int kFirstVersionWithChecksum = 5;

int ReadVersion(Input& in) {
  const std::string magic = in.Bytes(9);
  const bool valkey = magic.starts_with("VALKEY");
  int version = 0;
  in.Require((valkey || magic.starts_with("REDIS")) &&
                 absl::SimpleAtoi(magic.substr(valkey ? 6 : 5), &version) && version > 0,
             "this is not the beginning of an RDB file");
  if (valkey ? version != kValkeyVersion : version > kRedisVersionMax)
    in.Fail(absl::UnimplementedError("Vigil does not know the RDB version " + magic));
  return version;
}

// Reads the arguments of `opcode`. Returns false if the byte is not an opcode. `next` collects the
// database and the expiry of the next key.
bool ReadOpcode(Opcode opcode, Input& in, Key& next, Visitor& visitor) {
  switch (opcode) {
    case Opcode::kDatabase:
      next.database = static_cast<int>(std::min<uint64_t>(in.Length(), INT32_MAX));
      return true;
    case Opcode::kExpiryMs:
      next.expires_at = ExpiryAt(in.LittleEndian(8));
      return true;
    case Opcode::kExpirySeconds:
      next.expires_at = ExpiryAt(1000 * in.LittleEndian(4));
      return true;
    case Opcode::kAuxiliary: {
      const std::string name = in.String(), value = in.String();
      if (in.ok()) visitor.OnAuxiliary(name, value);
      return true;
    }
    case Opcode::kFunctions: {
      const std::string source = in.String();
      if (in.ok()) in.Fail(visitor.OnLibrary(source));
      return true;
    }
    case Opcode::kModuleState: {
      const std::string what = "the state of the module " + in.SkipModule();
      if (in.ok()) in.Fail(visitor.OnUnsupported({.reason = what}));
      return true;
    }
    case Opcode::kFrequency:
      in.Byte();
      return true;
    case Opcode::kIdleTime:
      in.Length();
      return true;
    case Opcode::kTableSizes:
      in.SkipLengths(2);
      return true;
    case Opcode::kSlotSizes:
      in.SkipLengths(3);
      return true;
    case Opcode::kEnd:
      return true;
  }
  return false;
}

}  // namespace

absl::Status ReadFile(Input& in, const SizeLimits& limits, Visitor& visitor) {
  const int version = ReadVersion(in);
  Key next;
  for (uint8_t head = 0; in.ok() && Opcode{head} != Opcode::kEnd;) {
    head = in.Byte();
    if (ReadOpcode(Opcode{head}, in, next, visitor)) continue;
    // Clear the input's flag for a skipped oversized string, so that an earlier string does not
    // make this key count as too large.
    in.TakeSkipped();
    next.name = in.String();
    ValueReader(in, next, limits, visitor).Read(Encoding{head}, version);
    next.expires_at = absl::InfiniteFuture();
  }
  if (version >= kFirstVersionWithChecksum) {
    const uint64_t computed = in.checksum(), stored = in.LittleEndian(8);
    // Accept a checksum of zero, which Redis stores if it runs with "rdbchecksum no".
    in.Require(stored == computed || stored == 0, "the checksum is wrong");
  }
  return in.status();
}

absl::StatusOr<Payload> OpenPayload(std::string_view payload) {
  constexpr size_t kFooterBytes = 2 + 8;
  Cursor parts{payload};
  const std::string_view value = parts.Take(payload.size() - kFooterBytes);
  const auto version = static_cast<int>(parts.LittleEndian(2));
  if (parts.failed || (version > kRedisVersionMax && version != kValkeyVersion) ||
      parts.LittleEndian(8) != Crc64(payload.substr(0, payload.size() - 8)))
    return absl::DataLossError("DUMP payload version or checksum are wrong");
  return Payload{value, version};
}

absl::Status ReadPayload(std::string_view payload, const Key& key, Visitor& visitor) {
  const absl::StatusOr<Payload> opened = OpenPayload(payload);
  if (!opened.ok()) return opened.status();
  const auto read = [&](Visitor& with) {
    Input in(opened->contents);
    const Encoding encoding{in.Byte()};
    in.Require(ValueReader(in, key, {}, with).Read(encoding, opened->version), "there is no value");
    return in.status();
  };
  Visitor nobody;
  return read(nobody).ok() ? read(visitor) : absl::DataLossError("Bad data format");
}

}  // namespace redis::rdb
}  // namespace vigil
