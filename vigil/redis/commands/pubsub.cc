// The commands of the group "pubsub". pubsub/channels.h has the way of a message.
#include <algorithm>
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

void ConfirmSubscription(Call& call, ChannelKind topic,
                         std::optional<std::string_view> name) {
  const auto& all = call.session().state().subscriptions;
  call.reply.Push(3);
  call.reply.Bulk(call.command.name);
  name ? call.reply.Bulk(*name) : call.reply.Null();
  call.reply.Integer(topic == kShardChannel ? std::ssize(all[kShardChannel])
                                            : std::ssize(all[kChannel]) +
                                                  std::ssize(all[kPattern]));
}

template <ChannelKind topic>
void Subscribe(Call& call) {
  Session& session = call.session();
  if (topic == kShardChannel && !session.may_wait())
    return call.reply.Error(
        "ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
  for (const std::string_view name : call.arguments.subspan(1)) {
    if (session.state().subscriptions[topic].emplace(name).second)
      call.service().channels().Subscribe(topic, name, session.mailbox());
    ConfirmSubscription(call, topic, name);
  }
}

template <ChannelKind topic>
void Unsubscribe(Call& call) {
  Session& session = call.session();
  auto& subscribed = session.state().subscriptions[topic];
  std::vector<std::string> names(call.arguments.begin() + 1,
                                 call.arguments.end());
  if (names.empty()) names.assign(subscribed.begin(), subscribed.end());
  if (names.empty()) return ConfirmSubscription(call, topic, std::nullopt);
  for (const std::string& name : names) {
    if (subscribed.erase(name) > 0)
      call.service().channels().Unsubscribe(topic, name, session.mailbox());
    session.FlushPushed();
    ConfirmSubscription(call, topic, name);
  }
}

template <ChannelKind topic>
void ListChannels(Call& call) {
  if (call.size() > 3)
    return call.reply.Error(SubcommandError("pubsub", call[1]));
  std::vector<std::string> names = call.service().channels().Names(topic);
  if (call.size() == 3) {
    size_t longest = 0;
    for (const std::string& name : names)
      longest = std::max(longest, name.size());
    engine::Glob glob(call[2], longest);
    std::erase_if(names,
                  [&](const std::string& name) { return !glob.Matches(name); });
  }
  call.reply.Bulks(names);
}

template <ChannelKind topic>
void NumSub(Call& call) {
  call.reply.Array(2 * (call.size() - 2));
  for (const std::string_view name : call.arguments.subspan(2))
    call.reply.Field(name,
                     call.service().channels().CountSubscribers(topic, name));
}

void NumPat(Call& call) {
  call.reply.Integer(std::ssize(call.service().channels().Names(kPattern)));
}

template <ChannelKind topic>
void Publish(Call& call) {
  const std::string channel =
      Concat({topic == kShardChannel ? kShardPrefix : "", call[1]});
  if (!call.Check(call.Publish(channel, call[2]))) return;
  call.reply.Integer(
      static_cast<int64_t>(call.service().channels().CountReceivers(channel)));
}

constexpr uint32_t kPubSubFlags = kPubSub | kLoading | kStale;
constexpr uint32_t kSubscribeFlags = kPubSubFlags | kNoScript | kSubscribed;

}  // namespace

void AddSubscribeCommands(CommandTable& table) {
  table.Add(
      "",
      {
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
  table.Add(
      "",
      {
          {"publish", 3, kPublishes, Publish<kChannel>},
          {"spublish", 3, kPublishes, Publish<kShardChannel>, {1, 1, 1}},
          {"ssubscribe", -2, kSubscribeFlags, Subscribe<kShardChannel>, kEach},
          {"sunsubscribe", -1, kSubscribeFlags, Unsubscribe<kShardChannel>,
           kEach},
          {"pubsub|shardchannels", -2, kPubSubFlags | kPure,
           ListChannels<kShardChannel>},
          {"pubsub|shardnumsub", -2, kPubSubFlags | kPure,
           NumSub<kShardChannel>},
      });
}

}  // namespace vigil::redis
