#include "vigil/redis/pubsub/tracking.h"

#include <iterator>
#include <new>
#include <utility>

#include "vigil/internal/hooks.h"
#include "vigil/redis/resp/reply.h"

namespace vigil::redis {
namespace {

// Beyond this, clients are told to drop keys that have not changed. It is about
// Redis' million keys.
constexpr size_t kTrackedBytesMax = 256 << 20;
constexpr size_t kTrackedKeyOverhead = 192;

// No `keys`: all.
void Invalidate(const Tracking::Tracker& tracker, const std::set<std::string>& keys) {
  const std::shared_ptr<Mailbox> told = tracker.told.lock();
  Mailbox& receiver = told ? *told : *tracker.client;
  const ClientInfo info = receiver.info();
  // In RESP2 only a subscriber can tell a message from a reply.
  if (info.protocol == 2 && (&receiver == tracker.client.get() || !info.is_subscriber())) return;
  std::string encoded;
  Reply reply(encoded, info.protocol);
  reply.Push(info.protocol == 2 ? 3 : 2);
  if (!told) {
    reply.Bulk("tracking-redir-broken");
    reply.Integer(tracker.told_id);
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

void Tracking::Start(Node& node, Tracker tracker) {
  const MutexLock watch_lock(watch_mutex_);
  if (!watch_) watch_ = Hooks(node).ListenToKeys(std::bind_front(&Tracking::OnChange, this));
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
  // Clients that have left must not pile up behind a key that never changes.
  if (!readers.insert(client).second || readers.size() <= 2 * trackers_.size()) return;
  for (auto id = readers.begin(); id != readers.end();)
    id = trackers_.contains(*id) ? std::next(id) : readers.erase(id);
}

// `except` stays a reader: it may have read the key after its write, in one transaction.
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
  // FLUSHALL comes once for each database. It holds all locks, so nobody else reads in between.
  if (flush_ == Flush::kTold && keys_.empty()) return;
  if (flush_ == Flush::kNotYet) flush_ = Flush::kTold;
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
    // A client drops its cache when it is disconnected.
    for (const auto& [id, tracker] : trackers_) {
      try {
        tracker.client->Kill();
      } catch (const std::bad_alloc&) {
        // It is marked, and ends at its next command.
      }
    }
  }
}

// As in Redis, one message for each prefix and turn of the event loop.
void Tracking::Broadcast(std::string_view key, uint64_t except) {
  for (auto& [prefix, batches] : prefixes_) {
    if (!key.starts_with(prefix)) continue;
    for (auto& [client, open] : batches) {
      if (client == except) continue;
      std::shared_ptr<Batch> batch = open.lock();
      if (!batch || batch->empty()) {
        open = batch = std::make_shared<Batch>();
        const Tracker& tracker = trackers_.at(client);
        const std::shared_ptr<Mailbox> told = tracker.told.lock();
        (told ? told : tracker.client)->Post([this, id = client, batch](Session&) {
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
