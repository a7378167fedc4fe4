#include "vigil/control/live_limit.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "vigil/config/option_table.h"

namespace vigil {
namespace {

// It belongs to the data, so a backup keeps it.
constexpr char kLimitMeta[] = "memory_limit";

}  // namespace

LiveLimit::LiveLimit(const Options& opened, Ports ports)
    : ports_(std::move(ports)),
      core_(opened, ports_.engine.ReadMeta(kLimitMeta)),
      saved_(ports_.engine.ReadMeta(kLimitMeta)) {
  const MutexLock lock(mu_);
  Publish();
}

void LiveLimit::Advance() {
  const replication::MemberView own = ports_.member.view();
  const sentinel::Status heard =
      ports_.monitor ? ports_.monitor->status() : sentinel::Status{};
  std::vector<GroupLimit::Peer> peers;
  for (const sentinel::PeerStatus& peer : heard.peers) {
    peers.push_back({.text = peer.profile.memory_limit,
                     .member = own.configuration.Find(peer.name) != nullptr,
                     .master = peer.name == own.master});
  }
  // The sentinel may not know all members yet, and each of them has a say.
  for (const replication::Member& member : own.configuration.voters()) {
    if (member.name != own.name &&
        std::ranges::count(heard.peers, member.name,
                           &sentinel::PeerStatus::name) == 0)
      peers.emplace_back();
  }
  std::string news;
  {
    const MutexLock lock(mu_);
    news = core_.Advance(own.role == replication::Role::kMaster, peers);
    Publish();
  }
  if (!news.empty()) LogMessage(ports_.logger, LogLevel::kWarning, news);
}

void LiveLimit::Change(const Options& options, const OptionChanges& changes) {
  const bool master = ports_.member.view().role == replication::Role::kMaster;
  const MutexLock lock(mu_);
  core_.Change(master, options, changes);
  Publish();
}

// Neither call waits. Under the lock, so that the newest values arrive last.
void LiveLimit::Publish() {
  std::string text = core_.Text();
  if (text == published_) return;
  published_ = text;
  ports_.engine.RelaxMemoryLimit(core_.max_memory(), core_.evicts());
  if (ports_.monitor) ports_.monitor->PublishMemoryLimit(std::move(text));
}

absl::Status LiveLimit::Save() {
  std::string text;
  {
    const MutexLock lock(mu_);
    if (saved_ == published_) return absl::OkStatus();
    text = saved_ = published_;
  }
  return ports_.engine.WriteMeta(kLimitMeta, text);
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
    LogMessage(ports_.logger, LogLevel::kWarning, logged_);
}

void LiveLimit::Report(MemoryStatus& status) const {
  const MutexLock lock(mu_);
  if (!core_.evicts()) status.policy = NameOf(Eviction::kNoEviction);
  status.warning = core_.Warning();
}

}  // namespace vigil
