#include "replication/stream/link_table.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/algorithm/container.h"

namespace vigil::replication {

void LinkTable::SetOptions(const Options& options) {
  for (const auto& [id, sender] : outbound_) sender->set_keepalive_period(options.tick());
  MutexLock lock(mu_);
  options_ = options;
}

LinkId LinkTable::Accept(std::shared_ptr<Link> link) {
  MutexLock lock(mu_);
  if (closed_) link->Close();
  const MonoTime welcome_by = clock_.Mono() + options_.first_message_timeout();
  inbound_.emplace(++accepted_, Inbound{.link = std::move(link), .welcome_by = welcome_by});
  return accepted_;
}

void LinkTable::Execute(Dial action) {
  absl::Duration keepalive_period;
  {
    MutexLock lock(mu_);
    keepalive_period = options_.tick();
  }
  outbound_[action.link] =
      std::make_unique<AckSender>(transport_.Dial(action.address, action.link, handler_),
                                  std::move(action.hello), keepalive_period);
}

void LinkTable::Execute(Feed action) {
  MutexLock lock(mu_);
  const auto it = inbound_.find(action.link);
  if (it == inbound_.end() || it->second.feeder) return;
  // After a Welcome, cancel the deadline for closing the stream. After a refusal, restart it, so
  // that the replica can close the stream itself. Closing it now could discard the Refused message.
  it->second.welcome_by = std::holds_alternative<Welcome>(action.answer)
                              ? MonoTime::InfiniteFuture()
                              : clock_.Mono() + options_.first_message_timeout();
  it->second.nonce = action.nonce;
  it->second.feeder = std::make_shared<Feeder>(it->second.link, std::move(action),
                                               options_.message_bytes, engine_, clock_, marks_);
  engine_.progress().Notify();  // Wake the replicator's thread, which must now call Pace().
}

LinkTable::FeederList LinkTable::Feeders(bool quick) const {
  FeederList feeders;
  MutexLock lock(mu_);
  for (const auto& [id, inbound] : inbound_) {
    if (!inbound.feeder) continue;
    if (!quick || (quick_.empty() ? inbound.feeder->votes() : absl::c_linear_search(quick_, id)))
      feeders.push_back(inbound.feeder);
  }
  return feeders;
}

std::shared_ptr<Feeder> LinkTable::FeederOf(LinkId link) {
  MutexLock lock(mu_);
  const auto it = inbound_.find(link);
  return it == inbound_.end() ? nullptr : it->second.feeder;
}

void LinkTable::Execute(FeedKeys action) {
  if (const auto feeder = FeederOf(action.link)) feeder->Put(std::move(action.keys));
}

void LinkTable::Execute(SendReadIndex action) {
  const auto feeder = FeederOf(action.link);
  if (!feeder) return;
  {
    MutexLock lock(mu_);
    inbound_.at(action.link).waits_until = clock_.Mono() + kPaceMax;
  }
  feeder->SendReadIndex({action.read, action.index});
}

void LinkTable::Acknowledged(LinkId link, const ReplicaAck& ack) {
  if (const auto feeder = FeederOf(link)) feeder->Acknowledged(ack);
}

MonoTime LinkTable::Pace(absl::Duration heartbeat, absl::Duration early) {
  const MonoTime now = clock_.Mono();
  MonoTime again = MonoTime::InfiniteFuture();
  absl::Duration pace = kPace;
  FeederList feeders;
  {
    MutexLock lock(mu_);
    if (batches_ > 0) {
      deferred_since_ = std::min(deferred_since_, now);
      if (now - deferred_since_ < kPaceMax) return now + kPace;
    }
    deferred_since_ = MonoTime::InfiniteFuture();
    if (now < slow_until_) pace = slow_pace_;
    const bool paces_all = now >= non_voters_due_;
    if (paces_all) non_voters_due_ = now + kPaceMax;
    for (const auto& [id, inbound] : inbound_) {
      if (!inbound.feeder) continue;
      if (paces_all || inbound.feeder->votes() || now < inbound.waits_until) {
        feeders.push_back(inbound.feeder);
      } else {
        again = non_voters_due_;
      }
    }
  }
  for (const auto& feeder : feeders) {
    const absl::Duration silence = feeder->votes() ? heartbeat : kReaderHeartbeats * heartbeat;
    if (!feeder->Pace(silence - early, pace)) again = std::min(again, now + kPace);
  }
  return again;
}

void LinkTable::SendToVotersNow() {
  for (const auto& feeder : Feeders()) {
    if (feeder->votes()) feeder->FlushNow();
  }
}

void LinkTable::SendLogNow() {
  for (const auto& feeder : Feeders()) feeder->FlushNow();
}

void LinkTable::SendToQuorumNow() {
  for (const auto& feeder : Feeders(/*quick=*/true)) feeder->FlushNow();
}

bool LinkTable::SendLogTo(uint64_t nonce, std::string attachment, bool acknowledge,
                          absl::Duration back_in) {
  const MonoTime now = clock_.Mono();
  std::shared_ptr<Feeder> newest;
  {
    MutexLock lock(mu_);
    if (2 * back_in > kPace) {
      slow_pace_ = std::min(2 * back_in, kPaceMax);
      slow_until_ = now + slow_pace_;
    }
    for (auto& [id, inbound] : inbound_) {
      if (inbound.nonce != nonce) continue;
      newest = inbound.feeder;
      inbound.waits_until = now + kPaceMax;
    }
  }
  if (newest) return newest->SendWith(std::move(attachment), acknowledge);
  // The replica is not connected to this node, so send to all replicas. One of them may relay to
  // it.
  SendLogNow();
  return false;
}

void LinkTable::SetNonVoters(const std::vector<LinkId>& links) {
  MutexLock lock(mu_);
  for (const auto& [id, inbound] : inbound_) {
    if (inbound.feeder) inbound.feeder->set_votes(!absl::c_linear_search(links, id));
  }
}

void LinkTable::SetOutOfSync(const std::vector<LinkId>& links) {
  MutexLock lock(mu_);
  for (const auto& [id, inbound] : inbound_) {
    if (inbound.feeder) inbound.feeder->set_in_sync(!absl::c_linear_search(links, id));
  }
}

void LinkTable::SetQuick(const std::vector<LinkId>& quick) {
  MutexLock lock(mu_);
  quick_ = quick;
}

void LinkTable::Execute(SendToMaster action) {
  const auto it = outbound_.find(action.link);
  if (it != outbound_.end()) it->second->Queue(std::move(action.message));
}

void LinkTable::Execute(SendAck action) {
  const auto it = outbound_.find(action.link);
  if (it != outbound_.end()) it->second->Send(action.ack);
}

void LinkTable::KeepAlive(LinkId link, absl::Duration patience) {
  if (const auto it = outbound_.find(link); it != outbound_.end()) it->second->KeepAlive(patience);
}

void LinkTable::Close(LinkId link) {
  if (const auto it = outbound_.find(link); it != outbound_.end()) return it->second->Close();
  Inbound inbound;
  {
    MutexLock lock(mu_);
    if (auto node = inbound_.extract(link)) inbound = std::move(node.mapped());
  }
  if (inbound.link) inbound.link->Close();
  if (inbound.feeder) {
    inbound.feeder->Close();
    ending_feeders_.push_back(std::move(inbound.feeder));
  }
}

void LinkTable::OnClosed(LinkId link) {
  Close(link);
  if (auto sender = outbound_.extract(link)) ending_senders_.push_back(std::move(sender.mapped()));
}

void LinkTable::Reap() {
  ending_senders_.clear();
  std::erase_if(ending_feeders_, [](const auto& f) { return f->done(); });
  std::vector<LinkId> late;
  {
    MutexLock lock(mu_);
    for (const auto& [id, inbound] : inbound_) {
      if (clock_.Mono() > inbound.welcome_by) late.push_back(id);
    }
  }
  for (const LinkId link : late) Close(link);
}

void LinkTable::CloseAll() {
  outbound_.clear();
  ending_senders_.clear();
  ending_feeders_.clear();
  std::map<LinkId, Inbound> inbound;
  {
    MutexLock lock(mu_);
    closed_ = true;
    inbound.swap(inbound_);
  }
  for (auto& [id, link] : inbound) link.link->Close();
}

}  // namespace vigil::replication
