// SLOWLOG, LATENCY, MEMORY and DEBUG DIGEST.
#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/sprintf.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/commands/server_state.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::server {
namespace {

// The only event of the latency monitor. Its samples come from the slow log.
constexpr char kCommandEvent[] = "command";

// Returns a map from each second (Unix time) to the duration of its slowest command in
// milliseconds. Commands below latency-monitor-threshold are left out.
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

// Writes one command's latency histogram. The counts are cumulative, and empty buckets are omitted.
void ReplyHistogram(Reply& reply, const CommandCounts& counts) {
  reply.Map(2);
  reply.Field("calls", counts.calls);
  reply.Bulk("histogram_usec");
  reply.Map(counts.buckets.size() - std::ranges::count(counts.buckets, 0u));
  int64_t calls = 0;
  for (size_t i = 0; i < counts.buckets.size(); ++i) {
    if (counts.buckets[i] == 0) continue;
    reply.Integer((int64_t{1024} << i) / 1000);
    reply.Integer(calls += static_cast<int64_t>(counts.buckets[i]));
  }
}

}  // namespace

void SlowLogGet(Call& call) {
  if (call.size() > 3) return call.reply.Error(SubcommandError("slowlog", call[1]));
  const int64_t count = call.size() == 2 ? 10 : ParseInteger(call[2]).value_or(-2);
  if (count < -1) return call.reply.Error("ERR count should be greater than or equal to -1");
  std::vector<SlowCommand> log = call.service().statistics().slow_log().entries();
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

void LatencyHistogram(Call& call) {
  const Arguments names = call.arguments.subspan(2);
  std::vector<std::pair<std::string_view, CommandCounts>> called;
  for (const RedisCommand& command : call.service().commands().all()) {
    const std::string_view name = command.name;
    const auto is_it = [&](std::string_view word) {
      return Is(word, name) || Is(word, name.substr(0, name.find('|')));
    };
    if (!names.empty() && std::ranges::none_of(names, is_it)) continue;
    const CommandCounts counts = call.service().statistics().Get(command);
    if (counts.calls > 0) called.emplace_back(name, counts);
  }
  call.reply.Map(called.size());
  for (const auto& [name, counts] : called) {
    call.reply.Bulk(name);
    ReplyHistogram(call.reply, counts);
  }
}

void DebugDigest(Call& call) {
  if (call.size() != 2 || !Is(call[1], "digest"))
    return call.reply.Error("ERR Vigil has only DEBUG DIGEST");
  const absl::StatusOr<uint64_t> digest = Hooks(*call.service().node()).Digest();
  if (!digest.ok()) return call.reply.Error(absl::StrCat("LOADING ", digest.status().message()));
  call.reply.Status(Sprintf("%040x", *digest));  // Padded to the length of Redis' SHA-1 digest.
}

void MemoryStats(State& state, Call& call) {
  const NodeStatus status = call.service().node()->status();
  const MemoryStatus& memory = status.memory;
  const uint64_t used = memory.used_bytes;
  uint64_t keys = 0;
  for (const KeyspaceStatus& each : status.keyspaces) keys += each.keys;
  const MutexLock lock(state.mutex);
  const uint64_t peak = state.sample.memory_peak = std::max(state.sample.memory_peak, used);
  const auto percent = [](uint64_t part, uint64_t whole) {
    return 100 * static_cast<double>(part) / std::max(static_cast<double>(whole), 1.0);
  };
  const std::pair<const char*, uint64_t> counts[] = {
      {"peak.allocated", peak},
      {"total.allocated", used},
      {"replication.backlog", memory.log_bytes},
      {"overhead.db.hashtable.lut", memory.table_bytes},
      {"overhead.total", memory.table_bytes + memory.overhead_bytes},
      {"keys.count", keys},
      {"keys.bytes-per-key", keys == 0 ? 0 : used / keys},
      {"dataset.bytes", memory.entries_bytes}};
  const std::pair<const char*, double> ratios[] = {
      {"dataset.percentage", percent(memory.entries_bytes, used)},
      {"peak.percentage", percent(used, peak)},
      {"fragmentation", memory.fragmentation}};
  call.reply.Map(std::size(counts) + std::size(ratios));
  for (const auto& [name, count] : counts) call.reply.Field(name, count);
  for (const auto& [name, ratio] : ratios) {
    call.reply.Bulk(name);
    call.reply.Double(ratio);
  }
}

void MemoryUsage(Call& call) {
  for (size_t i = 3; i < call.size(); i += 2) {
    if (!Is(call[i], "samples") || i + 1 == call.size()) return call.reply.Error(kSyntaxError);
    const auto samples = call.Integer(i + 1);
    if (!samples) return;
    if (*samples < 0) return call.reply.Error(kSyntaxError);
  }
  const auto info = call.data().Inspect(call[2], {call.database()});
  if (!info) return call.reply.Null();
  call.reply.Integer(static_cast<int64_t>(info->memory_bytes));
}

}  // namespace vigil::redis::server
