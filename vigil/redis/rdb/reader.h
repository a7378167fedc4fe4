// Reads an RDB file or a payload of DUMP, and passes its contents to a Visitor.
#ifndef VIGIL_REDIS_RDB_READER_H_
#define VIGIL_REDIS_RDB_READER_H_

#include <string_view>

#include "absl/status/status.h"
#include "vigil/redis/rdb/input.h"
#include "vigil/redis/rdb/piece.h"

namespace vigil::redis::rdb {

// Reads a file, and stops right after its checksum. The visitor receives data before the checksum
// is verified. Errors:
//   kDataLoss       the file is truncated or damaged; the message has the offset
//   kUnimplemented  the file uses a newer version or encoding
//   others          passed through from the input or the visitor
absl::Status ReadFile(Input& in, const SizeLimits& limits, Visitor& visitor);

struct Payload {
  std::string_view contents;
  int version;
};
// Verifies and strips the footer of a DUMP payload. If the version or checksum is wrong, returns
// kDataLoss with the message that Redis' RESTORE uses.
absl::StatusOr<Payload> OpenPayload(std::string_view payload);

// Passes a DUMP payload to `visitor` as the value of `key`. If the payload is invalid, the visitor
// is not called, and the result is kDataLoss with the message that Redis' RESTORE uses.
absl::Status ReadPayload(std::string_view payload, const Key& key, Visitor& visitor);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_READER_H_
