// Channels: the subscribers of one port, and the way of messages to them.
//
//   PUBLISH ─▶ the log ─▶ Node::Watch, on every node ─▶ Channels ─▶ Mailbox
//
// So all subscribers of a group see messages in one order, and after the writes
// that came before. The log is watched only while there are subscribers.
//
// Thread-safety: thread-safe. Within a transaction, only the const methods.
#ifndef VIGIL_REDIS_SESSION_CHANNELS_H_
#define VIGIL_REDIS_SESSION_CHANNELS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/change.h"
#include "vigil/node.h"
#include "vigil/redis.h"
#include "vigil/redis/session/mailbox.h"

namespace vigil::redis {

// What SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE name. An index.
enum Topic : size_t { kChannel, kPattern, kShardChannel };
inline constexpr size_t kTopics = 3;

// A shard channel is the channel with this before its name.
inline constexpr std::string_view kShardPrefix = "__vigil__:shard:";

class Channels {
 public:
  // Without a node there are only local messages.
  explicit Channels(Node* node) : node_(node) {}

  void Configure(const RedisServerOptions& options);

  // REQUIRES: `mailbox` is unsubscribed before it is destroyed.
  void Subscribe(Topic topic, std::string_view name, Mailbox& mailbox);
  // Nothing more is pushed for it once this returns.
  void Unsubscribe(Topic topic, std::string_view name, Mailbox& mailbox);

  // To the subscribers of this port alone.
  void PublishLocally(std::string_view channel, std::string_view message);
  // A client has been told that its message is in the log up to here. Who
  // subscribes from now on does not get it, even if it is still on its way.
  void Published(const Receipt& receipt);

  // How many messages one on this channel becomes.
  size_t CountReceivers(std::string_view channel) const;
  size_t CountSubscribers(Topic topic, std::string_view name) const;
  // Those with subscribers.
  std::vector<std::string> Names(Topic topic) const;

 private:
  // For each, the last message that is not for it.
  using Subscribers = std::map<Mailbox*, Receipt>;

  void AdjustWatches();

  // These require `mutex_`.
  template <typename Visit>
  void ForEachMatch(std::string_view channel, Visit visit) const;
  void Deliver(const Receipt& at, std::string_view channel,
               std::string_view message);
  void OnMessages(const ChangeBatch& batch);
  void OnChanges(const ChangeBatch& batch);
  // A client knows that it may have missed messages only if it is disconnected.
  void DisconnectAll();

  Node* const node_;

  mutable std::mutex mutex_;  // guards the next four
  std::array<std::map<std::string, Subscribers, std::less<>>, kTopics> topics_;
  Receipt published_;
  std::string event_letters_;
  size_t output_bytes_max_ = 0;

  // Guards the watches. Their callbacks take `mutex_`, and to end one waits for
  // its callback: so this one is taken first.
  std::mutex watch_mutex_;
  std::optional<Subscription> messages_;
  std::optional<Subscription> changes_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_CHANNELS_H_
