#include "tests/simulation/world/forward_calls.h"

#include <utility>

namespace vigil::simulation {
namespace {

// One in so many calls breaks, where streams break at all.
constexpr uint64_t kBreaks = 5;
// Until the sender notices, and until a late request arrives.
constexpr absl::Duration kLate = absl::Milliseconds(100);

}  // namespace

void ForwardCalls::Listen(int machine, ForwardHandler* handler) {
  handlers_[machine] = handler;
  if (handler != nullptr) return;
  for (const auto& [id, call] : waiting_) {
    if (call.to == machine) Break(id);
  }
}

void ForwardCalls::Call(int from, int to, const ForwardRequest& request,
                        Answered answered) {
  const uint64_t id = ++called_;
  waiting_[id] = {to, std::move(answered)};
  absl::Duration delay = world_.network.Delay();
  if (world_.profile.broken_streams && world_.Bad(kBreaks)) {
    world_.Fault("broken_call", "*");
    Break(id);
    delay += world_.random.Between({}, kLate);
  }
  world_.scheduler.After(
      delay, [this, id, from, to, request] { Arrive(id, from, to, request); });
}

void ForwardCalls::Arrive(uint64_t id, int from, int to,
                          const ForwardRequest& request) {
  ForwardHandler* const handler = handlers_[to];
  if (!world_.network.Reaches(from, to)) return Break(id);
  if (handler == nullptr) return Finish(id, NotSentError("connection refused"));
  handler->Serve(request, [this, id, from, to](ForwardReply reply) {
    if (!world_.network.Reaches(to, from)) return Break(id);
    world_.scheduler.After(
        world_.network.Delay(),
        [this, id, reply = std::move(reply)] { Finish(id, reply); });
  });
}

void ForwardCalls::Break(uint64_t id) {
  world_.scheduler.After(world_.random.Between({}, kLate), [this, id] {
    Finish(id, absl::UnavailableError("the connection broke"));
  });
}

void ForwardCalls::Finish(uint64_t id, absl::StatusOr<ForwardReply> answer) {
  auto call = waiting_.extract(id);
  if (!call.empty()) call.mapped().answered(std::move(answer));
}

}  // namespace vigil::simulation
