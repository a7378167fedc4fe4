#include "vigil/redis/pubsub/channels.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "vigil/redis/pubsub/notifications.h"
#include "vigil/redis/resp/reply.h"

namespace vigil::redis {
namespace {

constexpr uint32_t kWatchedForMessages = static_cast<uint32_t>(ChangeKind::kPublished);
constexpr uint32_t kWatchedForEvents = ChangeKind::kPublished | ChangeKind::kSet |
                                       ChangeKind::kDeleted | ChangeKind::kExpired |
                                       ChangeKind::kEvicted;

// The longest channel name that patterns are matched against. It fits the longest key (64 KiB) plus
// the prefix of a keyspace notification.
constexpr size_t kChannelBytesMax = 65 << 10;

// The time limit for starting to watch the log (Node::Watch), which may have to ask the master. The
// limit is short because the call blocks the subscriber's event loop, and so all other clients of
// that loop. If the master answers later and messages were missed, the subscriber is disconnected.
constexpr absl::Duration kWatchTimeout = absl::Milliseconds(100);

Receipt ReceiptIn(const ChangeBatch& batch, uint64_t index) {
  return {{batch.position.epoch, batch.position.leader, index}, Ack::kMemory};
}

bool Precedes(const Receipt& a, const Receipt& b) {
  return std::tie(a.epoch, a.index) < std::tie(b.epoch, b.index);
}

}  // namespace

void Channels::Configure(const RedisServerOptions& options) {
  {
    const MutexLock lock(mutex_);
    event_letters_ = options.notify_keyspace_events;
    max_output_bytes_ = options.max_subscriber_output_bytes;
  }
  AdjustWatches();
}

void Channels::Subscribe(ChannelKind topic, std::string_view name, Mailbox& mailbox) {
  {
    const MutexLock lock(mutex_);
    if (!HasSubscribers()) delivered_ = published_;
    topics_[topic][std::string(name)].emplace(&mailbox, published_);
    if (topic == kPattern) globs_.try_emplace(std::string(name), name, kChannelBytesMax);
  }
  AdjustWatches();
}

void Channels::Unsubscribe(ChannelKind topic, std::string_view name, Mailbox& mailbox) {
  {
    const MutexLock lock(mutex_);
    const auto found = topics_[topic].find(name);
    if (found == topics_[topic].end()) return;
    found->second.erase(&mailbox);
    if (found->second.empty()) {
      if (topic == kPattern) globs_.erase(found->first);
      topics_[topic].erase(found);
    }
  }
  AdjustWatches();
}

void Channels::AdjustWatches() {
  if (node_ == nullptr) return;
  const MutexLock watch_lock(watch_mutex_);
  bool subscribed = false, wants_events = false;
  {
    const MutexLock lock(mutex_);
    subscribed = HasSubscribers();
    wants_events = WantsEvents(event_letters_);
  }
  const auto adjust = [this](std::optional<Subscription>& watch, bool wanted, uint32_t kinds,
                             auto on_batch) {
    if (!wanted) watch.reset();
    if (!wanted || watch) return;
    // Watch uncommitted log entries too, so that delivery does not wait for a quorum.
    auto started = node_->Watch(
        {.kinds = kinds, .values = false, .uncommitted = true, .timeout = kWatchTimeout},
        [this, on_batch](const ChangeBatch& batch) {
          const MutexLock batch_lock(mutex_);
          if (batch.gap) DisconnectAll();
          (this->*on_batch)(batch);
          EndWaits();
        });
    if (started.ok()) {
      watch = *std::move(started);
    } else {
      const MutexLock failure_lock(mutex_);
      DisconnectAll();
    }
  };
  // While there are subscribers, watch the log for key changes and messages (`changes_`) if
  // keyspace notifications are enabled, and otherwise only for messages (`messages_`). A running
  // watch is kept until the last subscriber leaves, because it may have messages in flight.
  adjust(changes_, subscribed && (changes_ || wants_events), kWatchedForEvents,
         &Channels::OnChanges);
  adjust(messages_, subscribed && (messages_ || !changes_), kWatchedForMessages,
         &Channels::OnMessages);
  if (subscribed) return;
  const MutexLock lock(mutex_);
  changes_from_ = UINT64_MAX;
  messages_upto_ = 0;
  delivered_ = published_;
  EndWaits();
}

bool Channels::HasSubscribers() const {
  return std::ranges::any_of(topics_, [](auto& names) { return !names.empty(); });
}

bool Channels::is_behind() const {
  const MutexLock lock(mutex_);
  return Precedes(delivered_, published_);
}

void Channels::AfterDelivery(std::function<void()> then) {
  const MutexLock lock(mutex_);
  waiting_.emplace_back(published_, std::move(then));
  EndWaits();
}

void Channels::EndWaits() {
  std::erase_if(waiting_, [delivered = delivered_](const auto& each) {
    if (Precedes(delivered, each.first)) return false;
    each.second();
    return true;
  });
}

void Channels::DisconnectAll() {
  messages_upto_ = 0;  // Forget the last delivered log index, because a rewound log reuses indexes.
  for (const auto& names : topics_) {
    for (const auto& [name, subscribers] : names) {
      for (const auto& [mailbox, after] : subscribers) mailbox->Kill();
    }
  }
}

void Channels::DeliverMessage(const ChangeBatch& batch, const Change& change) {
  const Receipt at = ReceiptIn(batch, change.index);
  if (Precedes(delivered_, at)) delivered_ = at;
  if (change.key != kEventChannel) Deliver(at, change.key, change.value);
}

void Channels::OnMessages(const ChangeBatch& batch) {
  for (const Change& change : batch.changes) {
    if (change.index >= changes_from_) return;
    messages_upto_ = change.index;
    DeliverMessage(batch, change);
  }
}

// For each log record, delivers the keyspace notifications first and then the published messages.
void Channels::OnChanges(const ChangeBatch& batch) {
  auto next = batch.changes.begin();
  const auto deliver_before = [&](uint64_t end) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    for (; next != batch.changes.end() && next->index < end; ++next) {
      changes_from_ = std::min(changes_from_, next->index);
      if (next->kind == ChangeKind::kPublished && next->index > messages_upto_)
        DeliverMessage(batch, *next);
    }
  };
  ForEachNotification(batch, event_letters_,
                      [&](uint64_t index, std::string_view channel, std::string_view message)
                          ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
                            deliver_before(index);
                            Deliver(ReceiptIn(batch, index), channel, message);
                          });
  deliver_before(UINT64_MAX);
}

void Channels::PublishLocally(std::string_view channel, std::string_view message) {
  const MutexLock lock(mutex_);
  Deliver({{0, 0, UINT64_MAX}, Ack::kMemory}, channel, message);
}

void Channels::Published(const Receipt& receipt) {
  const MutexLock lock(mutex_);
  if (Precedes(published_, receipt)) published_ = receipt;
}

// For each subscribed name that matches `channel`, calls visit(kind, name, subscribers).
template <typename Visit>
void Channels::ForEachMatch(std::string_view channel, Visit visit) const {
  const bool shard = channel.starts_with(kShardPrefix);
  const ChannelKind topic = shard ? kShardChannel : kChannel;
  const auto found = topics_[topic].find(channel.substr(shard ? kShardPrefix.size() : 0));
  if (found != topics_[topic].end()) visit(topic, found->first, found->second);
  if (shard || channel.size() > kChannelBytesMax) return;
  for (auto& [pattern, glob] : globs_) {
    if (glob.Matches(channel)) visit(kPattern, pattern, topics_[kPattern].find(pattern)->second);
  }
}

void Channels::Deliver(const Receipt& at, std::string_view channel, std::string_view message) {
  const size_t bytes_max = max_output_bytes_;
  ForEachMatch(channel,
               [&](ChannelKind topic, const std::string& name, const Subscribers& subscribers) {
                 constexpr std::string_view kKinds[] = {"message", "pmessage", "smessage"};
                 std::string encoded;
                 Reply reply(encoded, 3);
                 reply.Push(topic == kPattern ? 4 : 3);
                 reply.Bulk(kKinds[topic]);
                 reply.Bulk(name);
                 if (topic == kPattern) reply.Bulk(channel);
                 reply.Bulk(message);
                 for (const auto& [mailbox, after] : subscribers) {
                   if (at.epoch != after.epoch || at.index > after.index)
                     mailbox->Push(encoded, bytes_max);
                 }
               });
}

size_t Channels::CountReceivers(std::string_view channel) const {
  const MutexLock lock(mutex_);
  size_t count = 0;
  ForEachMatch(channel, [&](ChannelKind, const std::string&, const Subscribers& each) {
    count += each.size();
  });
  return count;
}

size_t Channels::CountSubscribers(ChannelKind topic, std::string_view name) const {
  const MutexLock lock(mutex_);
  const auto found = topics_[topic].find(name);
  return found == topics_[topic].end() ? 0 : found->second.size();
}

std::vector<std::string> Channels::Names(ChannelKind topic) const {
  const MutexLock lock(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, subscribers] : topics_[topic]) names.push_back(name);
  return names;
}

}  // namespace vigil::redis
