// Splits a master's large messages into parts, and reassembles them on the replica.
//
// gRPC delivers a message only when all of it has arrived. On a slow network, a value of many
// megabytes would take longer than the replica waits for a heartbeat. When the message is split,
// each part counts as a heartbeat (see Arriving in message.h).
//
// On a busy machine, merely copying such a message can also exceed the timeout. So neither end
// copies more than one part at a time. Together the parts are the protobuf encoding of the message,
// with the records as its first field:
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
// Messages up to this size, which are the large majority, are not split.
inline constexpr size_t kWholeBytesMax = 4 * kPartBytes;

using SendPart = absl::FunctionRef<bool(v1::FromMaster)>;

// Calls send() with the whole message, or with each part in order. Returns false as soon as send()
// fails, or if masters do not send this kind of message.
bool SendInParts(Message message, SendPart send);

// Joins the parts that are read from one stream.
class PartCollector {
 public:
  // `bytes_max` is the size of the largest valid message.
  explicit PartCollector(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Consumes the next message or part from the stream. Returns the complete message, or nullopt if
  // more parts follow. Returns kInvalidArgument if the parts are malformed or their total is too
  // large.
  absl::StatusOr<std::optional<v1::FromMaster>> Add(v1::FromMaster&& read);

 private:
  void TakeHead(std::string_view& bytes);

  const size_t bytes_max_;
  size_t taken_ = 0;  // The total size of the current message's parts so far.
  std::string records_;
  size_t records_left_ = 0;
  std::string others_;  // the encoding of the message without records_
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_RPC_GRPC_PARTS_H_
