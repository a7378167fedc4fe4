#include "sentinel/rpc/grpc_sentinel.h"

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "proto/sentinel.grpc.pb.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_unary.h"
#include "sentinel/rpc/wire.h"

namespace vigil::sentinel {
namespace {

// A question or an answer takes a few hundred bytes.
constexpr size_t kMessageBytesMax = 64 << 10;

// Nodes move and leave, and gRPC would go on dialling their addresses.
constexpr absl::Duration kUnusedPeerKept = absl::Seconds(30);

// gRPC has one code for "the process is gone" and "the host is unreachable";
// only the text of the error tells them apart. A phrase missing here costs time
// (down_after instead of two refusals). A phrase too many could take a network
// fault for a dead process. The last two phrases come from a server that shuts
// down: from ours if it still gets to answer, else from gRPC's.
Failure FailureOf(const absl::Status& why) {
  if (absl::IsDeadlineExceeded(why)) return Failure::kTimeout;
  if (absl::IsUnauthenticated(why) || absl::IsPermissionDenied(why))
    return Failure::kUnwelcome;
  if (!absl::IsUnavailable(why)) return Failure::kOther;
  for (const char* words :
       {"Connection refused", "Socket closed", "Connection reset",
        "Broken pipe", "is closing", "Cancelling all calls"}) {
    if (why.message().find(words) != absl::string_view::npos)
      return Failure::kRefused;
  }
  return Failure::kOther;
}

using replication::AuthenticationCall;
using replication::Credentials;
using replication::GrpcConnection;
using replication::GrpcLoop;
using replication::ToGrpc;

// The connection to one member, made with one version of the credentials.
struct Peer {
  explicit Peer(GrpcConnection made)
      : connection(std::move(made)),
        stub(connection.channel() == nullptr
                 ? nullptr
                 : v1::Sentinel::NewStub(connection.channel())) {}

  const replication::Security& security() const {
    return connection.credentials()->security;
  }

  const GrpcConnection connection;
  const std::unique_ptr<v1::Sentinel::Stub> stub;
  // The last question got no answer. Whatever the reason, the member may have
  // moved: who refuses it may be another node that has its IP address now.
  std::atomic<bool> failing{false};
  MonoTime asked_at;  // under the transport's lock
  Mutex mu;
  // Empty: not authenticated yet. It also says that the peer has proved itself,
  // so it must not outlive the connection: a stranger may answer the next one.
  std::string pass ABSL_GUARDED_BY(mu);

  void SetPass(std::string to) {
    MutexLock lock(mu);
    pass = std::move(to);
  }
};

std::shared_ptr<Peer> Dial(
    replication::Resolver& resolver, const std::string& address,
    std::shared_ptr<const Credentials::Version> credentials) {
  grpc::ChannelArguments arguments;
  // Retry a refused connection at nearly every ping. By default gRPC waits a
  // second or more.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 20);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 100);
  // Despite its name: how long one attempt to connect may take.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 1000);
  // Questions are too small to need a larger window, and gRPC's probes for one
  // would be more messages than the pings.
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  return std::make_shared<Peer>(GrpcConnection(
      resolver, address, std::move(credentials), kMessageBytesMax, arguments));
}

// One question in flight. If the peer demands a pass and there is none, the
// call first authenticates. If the peer does not know the pass (since
// then it has restarted, or the credentials or the connection have changed),
// the call authenticates again, and repeats the question.
//
//   Begin ──▶ Authenticate ──▶ Send ──▶ done
//      └── has a pass ──────────▲ │
//               Authenticate ◀────┘ the pass is void
//
// Thread-safety: its steps run one after the other; Cancel() may be called from
// any thread.
class Call : public std::enable_shared_from_this<Call> {
 public:
  Call(GrpcLoop& loop, std::shared_ptr<Peer> peer, const Question& question,
       absl::Duration timeout, std::function<void(AskResult)> done)
      : loop_(loop),
        peer_(std::move(peer)),
        deadline_(absl::Now() + timeout),
        done_(std::move(done)) {
    ToProto(question, &question_);
  }

  void Begin() {
    if (peer_->stub == nullptr) {
      return loop_.Post([self = shared_from_this()] {
        self->Fail(self->peer_->connection.Unresolved());
      });
    }
    if (!peer_->security().requires_authentication()) return Send({});
    if (!IsIn(GRPC_CHANNEL_READY)) peer_->SetPass({});
    std::string pass;
    {
      MutexLock lock(peer_->mu);
      pass = peer_->pass;
    }
    if (pass.empty()) return Authenticate();
    Send(pass);
  }

  void Cancel() {
    MutexLock lock(mu_);
    cancelled_ = true;
    if (authentication_ != nullptr) authentication_->Cancel();
    if (context_ != nullptr) context_->TryCancel();
  }

 private:
  bool IsIn(grpc_connectivity_state state) const {
    const auto& channel = peer_->connection.channel();
    return channel != nullptr &&
           channel->GetState(/*try_to_connect=*/false) == state;
  }

  void Authenticate() {
    --attempts_left_;
    auto call = AuthenticationCall::Start(
        loop_, peer_->connection, deadline_,
        [self = shared_from_this()](absl::StatusOr<std::string> pass) {
          if (!pass.ok()) return self->Fail(pass.status());
          self->peer_->SetPass(*pass);
          self->Send(*pass);
        });
    MutexLock lock(mu_);
    authentication_ = std::move(call);
    if (cancelled_) authentication_->Cancel();
  }

  void Send(const std::string& pass) {
    grpc::ClientContext* context = nullptr;
    {
      MutexLock lock(mu_);
      context_ = std::make_unique<grpc::ClientContext>();
      context = context_.get();
      if (cancelled_) context->TryCancel();
    }
    context->set_deadline(absl::ToChronoTime(deadline_));
    replication::ShowPass(pass, *context);
    replication::CallUnary<v1::Answer>(
        peer_->stub->PrepareAsyncAsk(context, question_, loop_.queue()),
        answer_, [self = shared_from_this()](const grpc::Status& status) {
          self->OnStatus(status);
        });
  }

  void OnStatus(const grpc::Status& status) {
    if (status.ok()) {
      peer_->failing = false;
      peer_->connection.Reached();
      return done_({.answer = FromProto(answer_)});
    }
    // Authenticate again. If the peer rejects this node for good, it says
    // so then.
    if (status.error_code() == grpc::StatusCode::UNAUTHENTICATED &&
        peer_->security().requires_authentication() && attempts_left_ > 0) {
      return Authenticate();
    }
    Fail(replication::FailureInWords(status, peer_->connection.address(),
                                     peer_->security().tls));
  }

  void Fail(const absl::Status& why) {
    // Not after a time-out: on a slow network only one call may fit into it.
    if (!absl::IsDeadlineExceeded(why)) peer_->SetPass({});
    const Failure failure = FailureOf(why);
    if (failure != Failure::kUnwelcome && IsIn(GRPC_CHANNEL_TRANSIENT_FAILURE))
      peer_->connection.Failed();
    peer_->failing = true;
    done_({.answer = peer_->connection.Explain(why), .failure = failure});
  }

  GrpcLoop& loop_;
  const std::shared_ptr<Peer> peer_;
  const absl::Time deadline_;
  const std::function<void(AskResult)> done_;
  v1::Question question_;
  v1::Answer answer_;
  int attempts_left_ = 2;
  Mutex mu_;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  std::shared_ptr<AuthenticationCall> authentication_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<grpc::ClientContext> context_ ABSL_GUARDED_BY(mu_);
};

class GrpcTransport final : public Transport {
 public:
  GrpcTransport(GrpcLoop& loop, const Credentials& credentials)
      : loop_(loop), credentials_(credentials) {}

  ~GrpcTransport() override {
    std::vector<std::shared_ptr<Call>> under_way;
    {
      MutexLock lock(mu_);
      for (const auto& [id, call] : calls_) under_way.push_back(call);
    }
    for (const auto& call : under_way) call->Cancel();
    MutexLock lock(mu_);
    while (!calls_.empty()) ended_.Wait(mu_);
  }

  void Ask(const std::string& address, const Question& question,
           absl::Duration timeout,
           std::function<void(AskResult)> done) override {
    std::shared_ptr<Call> call;
    {
      MutexLock lock(mu_);
      const uint64_t id = ++asked_;
      call = std::make_shared<Call>(
          loop_, PeerAt(address), question, timeout,
          [this, id, done = std::move(done)](AskResult result) {
            done(std::move(result));
            End(id);
          });
      calls_.emplace(id, call);
    }
    call->Begin();
  }

  std::vector<std::string> List(const std::string& address) override {
    return loop_.resolver().List(address, SystemClock().Mono());
  }

 private:
  std::shared_ptr<Peer> PeerAt(const std::string& address)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const MonoTime now = SystemClock().Mono();
    std::erase_if(peers_, [now](const auto& each) {
      return now - each.second->asked_at > kUnusedPeerKept;
    });
    auto credentials = credentials_.now();
    std::shared_ptr<Peer>& peer = peers_[address];
    if (peer == nullptr ||
        peer->connection.credentials()->number != credentials->number ||
        (peer->failing && peer->connection.IsOutdated())) {
      peer = Dial(loop_.resolver(), address, std::move(credentials));
    }
    peer->asked_at = now;
    return peer;
  }

  void End(uint64_t id) {
    std::shared_ptr<Call> call;  // released after the lock
    // Hold the lock to the end: the destructor may go on as soon as it is free.
    MutexLock lock(mu_);
    const auto it = calls_.find(id);
    call = std::move(it->second);
    calls_.erase(it);
    ended_.NotifyAll();
  }

  GrpcLoop& loop_;
  const Credentials& credentials_;
  Mutex mu_;
  CondVar ended_;
  uint64_t asked_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<std::string, std::shared_ptr<Peer>> peers_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, std::shared_ptr<Call>> calls_ ABSL_GUARDED_BY(mu_);
};

// A ping that says nothing in a member's name.
bool IsOfAWitness(const Question& question) {
  const Ping* const ping = std::get_if<Ping>(&question.body);
  return ping != nullptr && question.from.starts_with("witness-") &&
         !ping->introduction && !ping->handover && ping->awaited == Epoch{} &&
         ping->founders.empty() && ping->address.empty();
}

class GrpcSentinelService final : public replication::GrpcService {
 public:
  GrpcSentinelService(Answerer& answerer,
                      replication::Authenticator& authenticator)
      : answerer_(answerer), authenticator_(authenticator) {}

  grpc::Service* service() override { return &service_; }

  void Serve(GrpcLoop& loop) override {
    replication::ServeUnary<v1::Question, v1::Answer>(
        loop, service_, &Service::RequestAsk,
        {.admit =
             [this](const auto& context) {
               return authenticator_.Authenticate(
                   context, replication::Access::kWitness);
             },
         .request_bytes_max = kMessageBytesMax,
         .answer =
             [this](const auto& context, const auto& in, auto* out,
                    auto finish) {
               Answer(context, in, out, std::move(finish));
             }});
  }

 private:
  using Service = v1::Sentinel::WithRawMethod_Ask<v1::Sentinel::Service>;

  void Answer(const grpc::ServerContextBase& context, const v1::Question& in,
              v1::Answer* out,
              std::function<void(const grpc::Status&)> finish) {
    absl::StatusOr<Question> question = FromProto(in);
    if (!question.ok()) return finish(ToGrpc(question.status()));
    if (!IsOfAWitness(*question)) {
      if (grpc::Status s = authenticator_.Authenticate(context); !s.ok())
        return finish(s);
    }
    answerer_.Answer(*std::move(question),
                     [out, finish = std::move(finish)](
                         const absl::StatusOr<sentinel::Answer>& answer) {
                       if (answer.ok()) ToProto(*answer, out);
                       finish(ToGrpc(answer.status()));
                     });
  }

  Answerer& answerer_;
  replication::Authenticator& authenticator_;
  Service service_;
};

}  // namespace

std::unique_ptr<Transport> MakeGrpcTransport(GrpcLoop& loop,
                                             const Credentials& credentials) {
  return std::make_unique<GrpcTransport>(loop, credentials);
}

std::unique_ptr<replication::GrpcService> MakeSentinelService(
    Answerer& answerer, replication::Authenticator& authenticator) {
  return std::make_unique<GrpcSentinelService>(answerer, authenticator);
}

}  // namespace vigil::sentinel
