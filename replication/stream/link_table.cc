#include "replication/stream/link_table.h"

#include <utility>

#include "absl/container/inlined_vector.h"
#include "replication/protocol/configuration.h"

namespace vigil::replication {

LinkId LinkTable::Accept(std::shared_ptr<Link> link) {
  MutexLock lock(mu_);
  if (closed_) link->Close();
  const MonoTime hello_by = clock_.Mono() + options_.first_message_timeout();
  inbound_.emplace(++accepted_,
                   Inbound{.link = std::move(link), .hello_by = hello_by});
  return accepted_;
}

void LinkTable::Dial(LinkId link, const std::string& address, Hello hello) {
  outbound_[link] =
      std::make_unique<AckSender>(transport_.Dial(address, link, handler_),
                                  std::move(hello), options_.heartbeat);
}

void LinkTable::Feed(replication::Feed feed) {
  MutexLock lock(mu_);
  const auto it = inbound_.find(feed.link);
  if (it == inbound_.end() || it->second.feeder) return;
  it->second.feeder = std::make_shared<Feeder>(
      options_, it->second.link, std::move(feed), engine_, clock_, marks_);
}

std::shared_ptr<Feeder> LinkTable::FeederOf(LinkId link) {
  MutexLock lock(mu_);
  const auto it = inbound_.find(link);
  return it == inbound_.end() ? nullptr : it->second.feeder;
}

void LinkTable::FeedKeys(LinkId link, RewindKeys keys) {
  if (const auto feeder = FeederOf(link)) feeder->Put(std::move(keys));
}

void LinkTable::TellRead(LinkId link, uint64_t read, uint64_t index) {
  if (const auto feeder = FeederOf(link)) feeder->log().TellRead(read, index);
}

void LinkTable::Acknowledged(LinkId link, uint64_t held, uint64_t seen) {
  if (const auto feeder = FeederOf(link))
    feeder->log().Acknowledged(held, seen);
}

void LinkTable::SendLogNow() {
  absl::InlinedVector<std::shared_ptr<Feeder>, kMembersMax> feeders;
  {
    MutexLock lock(mu_);
    for (const auto& [id, inbound] : inbound_) {
      if (inbound.feeder) feeders.push_back(inbound.feeder);
    }
  }
  for (const auto& feeder : feeders) feeder->log().FlushNow();
}

void LinkTable::SendToQuorumNow() {
  absl::InlinedVector<std::shared_ptr<Feeder>, kMembersMax> feeders;
  {
    MutexLock lock(mu_);
    for (const LinkId link : quick_) {
      const auto it = inbound_.find(link);
      if (it != inbound_.end() && it->second.feeder)
        feeders.push_back(it->second.feeder);
    }
    // One of these streams has just ended, so the others are no quorum.
    if (feeders.size() < quick_.size()) feeders.clear();
  }
  if (feeders.empty()) return SendLogNow();
  for (const auto& feeder : feeders) feeder->log().FlushNow();
}

void LinkTable::SetQuick(const std::vector<LinkId>& quick) {
  MutexLock lock(mu_);
  quick_ = quick;
}

void LinkTable::SendKeys(LinkId link, RewindKeys keys) {
  const auto it = outbound_.find(link);
  if (it != outbound_.end()) it->second->Send(std::move(keys));
}

void LinkTable::SendAck(LinkId link, const ReplicaAck& ack) {
  const auto it = outbound_.find(link);
  if (it != outbound_.end()) it->second->Send(ack);
}

void LinkTable::Close(LinkId link) {
  if (auto sender = outbound_.extract(link)) {
    sender.mapped()->Close();
    closing_senders_.insert(std::move(sender));
    return;
  }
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
  if (auto sender = closing_senders_.extract(link)) {
    ending_senders_.push_back(std::move(sender.mapped()));
  }
}

void LinkTable::Reap() {
  ending_senders_.clear();
  std::erase_if(ending_feeders_, [](const auto& f) { return f->done(); });
  std::vector<LinkId> mute;
  {
    MutexLock lock(mu_);
    for (const auto& [id, inbound] : inbound_) {
      if (!inbound.feeder && clock_.Mono() > inbound.hello_by)
        mute.push_back(id);
    }
  }
  for (const LinkId link : mute) Close(link);
}

void LinkTable::CloseAll() {
  outbound_.clear();
  closing_senders_.clear();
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
