#include "vigil/redis/dispatch/clients.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "engine/base/sprintf.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

std::string HostOfClient(const Mailbox& mailbox) {
  const std::string& address = mailbox.peer().address;
  return address.substr(0, address.rfind(':'));
}

}  // namespace

std::shared_ptr<Mailbox> Clients::Add(Peer peer, std::optional<uint64_t> id) {
  const MutexLock lock(mutex_);
  auto mailbox = std::make_shared<Mailbox>(id ? *id : ++last_id_, std::move(peer));
  by_id_[mailbox->id()] = mailbox;
  return mailbox;
}

void Clients::ReserveId(uint64_t id) {
  const MutexLock lock(mutex_);
  last_id_ = std::max(last_id_, id);
}

void Clients::Remove(Mailbox& mailbox) {
  SetMonitor(mailbox, false);
  RemoveUnauthenticated(mailbox);
  const MutexLock lock(mutex_);
  by_id_.erase(mailbox.id());
  evicted_.erase(mailbox.id());
}

std::shared_ptr<Mailbox> Clients::Find(int64_t id) const {
  const MutexLock lock(mutex_);
  const auto found = by_id_.find(static_cast<uint64_t>(id));
  return found == by_id_.end() ? nullptr : found->second;
}

size_t Clients::size() const {
  const MutexLock lock(mutex_);
  return by_id_.size() - evicted_.size();
}

std::vector<std::shared_ptr<Mailbox>> Clients::List() const {
  const MutexLock lock(mutex_);
  std::vector<std::shared_ptr<Mailbox>> list;
  for (const auto& [id, mailbox] : by_id_) list.push_back(mailbox);
  return list;
}

void Clients::AddUnauthenticated(const Mailbox& mailbox) {
  const MutexLock lock(mutex_);
  unauthenticated_[HostOfClient(mailbox)].insert(mailbox.id());
}

void Clients::RemoveUnauthenticated(const Mailbox& mailbox) {
  const MutexLock lock(mutex_);
  const auto host = unauthenticated_.find(HostOfClient(mailbox));
  if (host == unauthenticated_.end()) return;
  host->second.erase(mailbox.id());
  if (host->second.empty()) unauthenticated_.erase(host);
}

bool Clients::EvictUnauthenticated(size_t spared) {
  const MutexLock lock(mutex_);
  size_t count = 0;
  for (const auto& [host, ids] : unauthenticated_) count += ids.size();
  if (count <= spared) return false;
  const auto host = std::ranges::min_element(unauthenticated_, [](const auto& a, const auto& b) {
    if (a.second.size() != b.second.size()) return a.second.size() > b.second.size();
    return *a.second.begin() < *b.second.begin();
  });
  const uint64_t oldest = *host->second.begin();
  evicted_.insert(oldest);
  host->second.erase(oldest);
  if (host->second.empty()) unauthenticated_.erase(host);
  by_id_.at(oldest)->Kill();
  return true;
}

size_t Clients::evicting() const {
  const MutexLock lock(mutex_);
  return evicted_.size();
}

void Clients::WakeAll() const {
  for (const auto& mailbox : List()) mailbox->Post([](Session&) {});
}

void Clients::SetMonitor(Mailbox& mailbox, bool on) {
  const MutexLock lock(mutex_);
  if (on) {
    monitors_.insert(&mailbox);
  } else {
    monitors_.erase(&mailbox);
  }
  monitored_ = !monitors_.empty();
}

void Clients::NotifyMonitors(std::string_view lines, size_t max_output_bytes) {
  const MutexLock lock(mutex_);
  for (Mailbox* monitor : monitors_) monitor->Push(lines, max_output_bytes);
}

void Clients::Pause(absl::Time now, absl::Time until, bool all) {
  const MutexLock lock(mutex_);
  pause_all_ = all || PausedUntil(false) > now;
  pause_end_ms_ = std::max(pause_end_ms_.load(), absl::ToUnixMillis(until));
}

void Clients::Unpause() {
  pause_end_ms_ = 0;
  WakeAll();
}

std::string ClientLine(const Mailbox& client, absl::Time now) {
  const ClientInfo info = client.info();
  const Peer& peer = client.peer();
  std::string flags;
  if (info.monitor) flags += 'O';
  if (info.is_subscriber()) flags += 'P';
  if (info.queued >= 0) flags += 'x';
  if (info.blocked || info.paused) flags += 'b';
  if (peer.is_unix) flags += 'U';
  if (info.no_evict) flags += 'e';
  if (info.no_touch) flags += 'T';
  const ClientLibrary library = client.library();
  return Sprintf(
      "id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d "
      "sub=%d psub=%d ssub=%d multi=%d watch=%d qbuf=%d qbuf-free=0 argv-mem=0 "
      "multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=%d tot-mem=%d events=r cmd=%s "
      "user=%s redir=-1 resp=%d lib-name=%s lib-ver=%s\n",
      client.id(), peer.address, peer.local_address, peer.descriptor, info.name,
      absl::ToInt64Seconds(now - info.connected_at), absl::ToInt64Seconds(now - info.active_at),
      flags.empty() ? "N" : flags, info.database, info.channels, info.patterns, info.shard_channels,
      info.queued, info.watched, info.input_bytes, info.output_bytes,
      info.input_bytes + info.output_bytes, info.last_command ? info.last_command->name : "NULL",
      info.user, info.protocol, library.name, library.version);
}

std::string MonitorLine(int database, std::string_view source, const RedisCommand& command,
                        Arguments arguments) {
  const int64_t now = absl::ToUnixMicros(absl::Now());
  std::string line =
      Sprintf("+%d.%06d [%d %s]", now / 1'000'000, now % 1'000'000, database, std::string(source));
  for (size_t i = 0; i < arguments.size(); ++i) {
    line += ' ';
    line += Quoted(i > 0 && command.has(kSensitive) ? "(redacted)" : arguments[i]);
  }
  return line + "\r\n";
}

}  // namespace vigil::redis
