// Encodes the value of a key, in the plainest encoding. Redis chooses its own when it loads.
#ifndef VIGIL_REDIS_RDB_VALUE_WRITER_H_
#define VIGIL_REDIS_RDB_VALUE_WRITER_H_

#include <string>

#include "absl/status/statusor.h"
#include "vigil/redis/rdb.h"
#include "vigil/redis/rdb/format.h"
#include "vigil/values.h"
#include "vigil/write_commands.h"

namespace vigil::redis::rdb {

struct EncodedValue {
  Encoding encoding;
  std::string bytes;
  // Of Redis. An older one could not read these bytes.
  RdbVersion oldest = RdbVersion::kRedis62;
};

// Reads a collection from `store`, page by page. It must not be written meanwhile.
//   kNotFound       all its elements have expired
//   kUnimplemented  `version` cannot express it
absl::StatusOr<EncodedValue> EncodeValue(WriteCommands& store,
                                         const KeyName& key,
                                         const ValueView& value,
                                         RdbVersion version);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_VALUE_WRITER_H_
