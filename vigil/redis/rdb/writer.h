// Encodes values and writes RDB files. Writing a file needs memory for only one value at a time.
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
  // The oldest version of Redis that can read `bytes`.
  RdbVersion oldest = RdbVersion::kRedis62;
};

// Encodes a value in the simplest encoding, since Redis re-encodes values when it loads them. A
// collection is read from `store` page by page, and must not be modified meanwhile. Defined in
// value_writer.cc. Errors:
//   kNotFound       all elements of the collection have expired
//   kUnimplemented  `version` cannot represent the value
absl::StatusOr<EncodedValue> EncodeValue(WriteCommands& store, const KeyName& key,
                                         const ValueView& value, RdbVersion version);

using AddKey = absl::FunctionRef<absl::Status(const KeyName&, const ValueView&)>;

// Writes and syncs an RDB file. `list_keys` must add each key of `store` once. From the internal
// database (kProtectedDatabase), it may add only kLibrariesKey, which holds the function libraries.
// If a key needs a newer RDB version, writing starts over and `list_keys` is called again.
absl::StatusOr<RdbProgress> WriteFile(WriteCommands& store,
                                      absl::FunctionRef<absl::Status(AddKey)> list_keys,
                                      const std::string& path, const ExportOptions& options);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_WRITER_H_
