// Channels: the subscribers of one port, and the way of messages to them.
//
//   PUBLISH ─▶ the log ─▶ Node::Watch, on every node ─▶ Channels ─▶ Mailbox
//
// So all subscribers of a group see messages in one order, and after the writes
// that came before. The log is watched only while there are subscribers.
//
// Thread-safety: thread-safe. Within a transaction, only the const methods.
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

// What SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE name. An index.
enum ChannelKind : size_t { kChannel, kPattern, kShardChannel };
inline constexpr size_t kTopics = 3;

// A shard channel is the channel with this before its name.
inline constexpr std::string_view kShardPrefix = "__vigil__:shard:";

class Channels {
 public:
  // Without a node there are only local messages.
  explicit Channels(Node* node) : node_(node) {}

  void Configure(const RedisServerOptions& options);

  // REQUIRES: `mailbox` is unsubscribed before it is destroyed.
  void Subscribe(ChannelKind topic, std::string_view name, Mailbox& mailbox);
  // Nothing more is pushed for it once this returns.
  void Unsubscribe(ChannelKind topic, std::string_view name, Mailbox& mailbox);

  // Whether a message that Published() was told of is still on its way.
  bool is_behind() const;
  // Calls `then` once those messages are in the mailboxes, at the latest when the watches end.
  // It runs on any thread, under a lock.
  void AfterDelivery(std::function<void()> then);

  // To the subscribers of this port alone.
  void PublishLocally(std::string_view channel, std::string_view message);
  // A client has been told that its message is in the log up to here. Who
  // subscribes from now on does not get it, even if it is still on its way.
  void Published(const Receipt& receipt);

  // How many messages one on this channel becomes.
  size_t CountReceivers(std::string_view channel) const;
  size_t CountSubscribers(ChannelKind topic, std::string_view name) const;
  // Those with subscribers.
  std::vector<std::string> Names(ChannelKind topic) const;

 private:
  // For each, the last message that is not for it.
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
  // A client knows that it may have missed messages only if it is disconnected.
  void DisconnectAll() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Node* const node_;

  mutable Mutex mutex_;
  std::array<std::map<std::string, Subscribers, std::less<>>, kTopics> topics_
      ABSL_GUARDED_BY(mutex_);
  // The names of topics_[kPattern], compiled.
  mutable std::map<std::string, engine::Glob> globs_ ABSL_GUARDED_BY(mutex_);
  Receipt published_ ABSL_GUARDED_BY(mutex_);
  Receipt delivered_ ABSL_GUARDED_BY(mutex_);  // or published before anybody listened
  // With the message that each waits for.
  std::vector<std::pair<Receipt, std::function<void()>>> waiting_ ABSL_GUARDED_BY(mutex_);
  // From this index on `changes_` brings the messages, too, which keeps them in order with the
  // notifications. Both watches run only if notifications were turned on under subscribers.
  uint64_t changes_from_ ABSL_GUARDED_BY(mutex_) = UINT64_MAX;
  uint64_t messages_upto_ ABSL_GUARDED_BY(mutex_) = 0;  // what `messages_` has brought
  std::string event_letters_ ABSL_GUARDED_BY(mutex_);
  size_t max_output_bytes_ ABSL_GUARDED_BY(mutex_) = 0;

  // The callbacks of the watches take `mutex_`, and to end one waits for its
  // callback: so this one is taken first.
  Mutex watch_mutex_;
  std::optional<Subscription> messages_ ABSL_GUARDED_BY(watch_mutex_);
  std::optional<Subscription> changes_ ABSL_GUARDED_BY(watch_mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_PUBSUB_CHANNELS_H_
