#include "vigil/redis/types/stream/text.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// Parses one of the two numbers of a stream id. Redis allows leading spaces, leading zeros and a
// plus sign in these numbers.
bool ParseStreamIdPart(std::string_view text, uint64_t& number) {
  return absl::SimpleAtoi({text.data(), text.size()}, &number) &&
         absl::ascii_isdigit(static_cast<unsigned char>(text.back()));
}

bool ParseStreamBound(Call& call, std::string_view word, bool is_last, StreamId& id) {
  id = word == "+" ? StreamId::Max() : StreamId{};
  if (word == "-" || word == "+") return true;
  const bool excluded = word.starts_with('(');
  if (!ParseStreamId(call, word.substr(excluded), id, is_last ? UINT64_MAX : 0)) return false;
  if (!excluded) return true;
  if (id == (is_last ? StreamId{} : StreamId::Max()))
    return Reject(call, is_last ? "ERR invalid end ID for the interval"
                                : "ERR invalid start ID for the interval");
  id = is_last ? id.Previous() : id.Next();
  return true;
}

}  // namespace

std::optional<StreamId> StreamIdOf(std::string_view word, uint64_t sequence) {
  StreamId id{0, sequence};
  const size_t dash = word.find('-');
  if (ParseStreamIdPart(word.substr(0, dash), id.ms) &&
      (dash == word.npos || ParseStreamIdPart(word.substr(dash + 1), id.sequence)))
    return id;
  return std::nullopt;
}

std::vector<StreamId> LeadingStreamIds(const Call& call, size_t i) {
  std::vector<StreamId> ids;
  for (const std::string_view word : call.arguments.subspan(i)) {
    const std::optional<StreamId> id = StreamIdOf(word);
    if (!id) break;
    ids.push_back(*id);
  }
  return ids;
}

bool ParseStreamId(Call& call, std::string_view word, StreamId& id, uint64_t sequence) {
  const std::optional<StreamId> parsed = StreamIdOf(word, sequence);
  if (parsed) id = *parsed;
  return parsed || Reject(call, kInvalidStreamIdError);
}

bool ParseFirstId(Call& call, size_t i, StreamId& id) {
  return ParseStreamBound(call, call[i], /*is_last=*/false, id);
}

bool ParseLastId(Call& call, size_t i, StreamId& id) {
  return ParseStreamBound(call, call[i], /*is_last=*/true, id);
}

bool ParseStreamCount(Call& call, size_t i, uint64_t& count, std::string_view if_negative) {
  const std::optional<int64_t> number = call.Integer(i);
  if (!number) return false;
  count = static_cast<uint64_t>(std::max<int64_t>(*number, 0));
  return *number >= 0 || if_negative.empty() || Reject(call, if_negative);
}

std::optional<ConsumerGroupHandle<>> FindConsumerGroup(Call& call, const StreamHandle<>& stream,
                                                       std::string_view name, NoGroupError error) {
  ConsumerGroupHandle<> group = stream.Group(name);
  const absl::StatusOr<bool> exists = group.Exists();
  if (!call.Check(exists)) return std::nullopt;
  if (*exists) return group;
  const std::string_view key = stream.key().name;
  if (error == NoGroupError::kGroup) {
    call.reply.Error(
        Concat({"NOGROUP No such consumer group '", name, "' for key name '", key, "'"}));
  } else {
    call.reply.Error(
        Concat({"NOGROUP No such key '", key, "' or consumer group '", name,
                error == NoGroupError::kInRead ? "' in XREADGROUP with GROUP option" : "'"}));
  }
  return std::nullopt;
}

NewConsumerNotifier::~NewConsumerNotifier() {
  if (before_ && Count() > before_)
    call_.Notify(EventClass::kStream, "xgroup-createconsumer", group_.key().name);
}

std::optional<uint64_t> NewConsumerNotifier::Count() const {
  if (!call_.service().wants_events()) return std::nullopt;
  return group_.Info().value_or(ConsumerGroupInfo{}).consumers;
}

void ReplyStreamEntry(Reply& reply, const StreamEntry& entry) {
  reply.Array(2);
  reply.Bulk(entry.id.ToString());
  if (entry.fields.empty()) return reply.NullArray();
  reply.Array(2 * entry.fields.size());
  for (const auto& [name, value] : entry.fields) reply.Field(name, value);
}

void ReplyStreamEntries(Reply& reply, const std::vector<StreamEntry>& entries) {
  reply.Array(entries.size());
  for (const StreamEntry& entry : entries) ReplyStreamEntry(reply, entry);
}

}  // namespace vigil::redis
