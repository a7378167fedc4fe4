// The commands of Redis' "pubsub" group. pubsub/channels.h explains how a message is delivered.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/record/glob.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/session.h"

namespace vigil::redis {
namespace {

// The longest time that UNSUBSCRIBE waits for messages that are published but not yet delivered.
// The wait needs a limit because a failover can lose those messages.
constexpr absl::Duration kDeliveryWaitMax = absl::Seconds(1);

void ConfirmSubscription(Session& session, const RedisCommand& command, ChannelKind topic,
                         std::optional<std::string_view> name, Reply& reply) {
  const auto& all = session.state().subscriptions;
  reply.Push(3);
  reply.Bulk(command.name);
  if (name) {
    reply.Bulk(*name);
  } else {
    reply.Null();
  }
  reply.Integer(topic == kShardChannel ? std::ssize(all[kShardChannel])
                                       : std::ssize(all[kChannel]) + std::ssize(all[kPattern]));
}

template <ChannelKind topic>
void Subscribe(Call& call) {
  Session& session = call.session();
  if (topic == kShardChannel && !session.may_wait())
    return call.reply.Error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
  for (const std::string_view name : call.arguments.subspan(1)) {
    if (session.state().subscriptions[topic].emplace(name).second)
      call.service().channels().Subscribe(topic, name, session.mailbox());
    ConfirmSubscription(session, call.command, topic, name, call.reply);
  }
}

// Implements UNSUBSCRIBE and its variants. Where possible, the command first waits until the
// messages already published have been delivered, because PUBLISH has counted this client as their
// receiver.
template <ChannelKind topic>
void Unsubscribe(Call& call) {
  Session& session = call.session();
  Channels& channels = call.service().channels();
  auto& subscribed = session.state().subscriptions[topic];
  std::vector<std::string> names(call.arguments.begin() + 1, call.arguments.end());
  if (names.empty()) names.assign(subscribed.begin(), subscribed.end());
  if (names.empty())
    return ConfirmSubscription(session, call.command, topic, std::nullopt, call.reply);
  const WriteReply leave = [&, &command = call.command, names = std::move(names)](Reply& reply) {
    for (const std::string& name : names) {
      if (subscribed.erase(name) > 0) channels.Unsubscribe(topic, name, session.mailbox());
      session.FlushPushed();
      ConfirmSubscription(session, command, topic, name, reply);
    }
  };
  // Unsubscribe immediately if no message can be in flight, or if the reply cannot be deferred:
  // within EXEC, or under CLIENT REPLY OFF or SKIP, which would suppress a deferred confirmation.
  if (subscribed.empty() || !channels.is_behind() || !session.may_wait() ||
      session.state().replies != SessionState::Replies::kOn)
    return leave(call.reply);
  channels.AfterDelivery(
      std::bind_front(session.Defer(session.now() + kDeliveryWaitMax, leave), leave));
}

template <ChannelKind topic>
void ListChannels(Call& call) {
  if (call.size() > 3) return call.reply.Error(SubcommandError("pubsub", call[1]));
  std::vector<std::string> names = call.service().channels().Names(topic);
  if (call.size() == 3) {
    size_t longest = 0;
    for (const std::string& name : names) longest = std::max(longest, name.size());
    engine::Glob glob(call[2], longest);
    std::erase_if(names, [&](const std::string& name) { return !glob.Matches(name); });
  }
  call.reply.Bulks(names);
}

template <ChannelKind topic>
void NumSub(Call& call) {
  call.reply.Array(2 * (call.size() - 2));
  for (const std::string_view name : call.arguments.subspan(2))
    call.reply.Field(name, call.service().channels().CountSubscribers(topic, name));
}

void NumPat(Call& call) {
  call.reply.Integer(std::ssize(call.service().channels().Names(kPattern)));
}

template <ChannelKind topic>
void Publish(Call& call) {
  const std::string channel = Concat({topic == kShardChannel ? kShardPrefix : "", call[1]});
  if (!call.Check(call.Publish(channel, call[2]))) return;
  call.reply.Integer(static_cast<int64_t>(call.service().channels().CountReceivers(channel)));
}

constexpr uint32_t kPubSubFlags = kPubSub | kLoading | kStale;
constexpr uint32_t kSubscribeFlags = kPubSubFlags | kNoScript | kSubscribed;

}  // namespace

void AddSubscribeCommands(CommandTable& table) {
  table.Add("", {
                    {"subscribe", -2, kSubscribeFlags, Subscribe<kChannel>},
                    {"psubscribe", -2, kSubscribeFlags, Subscribe<kPattern>},
                    {"unsubscribe", -1, kSubscribeFlags, Unsubscribe<kChannel>},
                    {"punsubscribe", -1, kSubscribeFlags, Unsubscribe<kPattern>},
                    {"pubsub|channels", -2, kPubSubFlags | kPure, ListChannels<kChannel>},
                    {"pubsub|numpat", 2, kPubSubFlags | kPure, NumPat},
                    {"pubsub|numsub", -2, kPubSubFlags | kPure, NumSub<kChannel>},
                });
}

void AddPublishCommands(CommandTable& table) {
  constexpr uint32_t kPublishes = kPubSubFlags | kMayWrite | kFast;
  constexpr KeyRange kEach{1, -1, 1};
  table.Add("", {
                    {"publish", 3, kPublishes, Publish<kChannel>},
                    {"spublish", 3, kPublishes, Publish<kShardChannel>, {1, 1, 1}},
                    {"ssubscribe", -2, kSubscribeFlags, Subscribe<kShardChannel>, kEach},
                    {"sunsubscribe", -1, kSubscribeFlags, Unsubscribe<kShardChannel>, kEach},
                    {"pubsub|shardchannels", -2, kPubSubFlags | kPure, ListChannels<kShardChannel>},
                    {"pubsub|shardnumsub", -2, kPubSubFlags | kPure, NumSub<kShardChannel>},
                });
}

}  // namespace vigil::redis
