#include "vigil/redis/session/blocking_command.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "vigil/internal/hooks.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

absl::Time BlockingCommand::Wait(Mailbox& mailbox, absl::Time now) {
  auto [timeout, again] = *std::exchange(request, std::nullopt);
  if (!again.empty()) words_ = std::move(again);
  arguments_.assign(words_.begin(), words_.end());
  if (has_waited()) return *deadline_;
  place_ = Hooks(node_).WakeOnChange(AwaitedKeys(), Queue(), [this, &mailbox] {
    if (!woken_.exchange(true)) mailbox.Post([](Session&) {});
  });
  return deadline_.emplace(now + timeout);
}

bool BlockingCommand::TakeTurn(bool forwards) {
  if (!woken_.exchange(false)) return false;
  const bool demoted = command_.has(kWrite) && !forwards &&
                       node_.role().role != NodeRole::kMaster;
  // As in Redis, only a consumer group minds if its key is deleted or gets another type.
  return demoted || reads_group() ||
         std::ranges::any_of(AwaitedKeys(),
                             std::bind_front(&BlockingCommand::HasType, this));
}

void BlockingCommand::RewordError(Reply& reply, size_t begin) const {
  const std::string_view error = reply.Since(begin);
  const bool demoted = error.starts_with("-READONLY");
  const bool gone = reads_group() && (error.starts_with("-NOGROUP") ||
                                      error.starts_with("-WRONGTYPE"));
  if (!has_waited() || !(demoted || gone)) return;
  reply.Truncate(begin);
  if (demoted) return reply.Error(kDemotedError);
  if (!std::ranges::all_of(AwaitedKeys(),
                           std::bind_front(&BlockingCommand::HasType, this)))
    return reply.Error("UNBLOCKED the stream key no longer exists");
  reply.Error(
      "NOGROUP the consumer group this client was blocked on no longer exists");
}

ValueType BlockingCommand::type() const {
  if (command_.category == "list") return ValueType::kList;
  return command_.category == "stream" ? ValueType::kStream
                                       : ValueType::kSortedSet;
}

std::vector<KeyName> BlockingCommand::AwaitedKeys() const {
  std::vector<KeyName> keys;
  command_.ForEachKey(arguments_, [&](std::string_view key) {
    keys.emplace_back(key, database_);
  });
  if (command_.name == "blmove" || command_.name == "brpoplpush")
    keys.pop_back();  // the destination
  return keys;
}

std::string BlockingCommand::Queue() const {
  if (type() != ValueType::kStream)
    return type() == ValueType::kList ? "list" : "zset";
  std::string queue;
  for (size_t i = 1; i + 1 < words_.size() && !Is(words_[i], "streams"); ++i) {
    if (!Is(words_[i], "group")) continue;
    queue = "group " + words_[i + 1];
    i += 2;
  }
  return queue;
}

bool BlockingCommand::HasType(const KeyName& key) const {
  const auto info = node_.Inspect(key.name, {key.database});
  return info.ok() && info->type == type();
}

}  // namespace vigil::redis
