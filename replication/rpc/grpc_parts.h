// Cuts large messages of a master into parts, and joins them again.
//
// gRPC delivers a message only when all of it has arrived. On a slow network, a
// value of many megabytes takes longer than the replica waits for a sign of
// life. In parts, each part is one.
//
// Copying such a message takes that long, too, on a busy machine. So neither end ever copies more
// than a part at a time. The parts are protobuf's encoding of the message, with the records as
// its first field:
//
//   | tags and sizes | records, straight from the log ... | the other fields |
#ifndef VIGIL_REPLICATION_RPC_GRPC_PARTS_H_
#define VIGIL_REPLICATION_RPC_GRPC_PARTS_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/replication.pb.h"
#include "replication/protocol/message.h"

namespace vigil::replication {

inline constexpr size_t kPartBytes = 256 << 10;
// A message up to this size is sent whole. Most are.
inline constexpr size_t kWholeBytesMax = 4 * kPartBytes;

using SendPart = absl::FunctionRef<bool(v1::FromMaster)>;

// Calls send() with the message, or with each part in order. Returns false as
// soon as send() does, and for a message that no master sends.
bool SendInParts(Message message, SendPart send);

// Joins the parts that are read from one stream.
class PartCollector {
 public:
  // `bytes_max` is the size of the largest valid message.
  explicit PartCollector(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Returns the message that `read` is, or of which it is the last part;
  // nullopt if more parts follow. kInvalidArgument: the parts make no message,
  // or one that is too large.
  absl::StatusOr<std::optional<v1::FromMaster>> Add(v1::FromMaster&& read);

 private:
  void TakeHead(std::string_view& bytes);

  const size_t bytes_max_;
  size_t taken_ = 0;  // bytes of the parts so far
  std::string records_;
  size_t records_left_ = 0;
  std::string others_;  // the encoding of the message without records_
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_RPC_GRPC_PARTS_H_
