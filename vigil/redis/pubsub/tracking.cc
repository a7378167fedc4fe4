#include "vigil/redis/pubsub/tracking.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "vigil/redis/resp/reply.h"

namespace vigil::redis {
namespace {

// Beyond this, clients are told to drop keys that have not changed. It is about
// Redis' million keys.
constexpr size_t kTrackedBytesMax = 256 << 20;
constexpr size_t kTrackedKeyOverhead = 192;

// No `keys`: all.
void Invalidate(const Tracking::Tracker& tracker,
                const std::set<std::string_view>& keys) {
  const std::shared_ptr<Mailbox> told = tracker.told.lock();
  Mailbox& receiver = told ? *told : *tracker.client;
  const ClientInfo info = receiver.info();
  // In RESP2 only a subscriber can tell a message from a reply.
  if (info.protocol == 2 &&
      (&receiver == tracker.client.get() || !info.is_subscriber()))
    return;
  std::string encoded;
  Reply reply(encoded, info.protocol);
  reply.Push(info.protocol == 2 ? 3 : 2);
  if (!told) {
    reply.Bulk("tracking-redir-broken");
    reply.Integer(tracker.told_id);
    return receiver.Push(encoded, tracker.output_bytes_max);
  }
  if (info.protocol == 2) reply.Bulk("message");
  reply.Bulk(info.protocol == 2 ? "__redis__:invalidate" : "invalidate");
  keys.empty() ? reply.Null() : reply.Bulks(keys);
  receiver.Push(encoded, tracker.output_bytes_max);
}

}  // namespace

absl::Status Tracking::Start(Node& node, Tracker tracker) {
  const MutexLock watch_lock(watch_mutex_);
  if (!watch_) {
    // A client caches what it reads here, so old changes concern it, too.
    auto started = node.Watch(
        {.values = false, .uncommitted = true, .from_local_data = true},
        [this](const ChangeBatch& batch) { OnChanges(batch); });
    if (!started.ok()) return started.status();
    watch_ = *std::move(started);
  }
  const MutexLock lock(mutex_);
  const uint64_t client = tracker.client->id();
  trackers_[client] = std::move(tracker);
  return absl::OkStatus();
}

void Tracking::Stop(uint64_t client) {
  const MutexLock watch_lock(watch_mutex_);
  {
    const MutexLock lock(mutex_);
    trackers_.erase(client);
    if (!trackers_.empty()) return;
    keys_.clear();
    key_bytes_ = 0;
  }
  watch_.reset();
}

void Tracking::Remember(uint64_t client, std::string_view key) {
  const MutexLock lock(mutex_);
  while (key_bytes_ > kTrackedBytesMax) {
    const auto next = keys_.upper_bound(key);
    Forget(next == keys_.end() ? keys_.begin() : next);
  }
  const auto [entry, is_new] = keys_.try_emplace(std::string(key));
  if (is_new) key_bytes_ += key.size() + kTrackedKeyOverhead;
  std::set<uint64_t>& readers = entry->second;
  // Clients that have left must not pile up behind a key that never changes.
  if (!readers.insert(client).second || readers.size() <= 2 * trackers_.size())
    return;
  for (auto id = readers.begin(); id != readers.end();)
    id = trackers_.contains(*id) ? std::next(id) : readers.erase(id);
}

void Tracking::Forget(Keys::iterator key) {
  for (const uint64_t reader : key->second) {
    if (const auto found = trackers_.find(reader); found != trackers_.end())
      Invalidate(found->second, {key->first});
  }
  key_bytes_ -= key->first.size() + kTrackedKeyOverhead;
  keys_.erase(key);
}

void Tracking::ForgetAll() {
  for (const auto& [id, tracker] : trackers_) Invalidate(tracker, {});
  keys_.clear();
  key_bytes_ = 0;
}

void Tracking::OnChanges(const ChangeBatch& batch) {
  const MutexLock lock(mutex_);
  if (batch.gap) ForgetAll();
  std::set<std::string_view> changed;  // by the record at `index`
  uint64_t index = 0;
  for (const Change& change : batch.changes) {
    if (std::exchange(index, change.index) != change.index)
      Broadcast(std::exchange(changed, {}));
    if (change.kind == ChangeKind::kFlushed ||
        change.kind == ChangeKind::kSwapped) {
      ForgetAll();
      continue;
    }
    if (const auto read = keys_.find(change.key); read != keys_.end())
      Forget(read);
    changed.insert(change.key);
  }
  Broadcast(changed);
}

// As in Redis, one message for each prefix.
void Tracking::Broadcast(const std::set<std::string_view>& changed) {
  for (const auto& [id, tracker] : trackers_) {
    for (const std::string& prefix : tracker.prefixes) {
      const auto first = changed.lower_bound(prefix);
      const auto end = std::find_if_not(
          first, changed.end(),
          [&](std::string_view key) { return key.starts_with(prefix); });
      if (first != end) Invalidate(tracker, {first, end});
    }
  }
}

}  // namespace vigil::redis
