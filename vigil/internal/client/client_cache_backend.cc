#include "vigil/internal/client/client_cache_backend.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "vigil/internal/client/client_parts.h"

namespace vigil {
namespace {

// The approximate limit on the total size of the queries in one request.
constexpr size_t kQueriesBytesMax = 256 << 10;

}  // namespace

// Estimates the master's limits from the size of the largest write that the group accepts. If the
// estimate is too high, the master refuses the value.
CacheLimits ClientCacheBackend::limits() const {
  CacheLimits limits;
  if (const uint64_t most = parts_.poller().command_bytes_max(); most != 0) {
    limits.max_value_bytes = std::min<size_t>(most, 4 * limits.max_value_bytes);
    limits.batch_bytes_max = std::min<size_t>(most / 2, limits.batch_bytes_max);
  }
  return limits;
}

void ClientCacheBackend::Warn(const std::string& text) { parts_.callbacks().Warn(text); }

void ClientCacheBackend::Post(absl::Duration delay, std::function<void()> task) {
  parts_.callbacks().PostAfter(delay, std::move(task));
}

void ClientCacheBackend::Observe(absl::Span<const CacheQuery> queries, bool may_block,
                                 Observed done) {
  if (!MayAsk()) return done({queries.size(), WithoutMaster()});
  if (may_block) return done(AskMaster(queries));
  auto lookup = [this, copy = std::vector(queries.begin(), queries.end()),
                 answer = std::make_shared<Observed>(std::move(done)),
                 deadline = clock_.Mono() + kObserveTimeout] {
    // Other reads may have kept the thread pool busy until the caller stopped waiting.
    if (clock_.Mono() < deadline) CatchBadAlloc([&] { (*answer)(AskMaster(copy)); });
  };
  parts_.async().RunOnPool(std::move(lookup)).IgnoreError();
}

std::vector<Observation> ClientCacheBackend::AskMaster(absl::Span<const CacheQuery> queries) {
  std::vector<Observation> seen;
  absl::Status asked;
  while (asked.ok() && seen.size() < queries.size())
    asked = AskOnce(queries.subspan(seen.size()), seen);
  if (!asked.ok()) ask_again_ns_ = (clock_.Mono() + kObserveTimeout).ns;
  const bool was_cut_off = is_cut_off_.exchange(!asked.ok());
  if (!was_cut_off && !asked.ok() && !absl::IsCancelled(asked))
    Warn(absl::StrCat("the caches of this client work without the group for now: ",
                      asked.message()));
  seen.resize(queries.size(), WithoutMaster());
  return seen;
}

absl::Status ClientCacheBackend::AskOnce(absl::Span<const CacheQuery> queries,
                                         std::vector<Observation>& seen) {
  size_t count = 0;
  for (size_t bytes = 0; count < queries.size() && bytes < kQueriesBytesMax; ++count)
    bytes += 8 + queries[count].key.size() + 11 * queries[count].tags.size();
  const std::string encoded = EncodeQueries(queries.first(count));
  const MonoTime asked_at = clock_.Mono();
  const absl::StatusOr<admin::Reply> reply = parts_.Call(
      {},
      admin::QueryRequest{
          CopyCommand({.kind = Command::Kind::kRead, .rule = kObserveRule, .value = encoded})},
      std::min(kObserveTimeout, parts_.default_timeout()));
  if (!reply.ok()) return reply.status();
  const auto& answer = std::get<admin::QueryReply>(*reply);
  auto answered = DecodeObservations(answer.result);
  if (!answered.ok()) return answered.status();
  if (answered->empty() || answered->size() > count)
    return absl::InternalError("the master's answer does not fit the request");
  ++contacts_;
  for (Observation& each : *answered) {
    each.confirmed_at = FromAgeMs(answer.age_ms, asked_at);
    seen.push_back(each.end.epoch ? std::move(each) : WithoutMaster());
  }
  return absl::OkStatus();
}

bool ClientCacheBackend::MayAsk() {
  if (!is_cut_off_) return true;
  const MonoTime now = clock_.Mono();
  int64_t due = ask_again_ns_;
  return now.ns >= due &&
         ask_again_ns_.compare_exchange_strong(due, (now + 2 * kObserveTimeout).ns);
}

absl::Status ClientCacheBackend::CheckDeliverable() const {
  return parts_.poller().lacks_quorum() ? NoQuorumError() : absl::OkStatus();
}

bool ClientCacheBackend::keeps_quorum_acks() const {
  return !parts_.poller().refuses_quorum_acks();
}

void ClientCacheBackend::Send(const Command& command, Done<Outcome> done) {
  parts_.BeginWrite(command, std::move(done)).status().IgnoreError();
}

AsyncOperation ClientCacheBackend::Begin(const Command& command, Done<Outcome> done) {
  return parts_.async().Execute(command, std::move(done), AckDelivery::kPosted);
}

}  // namespace vigil
