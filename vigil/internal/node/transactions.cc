#include "vigil/internal/node/transactions.h"

#include <atomic>
#include <exception>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/random.h"
#include "engine/transaction/transaction.h"
#include "vigil/internal/write/log_position.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {

using TransactionMode = engine::TransactionScope::Mode;

struct Transactions::Call {
  Call(absl::Span<const KeyName> declared, Transaction::Body run, const TransactOptions& given,
       const Ports& ports)
      : body(run), options(given), keys(declared), ack(AckOf(given, ports.commands.default_ack())) {
    options.ack = ack;
    valid = CheckTransactOptions(options);
    for (const KeyName& key : declared) {
      if (!ports.engine.HasDatabase(key.database) && key.database != engine::kCacheDatabase)
        valid = ports.engine.CheckDatabase(key.database);
    }
  }

  const Transaction::Body body;
  TransactOptions options;
  absl::Span<const KeyName> keys;
  absl::Status valid;
  // from_source and manual_flush are passed on to engine::TransactionScope.
  bool from_source = false;
  bool manual_flush = false;
  // The status that the last run of the body returned, and the Ack that the run needs.
  absl::Status result_status;
  Ack ack;
  bool popped = false;
  bool touches = true;
  // Lets the engine refuse the write if this node has stopped accepting writes since the write was
  // admitted (TransactionScope::gate).
  uint64_t gate = 0;
  Epoch epoch;
  bool in_loop = false;  // True if the body may call CommitAndContinue (hooks.h).
};

absl::StatusOr<uint64_t> Transactions::Run(Call& call, TransactionMode mode,
                                           const Deadline& deadline, Proposal* proposal) {
  bool given_up = false;  // True if the body returned an error although the engine had none.
  const bool writes = mode == TransactionMode::kWrite;
  const auto run = [&](engine::Transaction* transaction) -> absl::Status {
    TransactionImpl handle(*transaction, call.options, &ports_.commands.writer().port());
    // A body may run several transactions under one acquisition of the locks, by calling
    // CommitAndContinue() between them. That skips the checks around each transaction, so allow it
    // only where those checks are not needed. For writes, no max_unreplicated_* limit may be set,
    // because such a limit must be checked before every write. For reads, it is enough that the
    // node has its data now, because a full sync cannot free the data while the locks are held.
    Writer& writer = ports_.commands.writer();
    if (call.in_loop && (writes ? !writer.admission().has_bounds() : ports_.presence.HasData())) {
      handle.AllowCommits({.receipt = {ToLogPosition({call.epoch, 0}), Ack::kMemory},
                           .pending = writes && writer.Waits(handle.ack()),
                           .ack = handle.ack()});
    }
    call.result_status = call.body(handle);
    call.ack = handle.ack();
    call.popped = transaction->popped();
    call.touches = transaction->touches();
    if (!handle.misuse().ok()) {
      call.result_status = handle.misuse();
      call.ack = call.options.ack;
    }
    // If the body has asked for a stronger Ack, check that this master can honour it. A replica
    // only collects the body's writes, and the master does this check when it receives them.
    if (mode == TransactionMode::kWrite && call.ack != call.options.ack) {
      const auto admitted = ports_.commands.admission().CheckAck(call.ack);
      if (!admitted.ok()) return admitted.status();
    }
    given_up = !call.result_status.ok() && transaction->status().ok();
    if (proposal != nullptr) {
      proposal->commands = transaction->EncodeProposal();
      proposal->now = absl::FromUnixMillis(transaction->now().ms);
    }
    return call.result_status;
  };
  absl::StatusOr<uint64_t> index = ports_.engine.Transact({.keys = call.keys,
                                                           .all_keys = call.options.all_keys,
                                                           .mode = mode,
                                                           .busy_after = call.options.busy_after,
                                                           .gate = call.gate,
                                                           .from_source = call.from_source,
                                                           .manual_flush = call.manual_flush},
                                                          run, deadline);
  // An error from the body normally counts as a transaction that ran and wrote nothing (index 0).
  // If the engine has failed, fail the whole call instead. A failed engine drops its keys, so an
  // error such as "not found" may say nothing about the real data.
  if (mode == TransactionMode::kWrite && given_up && !ports_.engine.health().ok()) return index;
  if (given_up) return 0;
  return index;
}

absl::Status Transactions::RunReadOnly(Call& call) {
  const DataPresence& presence = ports_.presence;
  const auto has_data = [&] {
    return presence.HasData() || (call.from_source && presence.loads_from_source());
  };
  if (!has_data()) return presence.NoData();
  if (!call.from_source && !ports_.staleness.Allows()) return ports_.staleness.Refusal();
  const auto ran = Run(call, TransactionMode::kRead, {});
  if (!ran.ok()) return ran.status();
  if (call.touches) {
    for (const auto& key : call.keys) ports_.commands.recent_reads().Note(key);
  }
  // Check again, because a full sync may have freed the data while the body ran.
  if (!has_data()) return presence.NoData();
  return std::move(call.result_status);
}

absl::StatusOr<Written> Transactions::RunOnMaster(Call& call, absl::Duration timeout,
                                                  OnFull on_full) {
  const std::optional<uint64_t> gate = ports_.commands.GateForThisThread();
  if (!gate) return ports_.commands.NotMaster();
  const bool waits = on_full == OnFull::kWait && timeout > absl::ZeroDuration();
  const WriteAdmission& admission = ports_.commands.admission();
  Command command{.ack = admission.Settle(call.options.ack), .timeout = timeout};
  return ports_.commands.writer().Apply(command,
                                        {.on_full = waits ? OnFull::kWait : OnFull::kRefuse,
                                         .gate = *gate,
                                         .defer_send = on_full == OnFull::kRefuse,
                                         .from_source = call.from_source},
                                        [&](const Admitted& admitted) {
                                          call.gate = admitted.gate;
                                          call.epoch = admitted.epoch;
                                          absl::StatusOr<uint64_t> index =
                                              Run(call, TransactionMode::kWrite, admitted.deadline);
                                          command.ack = admission.Settle(call.ack);
                                          return index;
                                        });
}

absl::StatusOr<CommitResult> Transactions::Transact(absl::Span<const KeyName> keys,
                                                    Transaction::Body body,
                                                    const TransactOptions& options,
                                                    bool manual_flush) {
  Call call(keys, body, options, ports_);
  call.manual_flush = manual_flush;
  call.in_loop = true;
  if (!call.valid.ok()) return call.valid;
  if (options.read_only) {
    if (absl::Status s = RunReadOnly(call); !s.ok()) return s;
    return CommitResult{};
  }
  const absl::StatusOr<Written> written = RunOnMaster(call, absl::ZeroDuration(), OnFull::kRefuse);
  if (!written.ok()) return written.status();
  if (!call.result_status.ok()) return call.result_status;
  const PendingAck& ack = written->ack;
  if (!ack.result_status.ok()) return ack.result_status;
  return CommitResult{.receipt = ack.receipt,
                      .changed = ack.applied,
                      .pending = !ack.reached(),
                      .ack = call.ack,
                      .popped = call.popped};
}

absl::StatusOr<Receipt> Transactions::Update(absl::Span<const KeyName> keys, Transaction::Body body,
                                             const TransactOptions& options, bool from_source) {
  Call call(keys, body, options, ports_);
  call.from_source = from_source;
  if (!call.valid.ok()) return call.valid;
  if (options.read_only) {
    if (absl::Status s = RunReadOnly(call); !s.ok()) return s;
    return Receipt{};
  }
  const absl::Duration timeout =
      internal::Resolve(options.timeout, ports_.commands.default_timeout());
  call.options.timeout = timeout;
  if (absl::Status s = ports_.commands.admission().CheckTimeout(call.ack, timeout); !s.ok())
    return s;
  const MonoTime deadline = ports_.clock.Mono() + timeout;
  absl::StatusOr<Written> written = RunOnMaster(call, timeout, OnFull::kWait);
  if (!from_source && ports_.commands.forwarder().Takes(written.status(), timeout))
    return RunOnReplica(call, deadline);
  if (!written.ok()) return written.status();
  if (!call.result_status.ok()) written->ack.result_status = call.result_status;
  return ports_.commands.AwaitAck(*written);
}

// Builds a Proposal on a replica by running the body without applying its writes. Call Run() inside
// a read that has the freshness FreshnessAfter(). Then call Take().
class Transactions::DryRunner {
 public:
  DryRunner(Transactions& owner, Call& call, MonoTime deadline)
      : owner_(owner), call_(call), deadline_(deadline) {}

  static Freshness FreshnessAfter(int losses) {
    return losses > 0 ? Freshness::MaxStaleness(absl::ZeroDuration()) : Freshness::Local();
  }
  absl::Duration left() const { return deadline_ - owner_.ports_.clock.Mono(); }

  void Run() {
    proposal_ = {};
    swapped_at_ = owner_.ports_.engine.last_swap_index();
    ran_ = owner_.Run(call_, TransactionMode::kPropose, deadline_, &proposal_).status();
  }

  absl::StatusOr<Proposal> Take(const absl::StatusOr<ReadPoint>& point) {
    if (!point.ok()) return point.status();
    if (absl::IsFailedPrecondition(ran_)) return owner_.ports_.commands.NotMaster();
    if (!ran_.ok()) return ran_;
    proposal_.point = *point;
    proposal_.result_status = call_.result_status;
    proposal_.ack = call_.ack;
    // Force a retry if databases were swapped (SWAPDB) since the body began, because the body may
    // have read from the wrong database. The master detects only swaps after the log position
    // `point`, and that position was taken after the body had run.
    proposal_.stale = owner_.ports_.engine.last_swap_index() != swapped_at_;
    return std::move(proposal_);
  }

 private:
  Transactions& owner_;
  Call& call_;
  const MonoTime deadline_;
  Proposal proposal_;
  absl::Status ran_;
  uint64_t swapped_at_ = 0;
};

absl::StatusOr<Receipt> Transactions::RunOnReplica(Call& call, MonoTime deadline) {
  DryRunner dry_run(*this, call, deadline);
  const auto propose = [&](int losses) {
    // Catch an exception of the body and rethrow it below, because it must not unwind through
    // FreshReader.
    std::exception_ptr thrown;
    const auto run = [&] {
      try {
        dry_run.Run();
      } catch (...) {
        thrown = std::current_exception();
      }
    };
    const absl::StatusOr<ReadPoint> point =
        ports_.reader.Read(DryRunner::FreshnessAfter(losses), run, dry_run.left());
    if (thrown) std::rethrow_exception(thrown);
    return dry_run.Take(point);
  };
  return ProposeUntilAccepted(
      propose, [&](const Command& batch) { return ports_.commands.Execute(batch); }, ports_.clock,
      deadline);
}

// The state of one Async::Update, including copies of its arguments. On a replica, each step (dry
// run, commit, pause) is a separate asynchronous operation. The callback of the current step keeps
// this object alive.
class Transactions::AsyncUpdate final : public Cancellable,
                                        public std::enable_shared_from_this<AsyncUpdate> {
 public:
  AsyncUpdate(Transactions& owner, HookedAsync& async, absl::Span<const KeyName> keys,
              Async::Body body, const TransactOptions& options, Done<Receipt> done)
      : commands_(owner.ports_.commands),
        clock_(owner.ports_.clock),
        async_(async),
        body_(std::move(body)),
        done_(std::move(done)),
        call_(keys, guarded_, options, owner.ports_),
        dry_run_(owner, call_, clock_.Mono() + options.timeout.value()) {
    if (!body_) call_.valid = absl::InvalidArgumentError("the body is empty");
    names_.reserve(keys.size());
    for (const KeyName& key : keys)
      keys_.push_back({names_.emplace_back(key.name), {key.database}});
    call_.keys = keys_;
  }

  Call& call() { return call_; }
  void Attempt() {
    Await(async_.BeginRead(
        DryRunner::FreshnessAfter(loop_.losses()), [this] { dry_run_.Run(); }, dry_run_.left(),
        std::bind_front(&AsyncUpdate::OnRead, shared_from_this())));
  }
  void Finish(absl::StatusOr<Receipt> result) {
    body_ = nullptr;
    if (done_) std::exchange(done_, nullptr)(std::move(result));
  }
  void Cancel(uint64_t) override {
    AsyncOperation step;
    {
      MutexLock lock(mu_);
      cancelled_ = true;
      step = step_;
    }
    step.Cancel();
  }

 private:
  void OnRead(const absl::StatusOr<ReadPoint>& point) {
    if (cancelled_)
      return Finish(absl::CancelledError("the call was cancelled; nothing was applied"));
    proposal_ = dry_run_.Take(point);
    auto batch = loop_.BatchOf(proposal_, dry_run_.left());
    if (!batch.ok()) return Finish(batch.status());
    Await(commands_.Begin(batch->command(),
                          std::bind_front(&AsyncUpdate::OnOutcome, shared_from_this())));
  }
  void OnOutcome(const absl::StatusOr<Outcome>& outcome) {
    const auto result = loop_.After(*proposal_, outcome, dry_run_.left());
    if (result) {
      Finish(*result);
    } else {
      BackOff();
    }
  }
  // Pauses before the next attempt. The pause is so short that it need not be cancellable.
  void BackOff() {
    const AsyncOperation pause = async_.Await(
        {.kind = CallStep::kPause, .until = clock_.Mono() + loop_.Pause(RandomFromSystem())},
        std::bind_front(&AsyncUpdate::OnPause, shared_from_this()), AckDelivery::kPosted);
    if (!pause.accepted()) Finish(pause.status());
  }
  void OnPause(const absl::StatusOr<bool>& ended) {
    if (ended.ok()) {
      Attempt();
    } else {
      Finish(ended.status());
    }
  }
  void Await(const AsyncOperation& step) {
    if (!step.accepted()) return Finish(step.status());
    {
      MutexLock lock(mu_);
      step_ = step;
    }
    if (cancelled_) step.Cancel();
  }

  CommandExecutor& commands_;
  const Clock& clock_;
  HookedAsync& async_;
  Async::Body body_;
  const std::function<absl::Status(Transaction&)> guarded_ = [this](Transaction& t) {
    return RunCatching(body_, t);
  };
  Done<Receipt> done_;
  std::vector<std::string> names_;
  std::vector<KeyName> keys_;
  Call call_;
  DryRunner dry_run_;
  ProposalLoop loop_;
  absl::StatusOr<Proposal> proposal_;
  Mutex mu_;
  AsyncOperation step_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> cancelled_{false};
};

AsyncOperation Transactions::Begin(HookedAsync& async, absl::Span<const KeyName> keys,
                                   Async::Body body, const TransactOptions& given,
                                   Done<Receipt> done) {
  CommandExecutor& commands = ports_.commands;
  const absl::Duration timeout = internal::Resolve(given.timeout, commands.default_timeout());
  TransactOptions options = given;
  options.timeout = timeout;
  const auto update =
      std::make_shared<AsyncUpdate>(*this, async, keys, std::move(body), options, std::move(done));
  auto permit = commands.acks()->AcquirePermit();
  if (!permit.ok()) return OperationOf(permit.status());
  const auto finish = std::bind_front(&AsyncUpdate::Finish, update);
  Call& call = update->call();
  call.valid.Update(commands.admission().CheckTimeout(call.ack, timeout));
  absl::StatusOr<Receipt> result = Receipt{};
  if (!call.valid.ok()) {
    result = call.valid;
  } else if (options.read_only) {
    if (absl::Status s = RunReadOnly(call); !s.ok()) result = s;
  } else if (auto written = RunOnMaster(call, timeout, OnFull::kRefuse); written.ok()) {
    if (!call.result_status.ok()) written->ack.result_status = call.result_status;
    return commands.AnswerAtAck(*std::move(permit), *written, finish);
  } else if (commands.forwarder().Takes(written.status(), timeout)) {
    commands.acks()->Answer(
        *std::move(permit), [update](const auto&) { update->Attempt(); }, result);
    return OperationOf(update, 0);
  } else {
    result = written.status();
  }
  commands.acks()->Answer(*std::move(permit), finish, std::move(result));
  return {};
}

}  // namespace vigil
