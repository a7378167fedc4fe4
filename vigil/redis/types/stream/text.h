// The arguments and replies that the commands on streams have in common. A function that takes a
// Call has replied with Redis' error if it returns nullopt or false.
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

// Parses a stream id such as "5-1". An id without a sequence number, such as "5", gets `sequence`.
std::optional<StreamId> StreamIdOf(std::string_view word, uint64_t sequence = 0);
// Returns the ids in the arguments from `i` on, stopping at the first argument that is not an id.
// Never writes a reply.
std::vector<StreamId> LeadingStreamIds(const Call& call, size_t i);

// The following functions use output parameters, so that calls can be chained with &&.
bool ParseStreamId(Call& call, std::string_view word, StreamId& id, uint64_t sequence = 0);
// These two functions parse the bounds of a range. Besides an id, they accept "-", "+", and an
// exclusive bound such as "(5-1".
bool ParseFirstId(Call& call, size_t i, StreamId& id);
bool ParseLastId(Call& call, size_t i, StreamId& id);
// Parses a count. A negative count is rejected with the error `if_negative`, or becomes 0 if
// `if_negative` is empty.
bool ParseStreamCount(Call& call, size_t i, uint64_t& count, std::string_view if_negative = {});

// Selects one of Redis' three error texts for a missing consumer group.
enum class NoGroupError { kKeyOrGroup, kInRead, kGroup };
std::optional<ConsumerGroupHandle<>> FindConsumerGroup(
    Call& call, const StreamHandle<>& stream, std::string_view name,
    NoGroupError error = NoGroupError::kKeyOrGroup);

// Creates the consumer if necessary, and updates the time at which it was last seen. Redis does
// this even for a read or claim that returns nothing. The update writes at most once a second.
inline void MarkConsumerSeen(const ConsumerGroupHandle<>& group, std::string_view consumer) {
  // A failure is ignored, because the command's reply is still correct.
  group.ReadPending(consumer, {.count = 0}).IgnoreError();
}

// Sends a keyspace notification if the group gains a consumer during the lifetime of this object.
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
