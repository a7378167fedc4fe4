#include "sentinel/rpc/grpc_sentinel.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "proto/sentinel.pb.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_channel.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_service.h"
#include "replication/net/grpc_unary.h"
#include "sentinel/rpc/wire.h"

namespace vigil::sentinel {
namespace {

using replication::Authenticator;
using replication::Credentials;
using replication::GrpcConnection;
using replication::GrpcLoop;
using replication::ParseAs;
using replication::UnaryMethod;

constexpr char kAskPath[] = "/vigil.v1.Sentinel/Ask";
constexpr char kNoListener[] = "Connection refused";

// A generous limit: a typical question or answer takes a few hundred bytes.
constexpr size_t kMessageBytesMax = 64 << 10;

// Classifies the error of a call. gRPC has one code for "the process is gone" and "the host is
// unreachable", so a dead process is recognised by phrases in the error's text. A missing phrase
// only delays the detection until down_after, but a wrong one could take a network fault for a dead
// process. The phrases are English in every locale (DescribeCallFailure). The last two come from a
// server that is shutting down.
Failure FailureOf(const absl::Status& why) {
  if (absl::IsDeadlineExceeded(why)) return Failure::kTimeout;
  if (absl::IsUnauthenticated(why) || absl::IsPermissionDenied(why)) return Failure::kRejected;
  if (!absl::IsUnavailable(why)) return Failure::kOther;
  for (const char* words : {kNoListener, "Socket closed", "Connection reset", "Broken pipe",
                            "is closing", "Cancelling all calls"}) {
    if (why.message().find(words) != absl::string_view::npos) return Failure::kRefused;
  }
  return Failure::kOther;
}

grpc::ChannelArguments ArgumentsForPings(absl::Duration timeout) {
  grpc::ChannelArguments arguments;
  // Retry a refused connection at nearly every ping. By default gRPC waits a second or more.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 20);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 100);
  // Despite its name, this argument sets how long one attempt to connect may take. A patient
  // question gives a busy peer more time for the handshake. But the attempt must fail before the
  // question does, or the resolver would never learn to try the name's next endpoint.
  const absl::Duration attempt =
      std::clamp(timeout - absl::Seconds(1), absl::Seconds(1), absl::Seconds(4));
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                   static_cast<int>(absl::ToInt64Milliseconds(attempt)));
  // Questions are too small to need a larger flow-control window, and gRPC's bandwidth probes would
  // outnumber the pings.
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  return arguments;
}

class GrpcTransport final : public Transport {
 public:
  GrpcTransport(GrpcLoop& loop, const Credentials& credentials)
      : loop_(loop), channel_(loop, credentials, kMessageBytesMax, ArgumentsForPings) {}
  ~GrpcTransport() override { channel_.Close(); }

  void Ask(const std::string& address, const Question& question, absl::Duration timeout,
           std::function<void(AskResult)> done) override {
    v1::Question out;
    ToProto(question, &out);
    channel_.Call(address, kAskPath, out.SerializeAsString(), timeout,
                  [this, done = std::move(done)](const GrpcConnection& used,
                                                 const replication::UnaryResult& result) {
                    done(Conclude(used, ParseAs<v1::Answer>(result.reply)));
                  });
  }

  std::vector<std::string> List(const std::string& address) override {
    return loop_.resolver().List(address, SystemClock().Mono());
  }

 private:
  AskResult Conclude(const GrpcConnection& connection, const absl::StatusOr<v1::Answer>& in) {
    if (in.ok()) {
      connection.Reached();
      return {.answer = FromProto(*in)};
    }
    const Failure failure = FailureOf(in.status());
    if (failure != Failure::kRejected && connection.IsIn(GRPC_CHANNEL_TRANSIENT_FAILURE))
      connection.Failed();
    // After any error, have the address resolved again, because the member may have moved. Even a
    // refusal may come from another node that now has the member's IP address.
    channel_.MarkSuspect(connection.address());
    const bool no_listener = absl::StrContains(in.status().message(), kNoListener);
    // gRPC repeats its last error until it has connected again. One reset before a network fault
    // would count as many refusals, so have the next question dial anew.
    if (failure == Failure::kRefused && !no_listener)
      channel_.Disconnect(connection.address(), &connection);
    return {
        .answer = connection.Explain(in.status()), .failure = failure, .no_listener = no_listener};
  }

  GrpcLoop& loop_;
  replication::UnaryChannel channel_;
};

// True for a witness's ping that uses no field reserved for members. It needs only a witness's
// credentials.
bool IsOfAWitness(const Question& question) {
  const Ping* const ping = std::get_if<Ping>(&question.body);
  return ping != nullptr && question.from.starts_with(kWitnessPrefix) && !ping->introduction &&
         !ping->handover && ping->awaited == Epoch{} && ping->founders.empty() &&
         ping->address.empty();
}

absl::StatusOr<Question> AdmitQuestion(Authenticator& authenticator,
                                       const grpc::ServerContext& context,
                                       const std::string& request) {
  const absl::StatusOr<v1::Question> in = ParseAs<v1::Question>(request);
  if (!in.ok()) return in.status();
  absl::StatusOr<Question> question = FromProto(*in);
  if (question.ok() && !IsOfAWitness(*question)) {
    if (absl::Status s = authenticator.Authenticate(context); !s.ok()) return s;
  }
  return question;
}

absl::StatusOr<std::string> EncodeAnswer(const absl::StatusOr<Answer>& answer) {
  if (!answer.ok()) return answer.status();
  v1::Answer out;
  ToProto(*answer, &out);
  return out.SerializeAsString();
}

}  // namespace

std::unique_ptr<Transport> MakeGrpcTransport(GrpcLoop& loop, const Credentials& credentials) {
  return std::make_unique<GrpcTransport>(loop, credentials);
}

std::unique_ptr<replication::GrpcService> MakeSentinelService(Answerer& answerer,
                                                              Authenticator& authenticator) {
  UnaryMethod ask;
  ask.admit = [&](const grpc::ServerContext& context) {
    return authenticator.Authenticate(context, replication::Access::kWitness);
  };
  ask.request_bytes_max = kMessageBytesMax;
  ask.answer = [&](const grpc::ServerContext& context, const std::string& request,
                   UnaryMethod::Respond respond) {
    auto question = AdmitQuestion(authenticator, context, request);
    if (!question.ok()) return respond({question.status()});
    answerer.Answer(*std::move(question),
                    [respond](const auto& answer) { respond({EncodeAnswer(answer)}); });
  };
  auto service = std::make_unique<replication::GrpcService>();
  service->AddUnary(kAskPath, std::move(ask));
  return service;
}

}  // namespace vigil::sentinel
