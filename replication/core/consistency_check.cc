#include "replication/core/consistency_check.h"

#include <algorithm>
#include <utility>

namespace vigil::replication {
namespace {

using engine::DigestRequest;

constexpr absl::Duration kIdlePeriod = absl::Hours(24);
// The minimum delay before the follow-up check after a mismatch or a resync. It is long enough for
// a corrupt replica to start its full sync, which the check then waits for.
constexpr absl::Duration kRecheckAfter = absl::Seconds(3);
// Once the differing buckets hold at most this many keys, the next round compares single keys. The
// limit is well below the number of keys that a digest can list, because concurrent writes may add
// keys.
constexpr uint64_t kListedKeysMax = engine::Digest::kBucketsMax / 4;

}  // namespace

void ConsistencyCheck::OnOwnDigest(engine::TakenDigest taken, MonoTime now) {
  if (!round_ || taken.request.round != round_->request.round) return;
  round_->index = taken.index;
  round_->digests[state_.id] = std::move(taken.digest);
  if (state_.unverified) round_->unverified.insert(state_.id);
  round_->deadline = now + std::max(5 * options_.link_timeout, 2 * (now - round_->began));
}

// Records a node's digest for the current round. A voter's report is ignored unless it comes from
// the voter itself. Only read replicas may report through another node.
void ConsistencyCheck::OnReport(NodeId sender, const DigestReport& report) {
  if (!round_ || report.epoch != master_.epoch() || report.round != round_->request.round ||
      report.id == state_.id)
    return;
  if (!group().IsReader(report.id) && (report.id != sender || !master_.Votes(sender))) return;
  engine::Digest digest = engine::DecodeDigest(report.digest);
  if (digest.algorithm != round_->request.algorithm) return;
  round_->digests[report.id] = std::move(digest);
  if (report.unverified) round_->unverified.insert(report.id);
}

std::optional<CheckReport> ConsistencyCheck::Advance(uint64_t last, const CheckReport& previous,
                                                     MonoTime now, Actions& actions) {
  const bool is_asked = !waiting_.empty() && !(round_ && round_->request.urgent);
  if (is_asked || (!round_ && IsDue(last, previous, now))) {
    served_.swap(waiting_);
    std::erase_if(to_verify_,
                  [&](NodeId id) { return IsReady(id) || !master_.replicas().contains(id); });
    BeginRound({.urgent = is_asked || AwaitsRepair(previous)}, now, actions);
  }
  if (!round_ || !HasEnded(now)) return std::nullopt;
  if (!report_ && round_->index == 0) {
    End(absl::AbortedError("the master could not take its digest; try again"), now, actions);
    return std::nullopt;
  }
  if (!report_) {
    report_ = Judge(group(), round_->index, round_->digests, round_->unverified, previous);
    quiet_upto_ = round_->index + 1;
    repeated_ = DifferingCopies(*report_) == DifferingCopies(previous);
  }
  if ((!repeated_ || !served_.empty()) && Locate(now, actions)) return std::nullopt;
  const CheckReport report = *report_;
  actions.push_back(AppendCheckResult{EncodeCheckReport(report)});
  End(report, now, actions);
  return report;
}

// True if the replica `id` can take part in a check now.
bool ConsistencyCheck::IsReady(NodeId id) const {
  const auto it = master_.replicas().find(id);
  return it != master_.replicas().end() && it->second.linked && it->second.formed &&
         group().Names(id);
}

bool ConsistencyCheck::AwaitsRepair(const CheckReport& previous) const {
  return !repeated_ && previous.majority && !DifferingCopies(previous).empty();
}

bool ConsistencyCheck::IsDue(uint64_t last, const CheckReport& previous, MonoTime now) const {
  const bool is_idle = last <= quiet_upto_ && DifferingCopies(previous).empty();
  const absl::Duration period =
      is_idle ? std::max(options_.check_period, kIdlePeriod) : options_.check_period;
  const auto is_syncing = [](const auto& each) {
    return each.second.linked && !each.second.formed;
  };
  const bool may_be_repaired =
      AwaitsRepair(previous) && std::ranges::none_of(master_.replicas(), is_syncing);
  const bool may_be_verified =
      options_.check_period != absl::InfiniteDuration() &&
      std::ranges::any_of(to_verify_, [&](NodeId id) { return IsReady(id); });
  const bool is_early = may_be_repaired || may_be_verified;
  return now - ended_ >= std::min(period, is_early ? kRecheckAfter : period) &&
         group().everybody().size() > 1;
}

void ConsistencyCheck::BeginRound(DigestRequest request, MonoTime now, Actions& actions) {
  request.round = ++rounds_;
  round_ = {.request = request, .began = now};
  actions.push_back(TakeDigest{std::move(request)});
}

bool ConsistencyCheck::HasEnded(MonoTime now) const {
  if (!round_->deadline) return false;
  const auto is_awaited = [&](const Member& member) {
    if (round_->digests.contains(member.id)) return false;
    // Also wait for a node that the master does not track, because it may be chained to another
    // replica.
    return IsReady(member.id) || !master_.replicas().contains(member.id);
  };
  return round_->index == 0 || now >= *round_->deadline ||
         std::ranges::none_of(group().everybody(), is_awaited);
}

// Adds the differing keys to the report or, if they are not known yet, starts a more detailed
// round. Returns true if it started a round.
bool ConsistencyCheck::Locate(MonoTime now, Actions& actions) {
  if (round_->index == 0) return false;
  const auto differing = DifferingBuckets(round_->digests);
  if (differing.empty()) return false;
  const int depth = round_->request.depth;
  DigestRequest next{.urgent = true, .bits = depth};
  uint64_t keys = 0;
  report_->keys.clear();
  for (const auto& [prefix, bucket] : differing) {
    if (next.prefixes.size() == CheckReport::kMaxKeys) break;
    next.prefixes.push_back(prefix);
    keys += bucket.keys;
    if (depth == DigestRequest::kKeyDepth && bucket.keys > 0)
      report_->keys.push_back({bucket.database, bucket.key});
  }
  if (depth == DigestRequest::kKeyDepth) return false;
  next.depth = keys <= kListedKeysMax ? DigestRequest::kKeyDepth : depth + 8;
  ++quiet_upto_;
  BeginRound(std::move(next), now, actions);
  return true;
}

void ConsistencyCheck::End(const absl::StatusOr<CheckReport>& result, MonoTime now,
                           Actions& actions) {
  for (const Token token : std::exchange(served_, {}))
    actions.push_back(AnswerCheck{token, result});
  round_.reset();
  report_.reset();
  ended_ = now;
}

void ConsistencyCheck::Abandon(Actions& actions) {
  served_.insert(served_.end(), waiting_.begin(), waiting_.end());
  End(absl::AbortedError("the master changed during the check; try again"), ended_, actions);
}

}  // namespace vigil::replication
