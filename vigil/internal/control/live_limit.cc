#include "vigil/internal/control/live_limit.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "vigil/internal/option_table.h"

namespace vigil {
namespace {

// It belongs to the data, so a backup keeps it.
constexpr char kLimitMeta[] = "memory_limit";

// The record travels to a member in one ping period, and back in another. Any member may be
// the next master, so a majority is enough only when the others are overdue.
constexpr absl::Duration kAwaitAllMembers = absl::Seconds(3);
constexpr absl::Duration kAwaitMajority = absl::Seconds(10);

}  // namespace

LiveLimit::LiveLimit(const Options& opened, Ports ports)
    : ports_(std::move(ports)),
      core_(opened, ports_.engine.ReadMeta(kLimitMeta)),
      saved_(ports_.engine.ReadMeta(kLimitMeta)),
      on_disk_(saved_) {
  const MutexLock lock(mu_);
  Publish();
}

void LiveLimit::Advance() {
  const replication::MemberView own = ports_.member.view();
  const sentinel::Status heard =
      ports_.monitor ? ports_.monitor->status() : sentinel::Status{};
  std::vector<GroupLimit::Peer> peers;
  for (const sentinel::PeerReport& peer : heard.peers) {
    peers.push_back({.text = peer.profile.memory_limit,
                     .member = own.configuration.Find(peer.name) != nullptr,
                     .master = peer.name == own.master,
                     .down = peer.sdown});
  }
  // The sentinel may not know all members yet, and each of them has a say.
  for (const replication::Member& member : own.configuration.voters()) {
    if (member.name != own.name &&
        std::ranges::count(heard.peers, member.name,
                           &sentinel::PeerReport::name) == 0)
      peers.emplace_back();
  }
  std::string news;
  {
    const MutexLock lock(mu_);
    news = core_.Advance(own.role == replication::Role::kMaster, peers);
    peers_ = std::move(peers);
    Publish();
  }
  if (!news.empty()) LogMessage(ports_.logger, LogSeverity::kWarning, news);
}

bool LiveLimit::Change(const Options& options, const OptionChanges& changes) {
  const bool master = ports_.member.view().role == replication::Role::kMaster;
  const MutexLock lock(mu_);
  const bool relied_on = core_.Change(master, options, changes);
  Publish();
  return relied_on;
}

absl::Status LiveLimit::AwaitSaved() {
  using SavedBy = GroupLimit::SavedBy;
  const MonoTime begun = ports_.clock.Mono();
  Advance();  // a member may have been added since the last tick
  saver_.Wake();
  const MutexLock lock(mu_);
  for (const auto& [enough, patience] :
       {std::pair(SavedBy::kMajorityAndAllThatAreUp, kAwaitAllMembers),
        std::pair(SavedBy::kMajority, kAwaitMajority)}) {
    do {
      if (core_.WhoHasSaved(peers_, on_disk_ == published_) >= enough)
        return absl::OkStatus();
    } while (!waits_ended_ && advanced_.WaitUntil(mu_, begun + patience));
  }
  return absl::DeadlineExceededError(
      "the options are in force on this node, but no majority has saved "
      "max_memory and eviction, so a failover may forget them; set them again");
}

void LiveLimit::EndWaits() {
  const MutexLock lock(mu_);
  waits_ended_ = true;
  advanced_.NotifyAll();
}

// Neither call waits. Under the lock, so that the newest values arrive last.
void LiveLimit::Publish() {
  std::string text = core_.Text();
  const bool evicts = core_.evicts() && core_.informed();
  if (published_ != text || evicts_ != evicts)
    ports_.engine.RelaxMemoryLimit(core_.max_memory(), evicts);
  published_ = text;
  evicts_ = evicts;
  if (text == on_disk_) text += GroupLimit::kSavedMark;
  if (ports_.monitor) ports_.monitor->PublishMemoryLimit(std::move(text));
  advanced_.NotifyAll();
}

absl::Status LiveLimit::Save() {
  std::string text;
  {
    const MutexLock lock(mu_);
    if (saved_ == published_) return absl::OkStatus();
    text = saved_ = published_;
    on_disk_.clear();
  }
  if (absl::Status s = ports_.engine.WriteMeta(kLimitMeta, text); !s.ok())
    return s;
  const MutexLock lock(mu_);
  on_disk_ = std::move(text);
  Publish();
  return absl::OkStatus();
}

void LiveLimit::Stop() {
  saver_.Stop();
  Save().IgnoreError();
}

void LiveLimit::Tick() {
  Advance();
  bool changed = false;
  {
    const MutexLock lock(mu_);
    changed = saved_ != published_;
  }
  if (changed) saver_.Wake();
  // The next master may settle it at once.
  if (ports_.member.view().master.empty()) return;
  MemoryStatus status;
  Report(status);
  if (std::exchange(logged_, status.warning) != status.warning &&
      !logged_.empty())
    LogMessage(ports_.logger, LogSeverity::kWarning, logged_);
}

void LiveLimit::Report(MemoryStatus& status) const {
  const MutexLock lock(mu_);
  if (!core_.evicts()) status.policy = NameOf(Eviction::kNoEviction);
  status.warning = core_.Warning();
}

}  // namespace vigil
