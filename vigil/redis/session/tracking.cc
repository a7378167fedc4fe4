#include "vigil/redis/session/tracking.h"

#include <algorithm>
#include <utility>

#include "vigil/redis/resp/reply.h"

namespace vigil::redis {
namespace {

// Beyond this, clients are told to drop keys that have not changed. It is about
// Redis' million keys.
constexpr size_t kTrackedBytesMax = 256 << 20;
constexpr size_t kTrackedKeyOverhead = 192;

// nullopt: all keys.
void Invalidate(const Tracking::Tracker& tracker,
                std::optional<std::string_view> key) {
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
  key ? reply.Bulks(std::initializer_list<std::string_view>{*key})
      : reply.Null();
  receiver.Push(encoded, tracker.output_bytes_max);
}

}  // namespace

absl::Status Tracking::Start(Node& node, Tracker tracker) {
  const std::lock_guard watch_lock(watch_mutex_);
  if (!watch_) {
    auto started =
        node.Watch({.values = false, .uncommitted = true},
                   [this](const ChangeBatch& batch) { OnChanges(batch); });
    if (!started.ok()) return started.status();
    watch_ = *std::move(started);
  }
  const std::lock_guard lock(mutex_);
  const uint64_t client = tracker.client->id();
  trackers_[client] = std::move(tracker);
  return absl::OkStatus();
}

void Tracking::Stop(uint64_t client) {
  const std::lock_guard watch_lock(watch_mutex_);
  {
    const std::lock_guard lock(mutex_);
    trackers_.erase(client);
    if (!trackers_.empty()) return;
    keys_.clear();
    key_bytes_ = 0;
  }
  watch_.reset();
}

void Tracking::Remember(uint64_t client, std::string_view key) {
  const std::lock_guard lock(mutex_);
  while (key_bytes_ > kTrackedBytesMax) {
    const auto next = keys_.upper_bound(key);
    Forget(next == keys_.end() ? keys_.begin() : next);
  }
  const auto [entry, is_new] = keys_.try_emplace(std::string(key));
  if (is_new) key_bytes_ += key.size() + kTrackedKeyOverhead;
  std::set<uint64_t>& readers = entry->second;
  // Clients that have left must not pile up behind a key that never changes.
  if (readers.insert(client).second && readers.size() > 2 * trackers_.size())
    std::erase_if(readers,
                  [this](uint64_t id) { return !trackers_.contains(id); });
}

void Tracking::Forget(Keys::iterator key) {
  for (const uint64_t reader : key->second) {
    if (const auto found = trackers_.find(reader); found != trackers_.end())
      Invalidate(found->second, key->first);
  }
  key_bytes_ -= key->first.size() + kTrackedKeyOverhead;
  keys_.erase(key);
}

void Tracking::OnChanges(const ChangeBatch& batch) {
  const std::lock_guard lock(mutex_);
  const auto forget_all = [this] {
    for (const auto& [id, tracker] : trackers_)
      Invalidate(tracker, std::nullopt);
    keys_.clear();
    key_bytes_ = 0;
  };
  if (batch.gap) forget_all();
  for (const Change& change : batch.changes) {
    if (change.kind == ChangeKind::kFlushed ||
        change.kind == ChangeKind::kSwapped) {
      forget_all();
      continue;
    }
    if (const auto read = keys_.find(change.key); read != keys_.end())
      Forget(read);
    for (const auto& [id, tracker] : trackers_) {
      if (std::ranges::any_of(tracker.prefixes, [&](const std::string& prefix) {
            return change.key.starts_with(prefix);
          }))
        Invalidate(tracker, change.key);
    }
  }
}

}  // namespace vigil::redis
