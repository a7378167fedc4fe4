#include "vigil/internal/forward/grpc_forwarding.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "proto/forwarding.pb.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_client_stream.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_server_stream.h"
#include "replication/net/grpc_service.h"
#include "replication/net/grpc_unary.h"
#include "vigil/internal/forward/answer_coding.h"
#include "vigil/internal/forward/connection_attempts.h"
#include "vigil/internal/forward/silence_detector.h"
#include "vigil/internal/forward/wire.h"

namespace vigil {
namespace {

using Listener = ForwardTransport::Listener;
using replication::Credentials;
using replication::GrpcClientStream;
using replication::GrpcConnection;
using replication::GrpcLoop;
using replication::GrpcServerStream;
using replication::GrpcService;

constexpr char kForwardPath[] = "/vigil.v1.Forwarding/Forward";

// When this many answers of a stream wait to be sent, no further request is read from it.
constexpr size_t kAnswersMax = 4 * kSessionSlots;

// A larger command is split into parts of this size, which every node accepts. A node's message
// limit is low, because gRPC buffers even the message of an unauthenticated client before the node
// can refuse it. On a slow link, each part is also a sign of life (silence_detector.h).
constexpr size_t kCommandPartBytes = 256 << 10;

// A larger outcome is sent in a message of its own. With outcomes of this size, the replies for all
// slots make a message of 16 MiB.
constexpr size_t kSharedOutcomeBytesMax = 64 << 10;

absl::Status Broken(const std::string& why) {
  return absl::UnavailableError(absl::StrCat("the connection to the master broke: ", why));
}

uint64_t BytesOf(const v1::ForwardRequest& request) {
  return request.command().size() + request.rest().size();
}

// --- The node's end

// Sends keep-alives (grpc_unary.h) on the connection of a stream.
class KeepAlives {
 public:
  // `on_result` is called on a thread of the loop, before idle() becomes true.
  KeepAlives(GrpcLoop& loop, std::function<void(bool timed_out)> on_result)
      : loop_(loop), on_result_(std::move(on_result)) {}

  // Does nothing after Stop(), or while the previous keep-alive is in flight.
  // REQUIRES: one call at a time. `connection` has a channel, and lives until idle() is true.
  void Send(const GrpcConnection& connection) {
    replication::UnaryCaller* caller = nullptr;
    {
      MutexLock lock(mu_);
      if (stopped_ || in_flight_) return;
      caller = &caller_.emplace(loop_, connection, SystemClock().Mono() + replication::kSilenceMax);
      in_flight_ = true;
    }
    absl::Cleanup if_out_of_memory = [this] { OnEnd(); };
    caller->Call(replication::kKeepAlivePath, /*request=*/{}, /*session_token=*/{},
                 [this](const replication::UnaryResult& result) {
                   on_result_(absl::IsDeadlineExceeded(result.reply.status()));
                   OnEnd();
                 });
    std::move(if_out_of_memory).Cancel();
  }

  void Stop() {
    MutexLock lock(mu_);
    stopped_ = true;
    if (in_flight_) caller_->Cancel();
  }
  bool idle() const {
    MutexLock lock(mu_);
    return !in_flight_;
  }
  void AwaitIdle() {
    MutexLock lock(mu_);
    while (in_flight_) changed_.Wait(mu_);
  }

 private:
  void OnEnd() {
    MutexLock lock(mu_);
    in_flight_ = false;
    changed_.NotifyAll();
  }

  GrpcLoop& loop_;
  const std::function<void(bool)> on_result_;
  mutable Mutex mu_;
  CondVar changed_;
  std::optional<replication::UnaryCaller> caller_ ABSL_GUARDED_BY(mu_);
  bool in_flight_ ABSL_GUARDED_BY(mu_) = false;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

class ClientStream final : private GrpcClientStream<v1::ForwardRequest, v1::ForwardReply>::Handler {
 public:
  // `previous` is the last stream to the same address, or null.
  ClientStream(GrpcLoop& loop, GrpcConnection connection, Listener& listener,
               const ClientStream* previous)
      : listener_(listener),
        failure_(previous ? previous->failure() : ""),
        silence_(previous ? previous->silence().Next() : SilenceDetector()),
        keep_alives_(loop, [this](bool timed_out) { OnKeepAlive(timed_out); }),
        stream_(loop, std::move(connection), kForwardPath, *this) {}

  // Returns false if nothing was sent: the stream has not begun, or is ending. The queue stays
  // short, because the sender bounds its unanswered batches and their bytes (batch_window.h).
  bool Send(const ForwardBatch& batch) {
    if (!stream_.has_begun()) return false;
    {
      MutexLock lock(mu_);
      if (ending_) return false;
      last_batch_ = std::max(last_batch_, batch.number);
    }
    Put(batch);
    return true;
  }

  void KeepAlive() {
    if (!stream_.has_begun() || !keep_alives_.idle()) return;
    {
      MutexLock lock(mu_);
      silence_.OnKeepAliveSent(SystemClock().Mono());
    }
    keep_alives_.Send(stream_.connection());
  }

  void Close() { stream_.Cancel(); }
  // Gives up connecting if the master's IP address has changed. The attempt could take long to fail.
  void CloseIfHopeless() {
    if (!has_begun() && stream_.connection().IsOutdated()) Close();
  }
  bool has_begun() const { return stream_.has_begun(); }
  void AwaitEnd() {
    stream_.AwaitEnd();
    keep_alives_.AwaitIdle();
  }

  // Returns true if the stream may be destroyed. Otherwise call AwaitEnd() first.
  bool ended() const {
    MutexLock lock(mu_);
    return ended_ && keep_alives_.idle();
  }

  // Returns the reason why Send() returns false.
  std::string failure() const {
    MutexLock lock(mu_);
    return failure_.empty() ? "the connection is being made" : failure_;
  }

 private:
  SilenceDetector silence() const {
    MutexLock lock(mu_);
    return silence_;
  }

  void OnKeepAlive(bool timed_out) {
    {
      MutexLock lock(mu_);
      if (!timed_out) return silence_.OnKeepAliveAnswered();
      if (!silence_.GivesUp(SystemClock().Mono())) return;
    }
    Close();
  }

  // Queues `batch`, and splits a large command into parts. Only one thread sends at a time, so no
  // other message can come between the parts.
  void Put(const ForwardBatch& batch) {
    v1::ForwardRequest out;
    ToProto(batch, &out);
    {
      MutexLock lock(mu_);
      silence_.OnSent(BytesOf(out));
    }
    std::string_view rest = out.command();
    if (rest.size() > kCommandPartBytes) {
      for (; rest.size() > kCommandPartBytes; rest.remove_prefix(kCommandPartBytes)) {
        v1::ForwardRequest part;
        part.set_command(std::string(rest.substr(0, kCommandPartBytes)));
        part.set_more(true);
        stream_.writer().Put(std::move(part));
      }
      std::string(rest).swap(*out.mutable_command());
    }
    stream_.writer().Put(std::move(out));
  }

  absl::Status OnMessage(v1::ForwardReply in) override {
    {
      MutexLock lock(mu_);
      if (in.received_bytes() != 0 || in.announced_bytes() != 0) {
        silence_.OnReport(in.received_bytes(), in.announced_bytes());
        return absl::OkStatus();
      }
      silence_.OnReply(in.answer().size());
    }
    std::optional<ForwardAnswer> answer = DecodeAnswer(in.answer());
    if (!answer) return absl::InvalidArgumentError("it sent something that is no answer");
    // End the stream if the peer is not the master and the master's host name now resolves to
    // another IP address. Another node may have taken over the former address.
    const bool moved = !answer->replies.empty() &&
                       answer->replies.front().kind == ForwardReply::Kind::kNotMaster &&
                       stream_.connection().IsOutdated();
    listener_.OnAnswer(*std::move(answer));
    return moved ? absl::UnavailableError("it has another IP address now") : absl::OkStatus();
  }

  void OnEnd(const absl::Status& why) override {
    keep_alives_.Stop();
    const std::string text(silence().has_given_up() ? "it does not answer" : why.message());
    uint64_t last_batch = 0;
    {
      MutexLock lock(mu_);
      ending_ = true;
      failure_ = text;
      last_batch = last_batch_;
    }
    if (last_batch != 0) listener_.OnBroken(last_batch, Broken(text));
    MutexLock lock(mu_);
    ended_ = true;
  }

  Listener& listener_;
  mutable Mutex mu_;
  uint64_t last_batch_ ABSL_GUARDED_BY(mu_) = 0;  // The highest batch number that was sent.
  bool ending_ ABSL_GUARDED_BY(mu_) = false;
  // True once the stream has ended and the listener has been notified.
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  std::string failure_ ABSL_GUARDED_BY(mu_);
  SilenceDetector silence_ ABSL_GUARDED_BY(mu_);
  KeepAlives keep_alives_;
  // Declared last, because its callbacks use the other members.
  GrpcClientStream<v1::ForwardRequest, v1::ForwardReply> stream_;
};

class GrpcForwardTransport final : public ForwardTransport {
 public:
  GrpcForwardTransport(GrpcLoop& loop, const Credentials& credentials, size_t message_bytes_max)
      : loop_(loop), credentials_(credentials), message_bytes_max_(message_bytes_max) {}
  ~GrpcForwardTransport() override { Close(); }

  void Send(const std::string& address, const ForwardBatch& batch, Listener& listener) override {
    const auto [stream, is_new] = StreamTo(address, listener);
    if (stream == nullptr)
      return listener.OnBroken(batch.number, NotSentError(batch, "this node is closing"));
    // If the stream was only just created, fail the batch instead of sending it, even if the stream
    // is ready. The batch may have been built before the previous stream broke. It would then
    // overtake the writes that were lost with that stream.
    if (!is_new && stream->Send(batch)) return;
    stream->CloseIfHopeless();
    listener.OnBroken(batch.number, NotSentError(batch, stream->failure()));
  }

  void KeepAlive(const std::string& address) override {
    std::shared_ptr<ClientStream> stream;
    {
      MutexLock lock(mu_);
      if (const auto it = streams_.find(address); it != streams_.end())
        stream = it->second.current();
    }
    if (stream != nullptr) stream->KeepAlive();
  }

  void KeepOnly(const std::string& address) override {
    MutexLock lock(mu_);
    for (const auto& [to, attempts] : streams_) {
      if (to != address) attempts.ForEach(&ClientStream::Close);
    }
  }

  void Close() override {
    std::map<std::string, ConnectionAttempts<ClientStream>> streams;
    {
      MutexLock lock(mu_);
      closed_ = true;
      streams.swap(streams_);
    }
    for (const auto& [to, attempts] : streams) attempts.ForEach(&ClientStream::Close);
    // Wait here and not in the streams' destructors. A callback that is inside Send() may hold the
    // last reference to its own stream.
    for (const auto& [to, attempts] : streams) attempts.ForEach(&ClientStream::AwaitEnd);
  }

 private:
  // Returns the stream to `address`, and whether this call created it. The stream is null after
  // Close().
  std::pair<std::shared_ptr<ClientStream>, bool> StreamTo(const std::string& address,
                                                          Listener& listener) {
    MutexLock lock(mu_);
    if (closed_) return {};
    ConnectionAttempts<ClientStream>& attempts = streams_[address];
    const MonoTime now = SystemClock().Mono();
    if (!attempts.Advance(now)) return {attempts.current(), false};
    const auto stream = std::make_shared<ClientStream>(
        loop_,
        GrpcConnection(loop_.resolver(), address, credentials_.now(), message_bytes_max_, {}),
        listener, attempts.current().get());
    attempts.Add(stream, now);
    return {stream, true};
  }

  GrpcLoop& loop_;
  const Credentials& credentials_;
  const size_t message_bytes_max_;

  Mutex mu_;
  std::map<std::string, ConnectionAttempts<ClientStream>> streams_ ABSL_GUARDED_BY(mu_);
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

// --- The master's end

class ServerStream final : public GrpcServerStream<v1::ForwardRequest, v1::ForwardReply> {
 public:
  ServerStream(const GrpcService::Method& method, ForwardHandler& handler,
               replication::Authenticator& authenticator, std::function<size_t()> command_bytes_max)
      : GrpcServerStream(method, kAnswersMax),
        handler_(handler),
        authenticator_(authenticator),
        command_bytes_max_(std::move(command_bytes_max)) {}

 private:
  absl::Status OnCall(grpc::ServerContext& context) override {
    const absl::Status status = Authorize(authenticator_, context, replication::Access::kWrite);
    if (!absl::IsPermissionDenied(status)) return status;
    // The peer is authenticated but may not write. Keep the stream open and refuse each write. If
    // the stream ended, the sender could not tell whether its writes were applied.
    denied_ = status;
    return absl::OkStatus();
  }

  absl::Status OnMessage(v1::ForwardRequest in) override {
    received_bytes_ += BytesOf(in);
    if (received_bytes_ - reported_bytes_ >= SilenceDetector::kReportBytes)
      PutReport(reported_bytes_ = received_bytes_, /*announced_bytes=*/0);
    absl::Status refusal = denied_;
    if (in.more() || part_bytes_ != 0) {
      AddPart(in.command());
      if (in.more()) return absl::OkStatus();
      // This is the last part of a split command. If the command is too large, refuse the whole
      // batch, which contains no other command.
      if (const size_t bytes = std::exchange(part_bytes_, 0);
          bytes != parts_.size()) {  // The sizes differ if AddPart() has discarded the parts.
        refusal.Update(engine::TooLargeError(absl::StrCat(
            "the write has ", bytes, " bytes; allowed by the master: ", command_bytes_max_())));
      }
      in.set_command(std::exchange(parts_, {}));
    }
    auto received = BatchFromProto(std::move(in), refusal);
    if (!received.ok()) return received.status();
    auto& [batch, refused] = *received;
    if (!is_member()) {
      batch.replica = 0;
      batch.completes_quorum = false;
    }
    batch.from_client = batch.replica == 0;
    batch.connection = this;
    if (!refused.replies.empty()) PutAnswer(std::move(refused));
    handler_.Serve(batch, [self = std::static_pointer_cast<ServerStream>(shared_from_this())](
                              ForwardAnswer answer) { self->PutAnswer(std::move(answer)); });
    return absl::OkStatus();
  }

  void AddPart(const std::string& part) {
    part_bytes_ += part.size();
    if (denied_.ok() && part_bytes_ <= command_bytes_max_()) {
      parts_.append(part);
    } else {
      std::string().swap(parts_);
    }
  }

  void PutReport(uint64_t received_bytes, uint64_t announced_bytes) {
    v1::ForwardReply out;
    out.set_received_bytes(received_bytes);
    out.set_announced_bytes(announced_bytes);
    writer().Put(std::move(out));
  }

  // Sends `answer`. Each large outcome gets its own message, because together the outcomes could
  // exceed the peer's message limit.
  void PutAnswer(ForwardAnswer answer) {
    const auto put = [this](const ForwardAnswer& part) {
      v1::ForwardReply out;
      out.set_answer(EncodeAnswer(part));
      if (out.answer().size() >= SilenceDetector::kReportBytes)
        PutReport(/*received_bytes=*/0, out.answer().size());
      writer().Put(std::move(out));
    };
    ForwardAnswer small{.batch = answer.batch};
    for (ForwardReply& reply : answer.replies) {
      const bool is_large = reply.outcome.size() > kSharedOutcomeBytesMax;
      ForwardAnswer alone;
      (is_large ? alone : small).replies.push_back(std::move(reply));
      if (is_large) put(alone);
    }
    put(small);
  }

  ForwardHandler& handler_;
  replication::Authenticator& authenticator_;
  const std::function<size_t()> command_bytes_max_;
  std::string parts_;      // The parts of a command received so far. Empty if it will be refused.
  size_t part_bytes_ = 0;  // The total size of the received parts, including discarded parts.
  uint64_t received_bytes_ = 0;  // The size of all requests so far.
  uint64_t reported_bytes_ = 0;
  // If not OK, the peer is a read-only client and each write gets this error.
  absl::Status denied_;
};

}  // namespace

std::unique_ptr<ForwardTransport> MakeGrpcForwardTransport(GrpcLoop& loop,
                                                           const Credentials& credentials,
                                                           size_t message_bytes_max) {
  return std::make_unique<GrpcForwardTransport>(loop, credentials, message_bytes_max);
}

std::unique_ptr<GrpcService> MakeForwardService(ForwardHandler& handler,
                                                replication::Authenticator& authenticator,
                                                std::function<size_t()> command_bytes_max) {
  auto service = std::make_unique<GrpcService>();
  service->AddStream(kForwardPath, [&, command_bytes_max](const GrpcService::Method& method) {
    std::make_shared<ServerStream>(method, handler, authenticator, command_bytes_max)->Await();
  });
  return service;
}

}  // namespace vigil
