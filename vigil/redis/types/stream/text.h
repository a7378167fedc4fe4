// The arguments and replies that the commands on streams have in common. A function that
// takes a Call has replied with Redis' error if it returns nullopt or false.
#ifndef VIGIL_REDIS_TYPES_STREAM_TEXT_H_
#define VIGIL_REDIS_TYPES_STREAM_TEXT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "vigil/redis/dispatch/call.h"
#include "vigil/types/stream.h"

namespace vigil::redis {

inline constexpr std::string_view kInvalidStreamIdError =
    "ERR Invalid stream ID specified as stream command argument";

inline StreamHandle<> StreamAt(Call& call, size_t i) { return call.data().Stream(call.Key(i)); }

// "5-1"; or "5", which gets `sequence`.
std::optional<StreamId> StreamIdOf(std::string_view word, uint64_t sequence = 0);
// The arguments from `i` on, up to the first that is no id. It does not reply.
std::vector<StreamId> LeadingStreamIds(const Call& call, size_t i);

// These store their result, so that they can be chained.
bool ParseStreamId(Call& call, std::string_view word, StreamId& id, uint64_t sequence = 0);
// Also "-", "+", and "(5-1", which excludes that id.
bool ParseFirstId(Call& call, size_t i, StreamId& id);
bool ParseLastId(Call& call, size_t i, StreamId& id);
// A negative one is 0, unless there is an error for it.
bool ParseStreamCount(Call& call, size_t i, uint64_t& count, std::string_view if_negative = {});

// Redis words the error in three ways.
enum class NoGroupError { kKeyOrGroup, kInRead, kGroup };
std::optional<ConsumerGroupHandle<>> FindConsumerGroup(
    Call& call, const StreamHandle<>& stream, std::string_view name,
    NoGroupError error = NoGroupError::kKeyOrGroup);

// After a read or a claim that got nothing. As in Redis, the consumer then exists, and was seen.
// That writes at most once a second.
inline void MarkConsumerSeen(const ConsumerGroupHandle<>& group, std::string_view consumer) {
  // A failure takes nothing from the answer.
  group.ReadPending(consumer, {.count = 0}).IgnoreError();
}

// Notifies if the group gains a consumer while this object lives.
class NewConsumerNotifier {
 public:
  NewConsumerNotifier(Call& call, const ConsumerGroupHandle<>& group)
      : call_(call), group_(group), before_(Count()) {}
  ~NewConsumerNotifier();

 private:
  std::optional<uint64_t> Count() const;

  Call& call_;
  const ConsumerGroupHandle<>& group_;
  const std::optional<uint64_t> before_;
};

void ReplyStreamEntry(Reply& reply, const StreamEntry& entry);
void ReplyStreamEntries(Reply& reply, const std::vector<StreamEntry>& entries);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_TYPES_STREAM_TEXT_H_
