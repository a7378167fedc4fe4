#include "replication/core/upstream.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::replication {
namespace {

// The maximum is below the ten seconds without a stream after which a CacheNode starts over.
constexpr absl::Duration kFullSyncBackOffMin = absl::Seconds(1);
constexpr absl::Duration kFullSyncBackOffMax = absl::Seconds(8);
// Full syncs that are this far apart do not back off.
constexpr absl::Duration kFullSyncsUnrelatedAfter = absl::Minutes(1);

}  // namespace

void Upstream::SetMaster(const ReplicaOfRequest& master) {
  assert(link_ == 0);
  master_ = master;
  full_sync_at_.reset();
  ResetTimeout();
  ResetBackOff();
}

bool Upstream::MayChain(MonoTime now) const {
  const std::string& from = options_.replicate_from;
  return !from.empty() && from != master_.master_address && now >= chain_at_;
}

void Upstream::Connect(Hello hello, MonoTime now, Actions& actions) {
  assert(link_ == 0);
  chained_ = hello.chained;
  link_ = kOutboundLink | ++links_dialled_;
  heard_ = now;
  actions.push_back(Dial{link_, chained_ ? relay() : master_.master_address, std::move(hello)});
}

void Upstream::Close(std::string_view why, Actions& actions) {
  if (link_ == 0) return;
  actions.push_back(CloseLink{std::exchange(link_, 0), std::string(why)});
}

void Upstream::BackOff(MonoTime now) {
  if (chained_) {
    chain_at_ = now + chain_back_off_;
    chain_back_off_ = std::min(chain_back_off_ * 2, kChainBackOffMax);
  }
  // Add jitter, so that the replicas do not all dial a returning master at the same time.
  redial_at_ = now + random_.Between(back_off_ / 2, back_off_);
  if (full_sync_at_) redial_at_ = std::max(redial_at_, *full_sync_at_ + full_sync_back_off_);
  back_off_ = std::min(back_off_ * 2, options_.redial_max);
}

void Upstream::OnFullSync(MonoTime now) {
  const bool repeats = full_sync_at_ && now - *full_sync_at_ < kFullSyncsUnrelatedAfter;
  full_sync_at_ = now;
  full_sync_back_off_ =
      repeats ? std::clamp(2 * full_sync_back_off_, kFullSyncBackOffMin, kFullSyncBackOffMax)
              : absl::ZeroDuration();
}

bool Upstream::IsSilent(bool welcomed, MonoTime now) const {
  return now - heard_ > (welcomed || chained_ ? timeout_ : options_.first_message_timeout());
}

void Upstream::ExtendTimeout() {
  // Do not extend the timeout for a relaying replica, because the master is dialled next.
  if (chained_) return;
  timeout_ = std::min(2 * timeout_, kTimeoutFactorMax * options_.link_timeout);
}

std::string Upstream::Describe() const {
  if (chained_) return relay();
  return absl::StrCat("master '", master_.master_name, "' at ", master_.master_address);
}

const std::string& Upstream::relay() const {
  return master_.relay.empty() ? options_.replicate_from : master_.relay;
}

}  // namespace vigil::replication
