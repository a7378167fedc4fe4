// Implements DumpKey and RestoreKey, which vigil/redis/rdb.h declares.
#include <utility>

#include "vigil/redis/rdb.h"
#include "vigil/redis/rdb/key_builder.h"
#include "vigil/redis/rdb/output.h"
#include "vigil/redis/rdb/reader.h"
#include "vigil/redis/rdb/writer.h"
#include "vigil/store.h"

namespace vigil {

namespace rdb = redis::rdb;

absl::StatusOr<std::string> DumpKey(Transaction& transaction, const KeyName& key) {
  const auto found = transaction.Find(key.name, {key.database});
  if (!found) return absl::NotFoundError("no such key");
  const auto value = rdb::EncodeValue(transaction, key, *found, RdbVersion::kRedis88);
  if (!value.ok()) return value.status();
  rdb::Output out{static_cast<char>(value->encoding) + value->bytes};
  return std::move(out.EndPayload(value->oldest).bytes);
}

absl::StatusOr<std::string> DumpKey(Store& store, const KeyName& key) {
  auto dumped =
      store.Update({key}, [&](Transaction& transaction) { return DumpKey(transaction, key); },
                   {.read_only = true, .ack = Ack::kMemory});
  if (!dumped.ok()) return dumped.status();
  return std::move(dumped->value);
}

absl::Status RestoreKey(Transaction& transaction, const KeyName& key, std::string_view payload,
                        const RestoreKeyOptions& options) {
  if (!options.replace && transaction.Exists(key.name, {key.database}))
    return absl::AlreadyExistsError("the key exists; nothing was applied");
  rdb::KeyBuilder builder([&](const KeyName&, auto step) { return step(transaction); },
                          {options.ack});
  return rdb::ReadPayload(payload, {std::string(key.name), key.database, options.expires_at},
                          builder);
}

absl::StatusOr<Receipt> RestoreKey(Store& store, const KeyName& key, std::string_view payload,
                                   const RestoreKeyOptions& options) {
  return store.Update(
      {key},
      [&](Transaction& transaction) { return RestoreKey(transaction, key, payload, options); },
      {.ack = options.ack});
}

}  // namespace vigil
