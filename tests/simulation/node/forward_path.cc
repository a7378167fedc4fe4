#include "tests/simulation/node/forward_path.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace vigil::simulation {

// Few slots: each is soon used again, while copies of its last write may still
// be under way. Pops hold theirs for long.
ForwardPath::ForwardPath(const Surroundings& surroundings)
    : with_(surroundings),
      session_{with_.world.random.Next(), with_.world.random.Next()},
      core_({.slots = with_.world.profile.collections ? 6u : 2u},
            with_.world.random.Next()) {}

// As RouteTo in vigil/internal/node/node_parts.cc.
std::optional<ForwardRoute> ForwardPath::Route() const {
  const replication::ReplicationCore& core = with_.member.core();
  if (core.is_master() && !core.is_settled_master()) return std::nullopt;
  const std::string& address = core.is_master()
                                   ? core.options().address
                                   : core.replica().master().master_address;
  if (address.empty()) return std::nullopt;
  return ForwardRoute{.epoch = with_.member.view().epoch, .address = address};
}

void ForwardPath::OnRoleChanged() {
  with_.host.Post({}, [this, route = Route()] {
    core_.OnRoute(route, with_.clock.Mono());
    CarryOut();
  });
}

void ForwardPath::Write(const Command& command, Done done) {
  const MonoTime now = with_.clock.Mono();
  const auto number = core_.Begin(now + command.timeout, /*wait_if_full=*/true,
                                  BytesOf(command), now, IsPop(command));
  if (!number.ok()) return done(number.status());
  pending_[*number] = {CopyCommand(command), std::move(done)};
  CarryOut();
}

// At once, so that nothing can hold up a Send (ForwardCore::IsHeldUp).
void ForwardPath::CarryOut() {
  for (ForwardCore::Action& action : core_.TakeActions())
    std::visit([this](auto& each) { Execute(each); }, action);
  PlanWake();
}

void ForwardPath::PlanWake() {
  const uint64_t wake = ++wakes_;
  const MonoTime next = core_.next_time();
  if (next == MonoTime::InfiniteFuture()) return;
  const absl::Duration delay =
      std::max(absl::Microseconds(1),
               with_.clock.When(next) - with_.world.scheduler.now());
  with_.host.Post(delay, [this, wake] {
    if (wake != wakes_) return;
    core_.OnTime(with_.clock.Mono());
    CarryOut();
  });
}

void ForwardPath::Execute(ForwardCore::Send& send) {
  const auto pending = pending_.find(send.write);
  if (pending == pending_.end()) return;  // the write has ended meanwhile
  const ForwardRequest request{.session = session_,
                               .slot = send.slot,
                               .sequence = send.sequence,
                               .epoch = send.route.epoch,
                               .in_doubt = send.in_doubt,
                               .command = pending->second.command,
                               .time_left = send.time_left};
  const auto answered = [this, write = send.write,
                         copy = send.copy](absl::StatusOr<ForwardReply> reply) {
    with_.host.Post({}, [this, write, copy, reply = std::move(reply)] {
      core_.OnAnswer(write, copy, reply, with_.clock.Mono());
      CarryOut();
    });
  };
  with_.calls.Call(with_.host.machine(), with_.machine_at(send.route.address),
                   request,
                   with_.host.Guarded<absl::StatusOr<ForwardReply>>(answered));
}

void ForwardPath::Execute(ForwardCore::CatchUp& wait) {
  with_.member.AskRecord(wait.receipt.epoch, wait.receipt.index, wait.deadline,
                         [this, write = wait.write](const auto&) {
                           core_.OnCaughtUp(write);
                           CarryOut();
                         });
}

void ForwardPath::Execute(ForwardCore::Finish& finish) {
  auto pending = pending_.extract(finish.write);
  pending.mapped().done(std::move(finish.result));
}

}  // namespace vigil::simulation
