#include "vigil/internal/client/client_parts.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/random.h"
#include "engine/base/reason.h"
#include "engine/command/duration_check.h"
#include "vigil/internal/client/client_security.h"
#include "vigil/internal/client/remote_transaction.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/forward/grpc_forwarding.h"
#include "vigil/internal/rpc/grpc_admin.h"
#include "vigil/internal/tasks/blocking_task.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {
namespace {

using Fate = admin::RpcResult::Fate;

constexpr absl::Duration kRetryPause = absl::Milliseconds(20);
constexpr size_t kWritesBytesMax = 64 << 20;  // The maximum total size of the writes in flight.

absl::Status CheckTimeout(absl::Duration timeout) {
  if (timeout <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError(absl::StrCat("timeout is ", absl::FormatDuration(timeout),
                                                   "; allowed for a client: more than 0"));
  }
  return absl::OkStatus();
}

ForwarderOptions MakeForwarderOptions() {
  return {.session = {RandomFromSystem(), RandomFromSystem()},
          .seed = RandomFromSystem(),
          .command_bytes_max = [] { return CommandBytesMax({}); },
          // Never ask the master to repeat an answer. Only replicas need that, because their
          // answers travel on the replication stream and may be lost there.
          .core = {.bytes_max = kWritesBytesMax, .repeat_after = absl::InfiniteDuration()}};
}

}  // namespace

ClientNetwork MakeGrpcClientNetwork(const std::shared_ptr<ClientRuntime>& runtime,
                                    replication::Security security,
                                    const std::optional<TlsOptions>& tls) {
  const auto live = std::make_shared<ClientSecurity>(tls, std::move(security), runtime->scheduler);
  replication::GrpcLoop& loop = runtime->network.loop();
  const size_t bytes_max = MastersMessageBytesMax();
  struct Carrier {
    std::shared_ptr<ClientRuntime> runtime;
    std::shared_ptr<ClientSecurity> security;
  };
  return {.carrier = std::make_shared<Carrier>(Carrier{runtime, live}),
          .to_nodes = admin::MakeGrpcAdminTransport(loop, live->credentials(), bytes_max),
          .to_master = MakeGrpcForwardTransport(loop, live->credentials(), bytes_max),
          .scheduler = {runtime, &runtime->scheduler},
          .callbacks = runtime->callbacks,
          .security = live.get()};
}

ClientParts::ClientParts(const ClientOptions& options, ClientNetwork network)
    : timeout_(options.default_timeout),
      network_(std::move(network)),
      forwarder_(std::make_shared<Forwarder>(MakeForwarderOptions(), *network_.to_master,
                                             /*replica=*/nullptr, /*own_server=*/nullptr, clock_)),
      callbacks_(options, network_.callbacks),
      poller_(options, *network_.to_nodes, *network_.scheduler, callbacks_,
              [this](std::optional<ForwardRoute> route) {
                watches_.SetMaster(route ? route->address : "");
                waits_->SetMaster(route ? route->address : "");
                forwarder_->SetRoute(std::move(route));
              }),
      caches_(std::make_shared<CacheService>(cache_backend_, RandomFromSystem())),
      async_(*this, callbacks_.executor(), clock_, options.default_ack, options.default_timeout) {}

ClientParts::~ClientParts() {
  const MonoTime deadline = clock_.Mono() + absl::Seconds(1);
  caches_->Drain(deadline - clock_.Mono()).IgnoreError();  // Drain() logs its error.
  forwarder_->Drain(deadline);
  // Close before waiting for the callbacks, because a callback may be blocked in a call that
  // Close() cancels.
  Close();
  async_.Stop();
  callbacks_.Stop();
}

absl::Status ClientParts::Start() {
  if (network_.security != nullptr) {
    if (absl::Status s = network_.security->Start(callbacks_.logger()); !s.ok()) return s;
  }
  return poller_.Start();
}

void ClientParts::Close() {
  callbacks_.Mute();
  if (network_.security != nullptr) network_.security->Stop();
  poller_.Stop();
  forwarder_->Stop();
  waits_->Stop();
  network_.to_nodes->Close();
  network_.to_master->Close();
  caches_->Stop();  // Comes last, because it waits for the reads that were just cancelled.
}

void ClientParts::Halt() {
  const bool is_idle = async_.idle();
  Close();
  if (is_idle || callbacks_.executor().IsCurrentThread()) return;
  const auto stop = [this](const Limit&) {
    async_.Stop();
    return absl::OkStatus();
  };
  BlockingTask::Begin("vigil-end", "the end of the client", Limit::In(timeout_), stop)
      ->Await()
      .IgnoreError();
}

absl::StatusOr<Outcome> ClientParts::Execute(const Command& command, bool any_age) {
  if (internal::HasNotADuration(command)) [[unlikely]]
    return internal::NotADurationError(command);
  const bool reads = command.kind == Command::Kind::kRead;
  if (command.wait <= absl::ZeroDuration())
    return reads ? Read(command, timeout_, any_age) : Write(command);
  return WaitLoop::Run(
      command, clock_, [this](const Command& attempt) { return Execute(attempt); },
      [&](const WaitStep& step) {
        OneShot<absl::StatusOr<bool>> again;
        waits_->Begin(step.For(CopyCommand(command)), [&](auto ready) { again.Set(ready); });
        return again.Get();
      });
}

absl::StatusOr<Outcome> ClientParts::Read(const Command& command, absl::Duration timeout,
                                          bool any_age) {
  if (BytesOf(command) > admin::kRequestBytesMax) {
    return engine::TooLargeError(
        absl::StrCat("the arguments have ", BytesOf(command),
                     " bytes; allowed for a client's read: ", admin::kRequestBytesMax));
  }
  absl::StatusOr<admin::Reply> reply =
      Call({}, admin::QueryRequest{CopyCommand(command), any_age}, timeout);
  if (!reply.ok()) return reply.status();
  Outcome outcome;
  outcome.tuple.assign(std::get<admin::QueryReply>(*reply).result);
  outcome.epoch_id = std::get<admin::QueryReply>(*reply).epoch_id;
  return outcome;
}

AsyncOperation ClientParts::BeginWrite(const Command& command, Forwarder::Done done) {
  absl::Status valid = CheckTimeout(command.timeout);
  if (const uint64_t most = poller_.command_bytes_max(); most != 0 && BytesOf(command) > most) {
    valid.Update(engine::TooLargeError(
        absl::StrCat("the write has ", BytesOf(command), " bytes; allowed in this group: ", most)));
  }
  if (!valid.ok()) {
    done(valid);
    return {};
  }
  bool may_invalidate = command.rule == internal::RuleId("database.flush");
  ForEachKey(command,
             [&](const KeyName& key) { may_invalidate |= key.database == engine::kCacheDatabase; });
  if (may_invalidate) {
    done = [this, inner = std::move(done)](absl::StatusOr<Outcome> outcome) mutable {
      if (outcome.ok()) cache_backend_.OnInvalidated();
      inner(std::move(outcome));
    };
  }
  return OperationOf(forwarder_, forwarder_->Begin(command, OnFull::kWait, std::move(done)));
}

absl::StatusOr<Outcome> ClientParts::Write(const Command& command) {
  OneShot<absl::StatusOr<Outcome>> outcome;
  BeginWrite(command, [&](auto answer) { outcome.Set(std::move(answer)); }).status().IgnoreError();
  return std::move(outcome.Get());
}

absl::Status ClientParts::AwaitRoom(absl::Duration pause, MonoTime deadline) {
  // Leave time for the remaining steps and the commit.
  constexpr absl::Duration kLeftMin = absl::Milliseconds(200);
  const MonoTime now = clock_.Mono();
  if (deadline - now < kLeftMin) return absl::UnavailableError("the time-out is nearly used up");
  return poller_.SleepUntil(now + std::min(pause, (deadline - now) / 2));
}

absl::StatusOr<Receipt> ClientParts::Update(Items<KeyName> keys, Transaction::Body body,
                                            TransactOptions options, bool any_age) {
  const absl::Duration timeout = internal::Resolve(options.timeout, timeout_);
  options.timeout = timeout;
  if (absl::Status s = CheckTimeout(timeout); !s.ok()) return s;
  options.ack = AckOf(options, async_.Resolve(Ack::kDefault));
  if (absl::Status s = CheckTransactOptions(options); !s.ok()) return s;
  const MonoTime deadline = clock_.Mono() + timeout;
  const auto call = [&](admin::Request request,
                        absl::Duration pause) -> absl::StatusOr<admin::Reply> {
    if (pause > absl::ZeroDuration()) {
      if (absl::Status s = AwaitRoom(pause, deadline); !s.ok()) return s;
    }
    // The commit of a transaction that writes checks what the transaction has read.
    std::get<admin::DryRunRequest>(request).any_age = any_age || !options.read_only;
    return Call({}, request, deadline - clock_.Mono());
  };
  // True if the transaction is read-only and has met no conflict, so that no commit is sent. The
  // master has checked with each read that the transaction sees one snapshot.
  bool confirmed = false;
  return ProposeUntilAccepted(
      [&](int) {
        auto proposal = RemoteTransaction(keys, options, call).Run(body);
        confirmed = options.read_only && proposal.ok() && !proposal->stale;
        return proposal;
      },
      [&](const Command& batch) { return confirmed ? Outcome{} : Write(batch); }, clock_, deadline);
}

absl::StatusOr<admin::Reply> ClientParts::Call(const CallTarget& target,
                                               const admin::Request& request,
                                               absl::Duration timeout) {
  if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok()) return s;
  const bool changes = admin::MethodOf(request).access == admin::Access::kAdmin;
  const MonoTime begun = clock_.Mono();
  const MonoTime deadline = begun + std::min(timeout, absl::Hours(24));
  const MonoTime last_try = changes ? std::min(deadline, begun + timeout_) : deadline;
  for (;; absl::SleepFor(kRetryPause)) {
    const absl::StatusOr<std::string> address = poller_.AwaitAddress(target, last_try);
    if (!address.ok()) return address.status();
    admin::RpcResult result = CallOnce(target, *address, request, deadline);
    if (result.reply.ok()) return std::move(result.reply);
    const Fate fate = result.fate;
    absl::Status error = result.reply.status();
    // Treat kCancelled, which a closing node returns, like a lost answer.
    const bool lost = fate == Fate::kLost || absl::IsCancelled(error);
    if (lost && changes) {
      return absl::DeadlineExceededError(absl::StrCat(
          *address, " did not answer, so the outcome is unknown (", error.message(), ")"));
    }
    const bool again = lost || fate != Fate::kAnswered ||
                       (target.name.empty() && ReasonOf(error) == Reason::kNotMaster) ||
                       (!changes && absl::IsUnavailable(error));
    if (!again || absl::IsUnauthenticated(error) || absl::IsUnimplemented(error)) return error;
    if (clock_.Mono() + 2 * kRetryPause < last_try) continue;
    const absl::Status last = absl::UnavailableError(absl::StrCat(*address, ": ", error.message()));
    return ReasonOf(error) == Reason::kStale ? engine::WithReason(Reason::kStale, last) : last;
  }
}

// Sends `request` once, and cancels it if the poller finds that the node has failed. A frozen node
// keeps its connections open, so only the polls can detect that no answer will come.
admin::RpcResult ClientParts::CallOnce(const CallTarget& target, const std::string& address,
                                       const admin::Request& request, MonoTime deadline) {
  const auto result = std::make_shared<OneShot<admin::RpcResult>>();
  const uint64_t call =
      network_.to_nodes->Call(address, request, deadline - clock_.Mono(),
                              [result](admin::RpcResult ended) { result->Set(std::move(ended)); });
  if (call == 0) return {Fate::kNotSent, absl::UnavailableError("the client is closing")};
  // A read is cancelled when the master changes, so that it can go to the new master. An admin
  // request is not cancelled, because it may itself have caused the failover.
  const bool follows = admin::MethodOf(request).access != admin::Access::kAdmin;
  while (!result->Await(Limit::In(kRetryPause))) {
    const auto now = poller_.AwaitAddress(target, MonoTime{});
    if (poller_.HasFailed(address) || (follows && now.ok() && *now != address))
      network_.to_nodes->Cancel(call);
  }
  return std::move(result->Get());
}

}  // namespace vigil
