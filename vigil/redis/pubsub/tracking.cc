#include "vigil/redis/pubsub/tracking.h"

#include <iterator>
#include <new>
#include <utility>

#include "vigil/internal/hooks.h"
#include "vigil/redis/resp/reply.h"

namespace vigil::redis {
namespace {

// The memory limit for tracked keys, which roughly matches Redis' limit of a million keys. Above
// the limit, keys are invalidated although they have not changed.
constexpr size_t kTrackedBytesMax = 256 << 20;
constexpr size_t kTrackedKeyOverhead = 192;

// Sends an invalidation of `keys`. An empty set invalidates all keys.
void Invalidate(const Tracking::Tracker& tracker, const std::set<std::string>& keys) {
  const std::shared_ptr<Mailbox> recipient = tracker.recipient.lock();
  Mailbox& receiver = recipient ? *recipient : *tracker.client;
  const ClientInfo info = receiver.info();
  // In RESP2, send the invalidation only to a REDIRECT target that is subscribed. Any other
  // connection would mistake it for a reply.
  if (info.protocol == 2 && (&receiver == tracker.client.get() || !info.is_subscriber())) return;
  std::string encoded;
  Reply reply(encoded, info.protocol);
  reply.Push(info.protocol == 2 ? 3 : 2);
  if (!recipient) {
    reply.Bulk("tracking-redir-broken");
    reply.Integer(tracker.recipient_id);
    return receiver.Push(encoded, tracker.max_output_bytes);
  }
  if (info.protocol == 2) reply.Bulk("message");
  reply.Bulk(info.protocol == 2 ? "__redis__:invalidate" : "invalidate");
  if (keys.empty()) {
    reply.Null();
  } else {
    reply.Bulks(keys);
  }
  receiver.Push(encoded, tracker.max_output_bytes);
}

}  // namespace

void Tracking::Start(Node* node, CacheNode* cache_node, Tracker tracker) {
  const MutexLock watch_lock(watch_mutex_);
  const auto listener = std::bind_front(&Tracking::OnChange, this);
  if (!watch_)
    watch_ = node ? Hooks(*node).ListenToKeys(listener) : ListenToKeys(*cache_node, listener);
  const MutexLock lock(mutex_);
  const uint64_t client = tracker.client->id();
  const Tracker& started = trackers_[client] = std::move(tracker);
  for (const std::string& prefix : started.prefixes) prefixes_[prefix][client].reset();
}

void Tracking::Stop(uint64_t client) {
  const MutexLock watch_lock(watch_mutex_);
  {
    const MutexLock lock(mutex_);
    trackers_.erase(client);
    for (auto each = prefixes_.begin(); each != prefixes_.end();) {
      each->second.erase(client);
      each = each->second.empty() ? prefixes_.erase(each) : std::next(each);
    }
    if (!trackers_.empty()) return;
    keys_.clear();
    key_bytes_ = 0;
  }
  watch_.reset();
}

void Tracking::InvalidateAll(uint64_t client) {
  const MutexLock lock(mutex_);
  Invalidate(trackers_.at(client), {});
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
  // Remove disconnected clients now and then, or their ids would pile up on a key that never
  // changes.
  if (!readers.insert(client).second || readers.size() <= 2 * trackers_.size()) return;
  for (auto id = readers.begin(); id != readers.end();)
    id = trackers_.contains(*id) ? std::next(id) : readers.erase(id);
}

// Invalidates `key` for its readers, and stops tracking the key for them. `except` is the id of the
// client that wrote the key if that client uses NOLOOP, and otherwise 0. That client gets no
// invalidation. It also stays a reader, because its transaction may have read the new value.
void Tracking::Forget(Keys::iterator key, uint64_t except) {
  for (const uint64_t reader : key->second) {
    const auto found = trackers_.find(reader);
    if (found != trackers_.end() && reader != except) Invalidate(found->second, {key->first});
  }
  if (key->second.contains(except)) {
    key->second = {except};
    return;
  }
  key_bytes_ -= key->first.size() + kTrackedKeyOverhead;
  keys_.erase(key);
}

void Tracking::ForgetAll() {
  // Invalidate all keys only once per transaction, unless keys were read in between. FLUSHALL would
  // otherwise send one invalidation for each database.
  if (flush_ == Flush::kNotified && keys_.empty()) return;
  if (flush_ == Flush::kNotYet) flush_ = Flush::kNotified;
  for (const auto& [id, tracker] : trackers_) Invalidate(tracker, {});
  keys_.clear();
  key_bytes_ = 0;
}

void Tracking::OnChange(std::optional<std::string_view> key, bool by_command, bool of_cache) {
  const MutexLock lock(mutex_);
  const uint64_t except = by_command ? writer_ : 0;
  try {
    if (!key) return ForgetAll();
    if (const auto read = keys_.find(*key); read != keys_.end()) Forget(read, except);
    if (!of_cache) Broadcast(*key, except);
  } catch (const std::bad_alloc&) {
    // Memory ran out, so an invalidation may have been lost. Disconnect all tracking clients, which
    // makes them drop their caches.
    for (const auto& [id, tracker] : trackers_) {
      try {
        tracker.client->Kill();
      } catch (const std::bad_alloc&) {
        // Ignore the failure: Kill() has already marked the session, which ends at its next
        // command.
      }
    }
  }
}

// Queues an invalidation of `key` for each BCAST client with a matching prefix, other than
// `except`. As in Redis, a client gets one batched message per prefix and event loop iteration.
void Tracking::Broadcast(std::string_view key, uint64_t except) {
  for (auto& [prefix, batches] : prefixes_) {
    if (!key.starts_with(prefix)) continue;
    for (auto& [client, open] : batches) {
      if (client == except) continue;
      std::shared_ptr<Batch> batch = open.lock();
      if (!batch || batch->empty()) {
        open = batch = std::make_shared<Batch>();
        const Tracker& tracker = trackers_.at(client);
        const std::shared_ptr<Mailbox> recipient = tracker.recipient.lock();
        (recipient ? recipient : tracker.client)->Post([this, id = client, batch](Session&) {
          SendBatch(id, *batch);
        });
      }
      batch->emplace(key);
    }
  }
}

void Tracking::SendBatch(uint64_t client, Batch& batch) {
  const MutexLock lock(mutex_);
  const Batch keys = std::exchange(batch, {});
  if (const auto found = trackers_.find(client); found != trackers_.end())
    Invalidate(found->second, keys);
}

}  // namespace vigil::redis
