#include "vigil/internal/forward/grpc_forwarding.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "engine/concurrency/mutex.h"
#include "engine/record/record.h"
#include "proto/forwarding.pb.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_client_stream.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_server_stream.h"
#include "replication/net/grpc_service.h"
#include "vigil/internal/forward/wire.h"

namespace vigil {
namespace {

using Answered = ForwardTransport::Answered;
using replication::Credentials;
using replication::GrpcClientStream;
using replication::GrpcConnection;
using replication::GrpcLoop;
using replication::GrpcServerStream;
using replication::GrpcService;

constexpr char kForwardPath[] = "/vigil.v1.Forwarding/Forward";

// When this many answers of a stream wait to be sent, no further request is
// read from it.
constexpr size_t kAnswersMax = 4 * kSessionSlots;

// A write that has timed out frees its slot, but its request stays on the stream.
// Those to a master that is frozen would pile up without end.
constexpr size_t kUnansweredMax = 16 * kSessionSlots;

// Every port takes messages of this size. Its limit is low, because gRPC holds a stranger's
// message, too, before it can be refused.
constexpr size_t kCommandPartBytes = 1 << 20;

absl::Status Broken(const std::string& why) {
  return absl::UnavailableError(
      absl::StrCat("the connection to the master broke: ", why));
}

// --- The node's end

class ClientStream final
    : private GrpcClientStream<v1::ForwardRequest, v1::ForwardReply>::Handler {
 public:
  // `failure`: why the previous stream to that address ended, if there was one.
  ClientStream(GrpcLoop& loop, GrpcConnection connection, std::string failure)
      : failure_(std::move(failure)),
        stream_(loop, std::move(connection), kForwardPath, *this) {}

  // Returns false if the stream has not begun, or has ended; nothing was sent
  // then. On a broken stream the request gets its error after those that came
  // before it.
  bool Call(v1::ForwardRequest request, Answered& answered,
            size_t unanswered_bytes_max) {
    const size_t bytes = request.ByteSizeLong();
    {
      MutexLock lock(mu_);
      if (ended_ || !stream_.has_begun()) return false;
      request.set_call(++calls_);
      unanswered_.emplace(calls_, Unanswered{std::move(answered), bytes});
      bytes_ += bytes;
      largest_ = std::max(largest_, bytes);
      PutInParts(std::move(request));
    }
    // Not left to OnEnd: gRPC ends no call while a write waits for room in the
    // socket, which in a Unix socket may be for ever.
    while (const Answered oldest = TakeSurplus(unanswered_bytes_max)) {
      Close();
      oldest(Broken("it does not answer"));
    }
    return true;
  }

  void Close() { stream_.Cancel(); }
  // An attempt to connect may take long to fail.
  void CloseIfOutdated() {
    if (!stream_.has_begun() && stream_.connection().IsOutdated()) Close();
  }
  void AwaitEnd() { stream_.AwaitEnd(); }

  bool ended() const {
    MutexLock lock(mu_);
    return ended_;
  }

  // Why Call() returns false.
  std::string failure() const {
    MutexLock lock(mu_);
    return failure_.empty() ? "the connection is being made" : failure_;
  }

 private:
  struct Unanswered {
    Answered answered;
    size_t bytes;
  };

  // Under the lock, so that no other request comes between the parts.
  void PutInParts(v1::ForwardRequest request)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    std::string_view rest = request.command();
    if (rest.size() > kCommandPartBytes) {
      for (; rest.size() > kCommandPartBytes;
           rest.remove_prefix(kCommandPartBytes)) {
        v1::ForwardRequest part;
        part.set_command(std::string(rest.substr(0, kCommandPartBytes)));
        part.set_more(true);
        stream_.writer().Put(std::move(part));
      }
      std::string(rest).swap(*request.mutable_command());
    }
    stream_.writer().Put(std::move(request));
  }

  absl::Status OnMessage(v1::ForwardReply in) override {
    const uint64_t call = in.call();
    absl::StatusOr<ForwardReply> reply = FromProto(std::move(in));
    Answered answered;
    {
      MutexLock lock(mu_);
      answered = Take(call);
    }
    // Another node may have the master's former IP address.
    const bool moved = reply.ok() &&
                       reply->kind == ForwardReply::Kind::kNotMaster &&
                       stream_.connection().IsOutdated();
    if (answered) answered(std::move(reply));
    return moved ? absl::UnavailableError("it has another IP address now")
                 : absl::OkStatus();
  }

  void OnEnd(const absl::Status& why) override {
    {
      MutexLock lock(mu_);
      failure_ = std::string(why.message());
    }
    const absl::Status broken = Broken(std::string(why.message()));
    while (const Answered answered = NextUnanswered()) answered(broken);
  }

  // Empty: there is none, and the stream has ended.
  Answered NextUnanswered() {
    MutexLock lock(mu_);
    if (unanswered_.empty()) {
      ended_ = true;
      return nullptr;
    }
    return Take(unanswered_.begin()->first);
  }

  // The oldest request, if there are too many.
  Answered TakeSurplus(size_t bytes_max) {
    MutexLock lock(mu_);
    if (unanswered_.size() <= kUnansweredMax &&
        bytes_ <= bytes_max + 2 * largest_)
      return nullptr;
    return Take(unanswered_.begin()->first);
  }

  // Empty: it has had its answer.
  Answered Take(uint64_t call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    auto request = unanswered_.extract(call);
    if (request.empty()) return nullptr;
    bytes_ -= request.mapped().bytes;
    return std::move(request.mapped().answered);
  }

  mutable Mutex mu_;
  uint64_t calls_ ABSL_GUARDED_BY(mu_) = 0;
  // In the order of the calls, in which they are answered when the stream
  // breaks.
  std::map<uint64_t, Unanswered> unanswered_ ABSL_GUARDED_BY(mu_);
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;    // of these
  size_t largest_ ABSL_GUARDED_BY(mu_) = 0;  // of any request so far
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  std::string failure_ ABSL_GUARDED_BY(mu_);
  // Last: its handler uses the rest.
  GrpcClientStream<v1::ForwardRequest, v1::ForwardReply> stream_;
};

class GrpcForwardTransport final : public ForwardTransport {
 public:
  GrpcForwardTransport(GrpcLoop& loop, const Credentials& credentials,
                       size_t message_bytes_max, size_t unanswered_bytes_max)
      : loop_(loop),
        credentials_(credentials),
        message_bytes_max_(message_bytes_max),
        unanswered_bytes_max_(unanswered_bytes_max) {}
  ~GrpcForwardTransport() override { Close(); }

  void Call(const std::string& address, const ForwardRequest& request,
            Answered answered) override {
    // Choose the stream before the request is copied, which may take long. If
    // the stream breaks meanwhile, the request must not go to the next one: it
    // would overtake what was lost.
    const auto stream = StreamTo(address);
    if (stream == nullptr)
      return answered(NotSentError("this node is closing"));
    v1::ForwardRequest out;
    ToProto(request, &out);
    if (stream->Call(std::move(out), answered, unanswered_bytes_max_)) return;
    stream->CloseIfOutdated();
    answered(NotSentError(stream->failure()));
  }

  void KeepOnly(const std::string& address) override {
    MutexLock lock(mu_);
    for (auto& [to, stream] : streams_) {
      if (to != address) stream->Close();
    }
  }

  void Close() override {
    std::map<std::string, std::shared_ptr<ClientStream>> streams;
    {
      MutexLock lock(mu_);
      closed_ = true;
      streams.swap(streams_);
    }
    for (const auto& [to, stream] : streams) stream->Close();
    // Not left to the destructors: a callback may hold its own stream, in Call().
    for (const auto& [to, stream] : streams) stream->AwaitEnd();
  }

 private:
  std::shared_ptr<ClientStream> StreamTo(const std::string& address) {
    MutexLock lock(mu_);
    if (closed_) return nullptr;
    std::shared_ptr<ClientStream>& stream = streams_[address];
    if (stream == nullptr || stream->ended()) {
      stream = std::make_shared<ClientStream>(
          loop_,
          GrpcConnection(loop_.resolver(), address, credentials_.now(),
                         message_bytes_max_, {}),
          stream == nullptr ? "" : stream->failure());
    }
    return stream;
  }

  GrpcLoop& loop_;
  const Credentials& credentials_;
  const size_t message_bytes_max_;
  const size_t unanswered_bytes_max_;
  Mutex mu_;
  std::map<std::string, std::shared_ptr<ClientStream>> streams_
      ABSL_GUARDED_BY(mu_);
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

// --- The master's end

class ServerStream final
    : public GrpcServerStream<v1::ForwardRequest, v1::ForwardReply> {
 public:
  ServerStream(const GrpcService::Method& method, ForwardHandler& handler,
               replication::Authenticator& authenticator)
      : GrpcServerStream(method, kAnswersMax),
        handler_(handler),
        authenticator_(authenticator) {}

 private:
  absl::Status OnCall(grpc::ServerContext& context) override {
    const absl::Status status =
        authenticator_.Authenticate(context, replication::Access::kWrite);
    if (!absl::IsPermissionDenied(status)) return status;
    // Each write gets the refusal: a stream that ends would leave it in doubt.
    denied_ = status;
    return absl::OkStatus();
  }

  absl::Status OnMessage(v1::ForwardRequest in) override {
    if (in.more() || !parts_.empty()) {
      if (parts_.size() > engine::kRecordBytesMax)
        return absl::InvalidArgumentError("a write that is too large");
      if (denied_.ok()) parts_.append(in.command());
      if (in.more()) return absl::OkStatus();
      in.set_command(std::exchange(parts_, {}));
    }
    const uint64_t call = in.call();
    const absl::StatusOr<ForwardRequest> request =
        denied_.ok() ? FromProto(std::move(in)) : denied_;
    if (request.ok()) {
      handler_.Serve(
          *request,
          [self = std::static_pointer_cast<ServerStream>(shared_from_this()),
           call](const ForwardReply& reply) { self->Answer(call, reply); });
    } else {
      Answer(call, {.kind = ForwardReply::Kind::kRefused,
                    .status = request.status()});
    }
    return absl::OkStatus();
  }

  void Answer(uint64_t call, const ForwardReply& reply) {
    v1::ForwardReply out;
    ToProto(reply, &out);
    out.set_call(call);
    writer().Put(std::move(out));
  }

  ForwardHandler& handler_;
  replication::Authenticator& authenticator_;
  std::string parts_;    // of a command, so far
  absl::Status denied_;  // not OK: the peer is a read-only client
};

}  // namespace

std::unique_ptr<ForwardTransport> MakeGrpcForwardTransport(
    GrpcLoop& loop, const Credentials& credentials, size_t message_bytes_max,
    size_t unanswered_bytes_max) {
  return std::make_unique<GrpcForwardTransport>(
      loop, credentials, message_bytes_max, unanswered_bytes_max);
}

std::unique_ptr<GrpcService> MakeForwardService(
    ForwardHandler& handler, replication::Authenticator& authenticator) {
  auto service = std::make_unique<GrpcService>();
  service->AddStream(kForwardPath, [&](const GrpcService::Method& method) {
    std::make_shared<ServerStream>(method, handler, authenticator)->Await();
  });
  return service;
}

}  // namespace vigil
