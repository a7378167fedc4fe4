// SLOWLOG, LATENCY and MEMORY.
#include <algorithm>
#include <vector>

#include "vigil/redis/commands/server_state.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::server {
namespace {

// The only event of the latency monitor. Its samples come from the slow log.
constexpr char kCommandEvent[] = "command";

// The longest time in each second, in milliseconds.
std::map<int64_t, int64_t> LatencySamples(State& state, Service& service) {
  std::map<int64_t, int64_t> samples;
  const int64_t threshold = state.latency_threshold_ms;
  if (threshold == 0) return samples;
  const MutexLock lock(state.mutex);
  for (const SlowCommand& slow : service.statistics().slow_log().entries()) {
    const int64_t took = absl::ToInt64Milliseconds(slow.took);
    if (took < threshold || slow.at <= state.latency_reset) continue;
    int64_t& longest = samples[absl::ToUnixSeconds(slow.at)];
    longest = std::max(longest, took);
  }
  return samples;
}

}  // namespace

void SlowLogGet(Call& call) {
  if (call.size() > 3)
    return call.reply.Error(SubcommandError("slowlog", call[1]));
  const int64_t count =
      call.size() == 2 ? 10 : ParseInteger(call[2]).value_or(-2);
  if (count < -1)
    return call.reply.Error("ERR count should be greater than or equal to -1");
  std::vector<SlowCommand> log =
      call.service().statistics().slow_log().entries();
  if (count >= 0 && count < std::ssize(log)) log.resize(count);
  call.reply.Array(log.size());
  for (const SlowCommand& slow : log) {
    call.reply.Array(6);
    call.reply.Integer(static_cast<int64_t>(slow.id));
    call.reply.Integer(absl::ToUnixSeconds(slow.at));
    call.reply.Integer(absl::ToInt64Microseconds(slow.took));
    call.reply.Bulks(slow.arguments);
    call.reply.Bulk(slow.client_address);
    call.reply.Bulk(slow.client_name);
  }
}

void LatencyLatest(State& state, Call& call) {
  const auto samples = LatencySamples(state, call.service());
  call.reply.Array(samples.empty() ? 0 : 1);
  if (samples.empty()) return;
  int64_t longest = 0;
  for (const auto& [second, took] : samples) longest = std::max(longest, took);
  call.reply.Array(4);
  call.reply.Bulk(kCommandEvent);
  call.reply.Integer(samples.rbegin()->first);
  call.reply.Integer(samples.rbegin()->second);
  call.reply.Integer(longest);
}

void LatencyHistory(State& state, Call& call) {
  if (call[2] != kCommandEvent) return call.reply.Array(0);
  const auto samples = LatencySamples(state, call.service());
  call.reply.Array(samples.size());
  for (const auto& [second, took] : samples) {
    call.reply.Array(2);
    call.reply.Integer(second);
    call.reply.Integer(took);
  }
}

void LatencyReset(State& state, Call& call) {
  const auto events = call.arguments.subspan(2);
  if (!events.empty() && std::ranges::count(events, kCommandEvent) == 0)
    return call.reply.Integer(0);
  call.reply.Integer(LatencySamples(state, call.service()).empty() ? 0 : 1);
  const MutexLock lock(state.mutex);
  state.latency_reset = absl::Now();
}

void MemoryUsage(Call& call) {
  for (size_t i = 3; i < call.size(); i += 2) {
    if (!Is(call[i], "samples") || i + 1 == call.size())
      return call.reply.Error(kSyntaxError);
    const auto samples = call.Integer(i + 1);
    if (!samples) return;
    if (*samples < 0) return call.reply.Error(kSyntaxError);
  }
  const auto info = call.data().Inspect(call[2], {call.database()});
  if (!info) return call.reply.Null();
  call.reply.Integer(static_cast<int64_t>(info->memory_bytes));
}

}  // namespace vigil::redis::server
