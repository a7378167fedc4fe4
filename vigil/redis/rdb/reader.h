// Reads an RDB file or a payload of DUMP, and passes its contents to a Visitor. Pure.
#ifndef VIGIL_REDIS_RDB_READER_H_
#define VIGIL_REDIS_RDB_READER_H_

#include <string_view>

#include "absl/status/status.h"
#include "vigil/redis/rdb/input.h"
#include "vigil/redis/rdb/piece.h"

namespace vigil::redis::rdb {

// Stops exactly after the checksum. Only then is it known whether the pieces were right.
//   kDataLoss       truncated or damaged; the message has the offset
//   kUnimplemented  a newer version or encoding
//   others          the input's and the visitor's
absl::Status ReadFile(Input& in, const SizeLimits& limits, Visitor& visitor);

struct Payload {
  std::string_view contents;
  int version;
};
// kDataLoss, in the words of RESTORE: its version or checksum is wrong.
absl::StatusOr<Payload> OpenPayload(std::string_view payload);

// As the value of `key`. If the payload cannot be read, the visitor gets nothing, and the
// error is kDataLoss, in the words of RESTORE.
absl::Status ReadPayload(std::string_view payload, const Key& key, Visitor& visitor);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_READER_H_
