// Encodes values, and writes an RDB file, which takes the memory of one value at a time.
#ifndef VIGIL_REDIS_RDB_WRITER_H_
#define VIGIL_REDIS_RDB_WRITER_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "vigil/redis/rdb.h"
#include "vigil/redis/rdb/format.h"
#include "vigil/values.h"
#include "vigil/write_commands.h"

namespace vigil::redis::rdb {

// The name of the first auxiliary field in each file that Vigil writes.
inline constexpr char kVigilField[] = "made-by-vigil";

struct EncodedValue {
  Encoding encoding;
  std::string bytes;
  // Of Redis. An older one could not read these bytes.
  RdbVersion oldest = RdbVersion::kRedis62;
};

// In the plainest encoding: Redis chooses its own when it loads. (value_writer.cc)
// Reads a collection from `store`, page by page. It must not be written meanwhile.
//   kNotFound       all its elements have expired
//   kUnimplemented  `version` cannot express it
absl::StatusOr<EncodedValue> EncodeValue(WriteCommands& store, const KeyName& key,
                                         const ValueView& value, RdbVersion version);

using AddKey = absl::FunctionRef<absl::Status(const KeyName&, const ValueView&)>;

// `list_keys` adds each key of `store` once; of the protected database only kLibrariesKey.
// If the keys turn out to need a newer version, the file
// begins anew, and it is called again. OK means that the file is synced.
absl::StatusOr<RdbProgress> WriteFile(WriteCommands& store,
                                      absl::FunctionRef<absl::Status(AddKey)> list_keys,
                                      const std::string& path, const ExportOptions& options);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_WRITER_H_
