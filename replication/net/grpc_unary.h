// UnaryCaller: calls methods with one request and one reply, one call after the
// other, on one connection. All its calls have one deadline, and one Cancel().
//
// Requests and replies are bytes, and a method is its path, such as
// "/vigil.v1.Sentinel/Ask". grpc_service.h has the other end.
//
// Thread-safety: one call at a time; Cancel() from any thread.
// Lifetime: the connection must outlive it. It must live until `done` is called,
// which may destroy both.
#ifndef VIGIL_REPLICATION_NET_GRPC_UNARY_H_
#define VIGIL_REPLICATION_NET_GRPC_UNARY_H_

#include <grpcpp/grpcpp.h>
#include <grpcpp/support/async_unary_call.h>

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

// With the suffix "-bin" gRPC accepts any bytes.
inline constexpr char kPassHeader[] = "vigil-pass-bin";
// Marks the errors of a method. They have the same codes as those of gRPC itself,
// after which the outcome is unknown.
inline constexpr char kAnsweredTrailer[] = "vigil-answered-bin";
// The name of an error's Reason, if it has one.
inline constexpr char kReasonTrailer[] = "vigil-reason-bin";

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
  // An error says which side refused (FailureInWords).
  absl::StatusOr<std::string> reply;
  // The same error in the peer's own words, if the peer has decided it.
  absl::Status refusal = {};
  bool sent = false;       // the method may have got the request
  bool cancelled = false;  // by the caller
};

class UnaryCaller {
 public:
  UnaryCaller(GrpcLoop& loop, const GrpcConnection& connection, MonoTime deadline)
      : loop_(loop), connection_(connection), deadline_(deadline) {}

  const GrpcConnection& connection() const { return connection_; }

  // Calls `done` once, on a thread of the loop, and at the latest a moment after
  // the deadline or Cancel(). REQUIRES: the connection has a channel.
  void Call(const std::string& path, const std::string& request, const std::string& pass,
            std::function<void(UnaryResult)> done);
  // Also cancels all later calls. Does not block.
  void Cancel();
  bool cancelled() const;
  MonoTime deadline() const { return deadline_; }
  // What GrpcConnection::SwitchKindAfter has said of the latest call.
  bool switched_kind() const { return switched_kind_; }

 private:
  UnaryResult TakeResult();

  GrpcLoop& loop_;
  const GrpcConnection& connection_;
  const MonoTime deadline_;
  mutable Mutex mu_;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  // The rest is of the latest call.
  std::optional<grpc::ClientContext> context_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<grpc::ClientAsyncResponseReader<grpc::ByteBuffer>> rpc_;
  grpc::ByteBuffer reply_;
  grpc::Status status_;
  bool switched_kind_ = false;
  std::function<void(UnaryResult)> done_;
  GrpcEvent finished_{[this](bool) { std::exchange(done_, nullptr)(TakeResult()); }};
};

// Sends the pass along with a call (grpc_authentication.h).
void ShowPass(const std::string& pass, grpc::ClientContext& context);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_UNARY_H_
