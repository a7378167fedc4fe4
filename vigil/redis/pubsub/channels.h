// Channels keeps the subscriptions of one port, and delivers messages to the subscribers.
//
//   PUBLISH ─▶ the log ─▶ Node::Watch, on every node ─▶ Channels ─▶ Mailbox
//
// Because messages travel through the log, all subscribers in a group see them in the same order,
// and after the writes that preceded them. The log is watched only while there are subscribers.
//
// Thread-safety: thread-safe. Only the const methods may be called within a transaction.
#ifndef VIGIL_REDIS_PUBSUB_CHANNELS_H_
#define VIGIL_REDIS_PUBSUB_CHANNELS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "engine/record/glob.h"
#include "vigil/change.h"
#include "vigil/node.h"
#include "vigil/redis.h"
#include "vigil/redis/pubsub/mailbox.h"

namespace vigil::redis {

// The kinds of subscription, made by SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE. Used as an array index.
enum ChannelKind : size_t { kChannel, kPattern, kShardChannel };
inline constexpr size_t kTopics = 3;

// A shard channel is implemented as an ordinary channel whose name has this prefix.
inline constexpr std::string_view kShardPrefix = "__vigil__:shard:";

class Channels {
 public:
  // If `node` is null, only PublishLocally() delivers messages.
  explicit Channels(Store* node) : node_(node) {}

  void Configure(const RedisServerOptions& options);

  // REQUIRES: `mailbox` is unsubscribed before it is destroyed.
  void Subscribe(ChannelKind topic, std::string_view name, Mailbox& mailbox);
  // Once this call returns, no further message of the subscription is pushed to `mailbox`.
  void Unsubscribe(ChannelKind topic, std::string_view name, Mailbox& mailbox);

  // Returns true if a message that was reported to Published() has not been delivered yet.
  bool is_behind() const;
  // Calls `then` once all messages reported to Published() so far are in the mailboxes, or when the
  // log is no longer watched. `then` may run on any thread, and runs under a lock.
  void AfterDelivery(std::function<void()> then);

  // Delivers a message only to the subscribers of this port, bypassing the log.
  void PublishLocally(std::string_view channel, std::string_view message);
  // Records that a client's PUBLISH has succeeded at the log position `receipt`. A client that
  // subscribes after this call does not get the message, even if the message is still in flight.
  void Published(const Receipt& receipt);

  // Returns the number of subscriptions, including patterns, that match `channel`.
  size_t CountReceivers(std::string_view channel) const;
  size_t CountSubscribers(ChannelKind topic, std::string_view name) const;
  // Returns the channels or patterns of the given kind that have subscribers.
  std::vector<std::string> Names(ChannelKind topic) const;

 private:
  // Maps each subscriber to the log position of the last message published before it subscribed.
  using Subscribers = std::map<Mailbox*, Receipt>;

  void AdjustWatches();

  template <typename Visit>
  void ForEachMatch(std::string_view channel, Visit visit) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Deliver(const Receipt& at, std::string_view channel, std::string_view message)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DeliverMessage(const ChangeBatch& batch, const Change& change)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasSubscribers() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EndWaits() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnMessages(const ChangeBatch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnChanges(const ChangeBatch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Disconnects all subscribers. There is no other way to signal that they may have missed
  // messages.
  void DisconnectAll() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Store* const node_;

  mutable Mutex mutex_;
  std::array<std::map<std::string, Subscribers, std::less<>>, kTopics> topics_
      ABSL_GUARDED_BY(mutex_);
  // The compiled form of each pattern in topics_[kPattern].
  mutable std::map<std::string, engine::Glob> globs_ ABSL_GUARDED_BY(mutex_);
  Receipt published_ ABSL_GUARDED_BY(mutex_);
  // The last message that was delivered, or that was published while there were no subscribers.
  Receipt delivered_ ABSL_GUARDED_BY(mutex_);
  // The callbacks of AfterDelivery(), each with the log position of the message that it waits for.
  std::vector<std::pair<Receipt, std::function<void()>>> waiting_ ABSL_GUARDED_BY(mutex_);
  // Up to two Node::Watch subscriptions read the log: `messages_` receives only published messages,
  // and `changes_` also receives key changes. Both run if keyspace notifications were enabled while
  // there were subscribers, and both then receive each message. From this log index on, `messages_`
  // leaves the delivery to `changes_`, which keeps messages and notifications in log order.
  uint64_t changes_from_ ABSL_GUARDED_BY(mutex_) = UINT64_MAX;
  // The last log index that the watch `messages_` has delivered.
  uint64_t messages_upto_ ABSL_GUARDED_BY(mutex_) = 0;
  std::string event_letters_ ABSL_GUARDED_BY(mutex_);
  size_t max_output_bytes_ ABSL_GUARDED_BY(mutex_) = 0;

  // Acquired before `mutex_`. Cancelling a watch waits for its callback, and the callbacks lock
  // `mutex_`.
  Mutex watch_mutex_;
  std::optional<Subscription> messages_ ABSL_GUARDED_BY(watch_mutex_);
  std::optional<Subscription> changes_ ABSL_GUARDED_BY(watch_mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_PUBSUB_CHANNELS_H_
