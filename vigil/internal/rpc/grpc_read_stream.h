// The stream on which a client sends its short reads: both ends. It saves the headers, the
// authorization and the timer of a unary call, and lets concurrent reads share messages.
//
// Each message is a sequence of tuples (engine/base/tuple.h):
//
//   to the node   number, method's name, time-out, request (as in proto/admin/)
//   to the client number, kind, and for kReply the reply; for kError its code, reason and message
//
// The node's first message is empty, and shows that the node serves the stream. The stream uses the
// connection of the client's unary calls, whose polls notice if that connection dies.
#ifndef VIGIL_INTERNAL_RPC_GRPC_READ_STREAM_H_
#define VIGIL_INTERNAL_RPC_GRPC_READ_STREAM_H_

#include <grpcpp/alarm.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "engine/concurrency/mutex.h"
#include "replication/net/grpc_client_stream.h"
#include "replication/net/grpc_service.h"
#include "vigil/internal/rpc/admin_transport.h"

namespace vigil::admin {

class AdminServer;
class RemovedCommands;

// Returns true for a read that waits for nothing but locks. Only such a read may travel on the
// stream, because it holds up the later reads of its message.
bool IsShortRead(const Request& request);

// Adds the node's end to `service`. The arguments must outlive the service. `removed` may be null.
void AddReadStream(replication::GrpcService& service, AdminServer& server,
                   replication::Authenticator& authenticator, const RemovedCommands* removed);

// The client's end.
//
// Thread-safety: thread-safe.
// Lifetime: destroy the object only if has_ended() is true, or after Close() and AwaitEnd().
class ReadStream final
    : private replication::GrpcClientStream<grpc::ByteBuffer, grpc::ByteBuffer>::Handler {
 public:
  using Done = std::function<void(RpcResult)>;

  ReadStream(replication::GrpcLoop& loop, const replication::GrpcConnection& connection);

  // Sends the read, and later calls `done` as AdminTransport::Call does. Returns false, and leaves
  // `request` and `done` as they were, if the read is better made as a unary call: the stream is not
  // open, it is busy with a large reply, or the request is large.
  bool TrySend(uint64_t number, Request& request, absl::Duration timeout, Done& done);
  void Cancel(uint64_t number);

  // Takes no further reads, and ends the stream when those in flight have ended.
  void Retire();
  // Ends the stream and its reads soon. Does not block.
  void Close() { stream_.Cancel(); }
  void AwaitEnd();
  bool has_ended() const;
  // True if the node is of a version without this stream.
  bool is_unimplemented() const;
  bool Uses(const replication::GrpcConnection& connection) const {
    return stream_.connection().channel() == connection.channel();
  }
  MonoTime made_at() const { return made_at_; }

 private:
  struct Pending {
    Request request;
    MonoTime deadline;
    Done done;
  };

  absl::Status OnMessage(grpc::ByteBuffer in) override;
  void OnEnd(const absl::Status& why) override;
  void SetAlarm() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnAlarm();
  // Fails the reads whose deadline is at or before `due`.
  void Fail(MonoTime due, const absl::Status& why);

  replication::GrpcLoop& loop_;
  const MonoTime made_at_ = SystemClock().Mono();
  mutable Mutex mu_;
  CondVar alarm_ended_;
  std::map<uint64_t, Pending> pending_ ABSL_GUARDED_BY(mu_);
  bool is_open_ ABSL_GUARDED_BY(mu_) = false;
  bool is_retired_ ABSL_GUARDED_BY(mu_) = false;
  bool awaits_large_reply_ ABSL_GUARDED_BY(mu_) = false;
  std::optional<absl::Status> end_ ABSL_GUARDED_BY(mu_);  // Set once all reads have been answered.
  // One alarm checks all deadlines. It has a value until its handler is done.
  std::optional<grpc::Alarm> alarm_ ABSL_GUARDED_BY(mu_);
  replication::GrpcEvent alarm_event_{[this](bool) { OnAlarm(); }};
  // Declared last, because its callbacks use the other members.
  replication::GrpcClientStream<grpc::ByteBuffer, grpc::ByteBuffer> stream_;
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_GRPC_READ_STREAM_H_
