#include "tests/simulation/world/forward_calls.h"

#include <utility>

namespace vigil::simulation {
namespace {

// One in so many calls breaks, where streams break at all.
constexpr uint64_t kBreaks = 5;
// Until the sender notices, and until a late request arrives.
constexpr absl::Duration kLate = absl::Milliseconds(100);
// One in so many calls dies silently, and its kernel acknowledges further requests for up to so long.
constexpr uint64_t kSilentDeaths = 30;
constexpr absl::Duration kHalfOpenMax = absl::Milliseconds(500);

}  // namespace

void ForwardCalls::Listen(int machine, ForwardHandler* handler) {
  handlers_[machine] = handler;
  if (handler != nullptr) return;
  std::erase_if(newest_, [&](const auto& each) {
    if (each.first.first == machine) Break(each.second);
    return each.first.first == machine;
  });
}

void ForwardCalls::Call(int from, int to, const ForwardBatch& batch, Answered answered) {
  const auto connection = std::make_shared<Connection>(Connection{from, to, std::move(answered)});
  const Ends ends = {to, from};
  if (world_.profile.silent_deaths && !half_open_.contains(ends) && world_.Bad(kSilentDeaths)) {
    world_.Fault("silent_death", "*");
    half_open_[ends] = {world_.scheduler.now() + world_.random.Between({}, kHalfOpenMax)};
    if (newest_.contains(ends)) half_open_[ends].connections.push_back(newest_[ends]);
  }
  // A repeat may be about an earlier batch than the newest.
  if (!batch.repeat) newest_[ends] = connection;
  if (half_open_.contains(ends)) half_open_[ends].connections.push_back(connection);
  if (Reset(ends)) return;
  size_t bytes = 0;
  for (const ForwardRequest& request : batch.requests) bytes += BytesOf(*request.command);
  absl::Duration delay =
      world_.network.Delay() + world_.network.Transmit(from, to, bytes, world_.scheduler.now());
  if (world_.profile.broken_streams && world_.Bad(kBreaks)) {
    world_.Fault("broken_call", "*");
    Break(connection);
    delay += world_.random.Between({}, kLate);
  }
  world_.scheduler.After(delay, [this, connection, batch] { Arrive(connection, batch); });
}

void ForwardCalls::KeepAlive(int from, int to) { Reset({to, from}); }

bool ForwardCalls::Reset(const Ends& ends) {
  const auto it = half_open_.find(ends);
  if (it == half_open_.end() || world_.scheduler.now() < it->second.forgotten_at) return false;
  for (const Shared& connection : it->second.connections) {
    // No late answer may follow, and the sender hears of the end only once.
    Break(std::make_shared<Connection>(Connection{connection->from, connection->to,
                                                  std::exchange(connection->answered, nullptr)}));
  }
  half_open_.erase(it);
  return true;
}

void ForwardCalls::Arrive(const Shared& connection, const ForwardBatch& batch) {
  ForwardHandler* const handler = handlers_[connection->to];
  if (!world_.network.Reaches(connection->from, connection->to)) return Break(connection);
  if (handler == nullptr) {
    // Not the last word: the end of the process may have broken earlier ones.
    if (connection->answered) connection->answered(NotSentError(batch, "connection refused"));
    return;
  }
  handler->Serve(batch, [this, connection](ForwardAnswer answer) {
    if (half_open_.contains({connection->to, connection->from})) return;
    if (!world_.network.Reaches(connection->to, connection->from)) return Break(connection);
    world_.scheduler.After(world_.network.Delay(), [connection, answer = std::move(answer)] {
      if (connection->answered) connection->answered(answer);
    });
  });
}

void ForwardCalls::Break(const Shared& connection) {
  world_.scheduler.After(world_.random.Between({}, kLate), [connection] {
    if (const Answered answered = std::exchange(connection->answered, nullptr))
      answered(absl::UnavailableError("the connection broke"));
  });
}

}  // namespace vigil::simulation
