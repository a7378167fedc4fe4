#include "vigil/redis/rdb/writer.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/durable_file.h"
#include "vigil/redis/rdb/libraries.h"
#include "vigil/redis/rdb/output.h"
#include "vigil/redis/rdb/piece.h"

namespace vigil::redis::rdb {
namespace {

absl::Status AddLibraries(std::string_view payload, RdbVersion version, Output& out) {
  if (version < RdbVersion::kRedis70)
    return absl::UnimplementedError(
        "Redis 6.2 cannot load libraries of functions; delete them first");
  const auto sources = ReadLibraries(payload);
  if (!sources.ok()) return sources.status();
  for (const std::string& source : *sources) out.Byte(Opcode::kFunctions).String(source);
  return absl::OkStatus();
}

// Writes the file in the RDB format `version`. Starts over with a newer version if a value needs
// one, unless options.version is set.
absl::StatusOr<RdbProgress> WriteFileAs(RdbVersion version, WriteCommands& store,
                                        absl::FunctionRef<absl::Status(AddKey)> list_keys,
                                        const std::string& path, const ExportOptions& options) {
  Output out{version == RdbVersion::kValkey9
                 ? "VALKEY080"
                 : absl::StrCat("REDIS", absl::Dec(static_cast<int>(version), absl::kZeroPad4))};
  out.Byte(Opcode::kAuxiliary).String(kVigilField).String("1");

  DurableFile file(path);
  RdbProgress progress;
  uint64_t checksum = 0;
  const auto flush = [&] {
    checksum = Crc64(out.bytes, checksum);
    progress.bytes += out.bytes.size();
    file.Append(std::exchange(out.bytes, {}));
  };
  int database = -1;
  RdbVersion needed = version;
  absl::Status status = list_keys([&](const KeyName& key, const ValueView& value) {
    if (key.database == kLibrariesKey.database) return AddLibraries(value.data, version, out);
    const auto encoded =
        EncodeValue(store, key, value, options.version.value_or(RdbVersion::kRedis88));
    if (absl::IsNotFound(encoded.status())) return absl::OkStatus();
    if (!encoded.ok()) return WithKeyName({std::string(key.name), key.database}, encoded.status());
    needed = encoded->oldest;
    if (needed > version) return absl::AbortedError("the version is too old");
    if (std::exchange(database, key.database) != key.database)
      out.Byte(Opcode::kDatabase).Length(database);
    if (value.expires_at != absl::InfiniteFuture())
      out.Byte(Opcode::kExpiryMs).Time(value.expires_at);
    out.Byte(encoded->encoding).String(key.name).bytes.append(encoded->bytes);
    ++progress.keys;
    if (out.bytes.size() < kProgressBytes) return absl::OkStatus();
    flush();
    return options.on_progress ? options.on_progress(progress) : absl::OkStatus();
  });
  if (needed > version) return WriteFileAs(needed, store, list_keys, path, options);
  if (!status.ok()) return status;
  out.Byte(Opcode::kEnd);
  out.LittleEndian(Crc64(out.bytes, checksum), 8);
  flush();
  if (status = file.Finish(); !status.ok()) return status;
  return progress;
}

}  // namespace

absl::StatusOr<RdbProgress> WriteFile(WriteCommands& store,
                                      absl::FunctionRef<absl::Status(AddKey)> list_keys,
                                      const std::string& path, const ExportOptions& options) {
  return WriteFileAs(options.version.value_or(RdbVersion::kRedis70), store, list_keys, path,
                     options);
}

}  // namespace vigil::redis::rdb
