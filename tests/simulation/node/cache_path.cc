#include "tests/simulation/node/cache_path.h"

#include <utility>

#include "vigil/internal/control/quorum_outage.h"
#include "vigil/internal/write/log_position.h"

namespace vigil::simulation {

CachePath::CachePath(const Surroundings& surroundings)
    : with_(surroundings),
      service_(std::make_shared<CacheService>(*this, with_.world.random.Next())) {
  OnRoleChanged();
}

// The service and its running calls own each other, until each call has had its last turn.
CachePath::~CachePath() {
  service_->Stop();
  for (const auto& task : last_tasks_) task();
}

void CachePath::OnRoleChanged() {
  const replication::Configuration recorded = with_.member.view().configuration;
  const engine::WriteLimits limits = with_.engine.limits();
  with_.engine.SetLimits(limits.databases, limits.max_key_bytes, limits.max_value_bytes,
                         {.group_protocol = recorded.version == 0 ? 0 : recorded.protocol});
}

CacheLimits CachePath::limits() const {
  CacheLimits limits = CacheLimits::OfNode(with_.engine.limits(), with_.engine.max_memory(),
                                           with_.engine.free_memory());
  // An invalidation takes about 220 bytes.
  if (with_.world.profile.few_kept_invalidations) limits.invalidation_bytes_max = 500;
  if (with_.world.profile.bulk_invalidations) limits.batch_bytes_max = 800;
  return limits;
}

void CachePath::Warn(const std::string& text) {
  with_.world.trace.Say(with_.host.name(), text);
  if (on_warning) on_warning(text);
}

void CachePath::Post(absl::Duration delay, std::function<void()> task) {
  if (service_->stopped()) return last_tasks_.push_back(std::move(task));
  if (delay > absl::ZeroDuration()) {
    delay = with_.clock.When(with_.clock.Mono() + delay) - with_.world.scheduler.now();
  }
  with_.host.Post(delay, std::move(task));
}

// --- As in vigil/internal/node/node_cache_backend.cc

bool CachePath::reaches_master() const {
  if (with_.member.write_terms().epoch) return with_.writes.writer().admission().AdmitsFills();
  return static_cast<bool>(with_.member.followed().epoch);
}

absl::Status CachePath::CheckDeliverable() const {
  return LacksQuorum() ? NoQuorumError() : absl::OkStatus();
}

bool CachePath::LacksQuorum() const {
  if (with_.member.write_terms().epoch || with_.member.followed().epoch) return false;
  return !ExpectsMaster(with_.member.view().configuration, with_.monitor.status(),
                        with_.member.fresh_as_of(), with_.clock.Mono());
}

// --- Writes

CachePath::Answered CachePath::Track(Done<internal::Outcome> done) {
  const auto shared = std::make_shared<Done<internal::Outcome>>(std::move(done));
  std::erase_if(in_flight_, [](const auto& each) { return each.expired(); });
  in_flight_.push_back(shared);
  return [shared](absl::StatusOr<internal::Outcome> outcome) {
    if (*shared) std::exchange(*shared, nullptr)(std::move(outcome));
  };
}

void CachePath::CancelWrites() {
  for (const auto& each : std::exchange(in_flight_, {})) {
    if (const auto done = each.lock(); done && *done)
      std::exchange(*done, nullptr)(absl::CancelledError("the node is closed"));
  }
}

void CachePath::Send(const Command& command, Done<internal::Outcome> done) {
  if (is_dead_) return;
  Execute(command, Track(std::move(done)));
}

AsyncOperation CachePath::Begin(const Command& command, Done<internal::Outcome> done) {
  Execute(command,
          [this, on_receipt = on_begin ? on_begin(command) : [](const Receipt&) {},
           done = Track(std::move(done))](const absl::StatusOr<internal::Outcome>& outcome) {
            if (outcome.ok()) on_receipt(outcome->receipt);
            Post({}, [done, outcome] { done(outcome); });
          });
  return OperationOf(absl::OkStatus());
}

void CachePath::Execute(const Command& command, const Answered& done) {
  with_.host.Observe();
  internal::Outcome outcome;
  const absl::StatusOr<Written> written =
      with_.writes.writer().Apply(command, {.on_full = OnFull::kRefuse}, outcome);
  if (absl::IsFailedPrecondition(written.status())) {
    // In a turn of its own, because `done` may forward the next write.
    return with_.forwards.Write(
        command, [this, done, copy = CopyCommand(command)](const auto& reply) {
          Post({}, [done, forwarded = ForwardedOutcome(*copy, reply)] { done(forwarded); });
        });
  }
  if (!written.ok()) return done(written.status());
  with_.writes.Await(*written, [this, done, outcome, copy = CopyCommand(command)](
                                   const absl::StatusOr<Receipt>& receipt) {
    if (receipt.ok() && IsQuorum(receipt->reached))
      with_.world.checks.OnToldAsCommitted(ToPosition(*receipt), EpochOf(*receipt));
    done(Concluded(*copy, receipt, outcome));
  });
}

}  // namespace vigil::simulation
