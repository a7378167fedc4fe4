#include "vigil/redis/rdb/writer.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/durable_file.h"
#include "vigil/redis/rdb/output.h"
#include "vigil/redis/rdb/piece.h"
#include "vigil/redis/rdb/value_writer.h"

namespace vigil::redis::rdb {

absl::StatusOr<RdbProgress> WriteFile(
    WriteCommands& store, absl::FunctionRef<absl::Status(AddKey)> list_keys,
    const std::string& path, const ExportOptions& options) {
  const RdbVersion version = options.version.value_or(RdbVersion::kRedis70);
  Output out{version == RdbVersion::kValkey9
                 ? "VALKEY080"
                 : absl::StrCat("REDIS", absl::Dec(static_cast<int>(version),
                                                   absl::kZeroPad4))};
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
  absl::Status status = list_keys([&](const KeyName& key,
                                      const ValueView& value) {
    const auto encoded = EncodeValue(store, key, value, version);
    if (absl::IsNotFound(encoded.status())) return absl::OkStatus();
    if (!encoded.ok())
      return Naming({std::string(key.name), key.database}, encoded.status());
    if (std::exchange(database, key.database) != key.database)
      out.Byte(Opcode::kDatabase).Length(database);
    if (value.expires_at != absl::InfiniteFuture())
      out.Byte(Opcode::kExpiryMs).Time(value.expires_at);
    out.Byte(encoded->encoding).String(key.name).bytes.append(encoded->bytes);
    ++progress.keys;
    if (out.bytes.size() < kProgressBytes) return absl::OkStatus();
    flush();
    return options.on_progress ? options.on_progress(progress)
                               : absl::OkStatus();
  });
  if (absl::IsUnimplemented(status) && !options.version) {
    return WriteFile(
        store, list_keys, path,
        {.version = RdbVersion::kRedis74, .on_progress = options.on_progress});
  }
  if (!status.ok()) return status;
  out.Byte(Opcode::kEnd);
  out.LittleEndian(Crc64(out.bytes, checksum), 8);
  flush();
  if (status = file.Finish(); !status.ok()) return status;
  return progress;
}

}  // namespace vigil::redis::rdb
