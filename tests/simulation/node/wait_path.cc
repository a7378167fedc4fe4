#include "tests/simulation/node/wait_path.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/key_waiters.h"

namespace vigil::simulation {
namespace {

// So long that further pushes, and other callers, get in between.
constexpr absl::Duration kWakingTime = absl::Milliseconds(20);

}  // namespace

void WaitPath::Await(const engine::MadeCall& pop, const WaitStep& step,
                     std::function<void()> again) {
  const absl::Duration left = step.until - clock_.Mono();
  if (step.is_pause) return host_.Post(left, std::move(again));
  const uint64_t number = ++numbers_;
  Wait& wait = waits_[number] = {pop, std::move(again)};
  internal::Request request = engine::RequestOf(pop.mutation());
  const internal::Command command = request.command();
  engine::RuleCall call(command);
  call.Decode({}).IgnoreError();
  wait.ticket =
      engine_.waiters()->Join(call.AwaitedKeys(), call.Queue(), step.since, [this, number, &wait] {
        if (!std::exchange(wait.woken, true))
          host_.Post(kWakingTime, [this, number] { Look(number); });
      });
  host_.Post(left, [this, number] { End(number); });
}

bool WaitPath::WouldAnswer(const Wait& wait) const {
  internal::Outcome outcome;
  const auto ran = engine_.Execute(engine::RequestOf(wait.pop.mutation()).command(), outcome,
                                   {.mode = engine::TransactionScope::Mode::kPropose});
  return ran.ok() && !outcome.tuple.empty();
}

void WaitPath::Look(uint64_t number) {
  if (!waits_.contains(number)) return;
  Wait& wait = waits_.at(number);
  wait.woken = false;
  if (!WouldAnswer(wait)) return;
  host_.Post({}, std::move(wait.again));
  End(number);
}

void WaitPath::End(uint64_t number) {
  if (const auto wait = waits_.extract(number)) engine_.waiters()->Leave(wait.mapped().ticket);
}

bool WaitPath::LostAWakeUp() const {
  return !waits_.empty() &&
         std::ranges::none_of(waits_, [](auto& each) { return each.second.woken; }) &&
         WouldAnswer(waits_.begin()->second);
}

}  // namespace vigil::simulation
