// UnaryCaller: makes a sequence of unary calls (one request, one reply) on one connection. The
// calls share one deadline and are cancelled together.
//
// Requests and replies are raw bytes. A method is identified by its path, such as
// "/vigil.v1.Sentinel/Ask". The server side is in grpc_service.h.
//
// Thread-safety: make one call at a time. Cancel() may be called from any thread.
// Lifetime: the connection must outlive the UnaryCaller, and the UnaryCaller must live until `done`
// is called. `done` may destroy both.
#ifndef VIGIL_REPLICATION_NET_GRPC_UNARY_H_
#define VIGIL_REPLICATION_NET_GRPC_UNARY_H_

#include <grpcpp/grpcpp.h>
#include <grpcpp/support/async_unary_call.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_loop.h"

namespace vigil::replication {

// The header that carries the session token. The suffix "-bin" makes gRPC allow arbitrary bytes.
inline constexpr char kSessionTokenHeader[] = "vigil-pass-bin";
// A trailer that marks an error as returned by the method. gRPC's own errors use the same codes,
// but leave the outcome of the call unknown.
inline constexpr char kAnsweredTrailer[] = "vigil-answered-bin";
// A trailer that carries the name of an error's Reason, if the error has one.
inline constexpr char kReasonTrailer[] = "vigil-reason-bin";

// A keep-alive is a call of this method, which no node has. It makes TCP
// transmit, so that a dead connection gets a reset or no acknowledgement, and is closed
// (MakeChannel). The peer's error also shows that the connection works. A message on a stream would not do, because HTTP/2's flow control can hold it back.
// gRPC's own pings would not do either, because a node closes a connection that pings every second.
inline constexpr char kKeepAlivePath[] = "/vigil.v1.Admission/KeepAlive";
// A proxy acknowledges packets even if the connection beyond it is dead. So a connection also counts
// as dead if calls get no answer for this long, and no large message explains that.
inline constexpr absl::Duration kSilenceMax = absl::Seconds(3);

grpc::ByteBuffer ToBuffer(const std::string& bytes);
std::string FromBuffer(const grpc::ByteBuffer& buffer);

template <typename Message>
absl::StatusOr<Message> ParseAs(const absl::StatusOr<std::string>& bytes) {
  if (!bytes.ok()) return bytes.status();
  Message message;
  if (message.ParseFromString(*bytes)) return message;
  return absl::InvalidArgumentError("the message is malformed");
}

struct UnaryResult {
  // The reply, or an error as described by DescribeCallFailure (grpc_credentials.h).
  absl::StatusOr<std::string> reply;
  // The peer's original error if the peer rejected the request, and otherwise OK.
  absl::Status refusal = {};
  bool sent = false;       // True if the request may have reached the method.
  bool cancelled = false;  // True if the caller cancelled the call.
};

class UnaryCaller {
 public:
  UnaryCaller(GrpcLoop& loop, const GrpcConnection& connection, MonoTime deadline)
      : loop_(loop), connection_(connection), deadline_(deadline) {}

  const GrpcConnection& connection() const { return connection_; }

  // Calls `done` once, on a thread of the loop, and at the latest a moment after the deadline or
  // Cancel(). REQUIRES: the connection has a channel.
  void Call(const std::string& path, const std::string& request, const std::string& session_token,
            std::function<void(UnaryResult)> done);
  // Cancels the current call and all later calls. Does not block.
  void Cancel();
  bool cancelled() const;
  MonoTime deadline() const { return deadline_; }
  // True if the current call has a distant deadline, its request is small, and its reply has not
  // begun to arrive. Such a call cannot be what delays other calls on its connection.
  bool is_parked() const { return is_parked_; }
  // True if the latest call's failure caused a switch between TLS and plaintext (see
  // GrpcConnection::SwitchKindAfter).
  bool switched_kind() const { return switched_kind_; }

 private:
  void OnEvent();
  UnaryResult TakeResult();

  GrpcLoop& loop_;
  const GrpcConnection& connection_;
  const MonoTime deadline_;
  mutable Mutex mu_;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  // The remaining members describe the latest call.
  std::optional<grpc::ClientContext> context_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<grpc::ClientAsyncResponseReader<grpc::ByteBuffer>> rpc_;
  grpc::ByteBuffer reply_;
  grpc::Status status_;
  bool switched_kind_ = false;
  std::function<void(UnaryResult)> done_;
  std::atomic<bool> is_parked_{false};
  std::atomic<int> events_left_{0};
  GrpcEvent reply_begun_{[this](bool) {
    is_parked_ = false;
    OnEvent();
  }};
  GrpcEvent finished_{[this](bool) { OnEvent(); }};
};

// Attaches a session token to a call (grpc_authentication.h).
void AttachSessionToken(const std::string& session_token, grpc::ClientContext& context);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_UNARY_H_
