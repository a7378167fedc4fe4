// Filters, encodes and decodes keyspace notifications.
//
// A change in the log does not name the command that made it. So a command publishes an *event* on
// an internal channel, within its transaction. Each node turns the event into the messages that its
// own subscribers want. A log record has no events if the application wrote it, or if the master
// had notifications disabled. The changes in such a record get default events such as "set" and
// "del".
#ifndef VIGIL_REDIS_PUBSUB_NOTIFICATIONS_H_
#define VIGIL_REDIS_PUBSUB_NOTIFICATIONS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "vigil/change.h"

namespace vigil::redis {

// The values are the letters of notify-keyspace-events.
enum class EventClass : char {
  kGeneric = 'g',
  kString = '$',
  kList = 'l',
  kSet = 's',
  kHash = 'h',
  kSortedSet = 'z',
  kStream = 't',
  kExpired = 'x',
  kEvicted = 'e',
  kNew = 'n',
  kMiss = 'm',
  // An event that is never delivered. It only suppresses the default events of its log record.
  kSilent = '-',
};

inline bool IsOfDataType(EventClass type) {
  return std::string_view("$lshzt").find(static_cast<char>(type)) != std::string_view::npos;
}

inline constexpr std::string_view kEventChannel = "__vigil__:event";

// Returns true if every character of `letters` is valid in notify-keyspace-events.
bool AreEventLetters(std::string_view letters);
// Returns true if the notify-keyspace-events value `letters` enables any notification.
bool WantsEvents(std::string_view letters);
bool WantsEvents(std::string_view letters, EventClass type);

std::string EncodeEvent(EventClass type, std::string_view event, int database,
                        std::string_view key);

// Converts an event from EncodeEvent() to the messages that `letters` enable, and calls `send` with
// each message.
void ForEachMessage(
    std::string_view encoded, std::string_view letters,
    absl::FunctionRef<void(std::string_view channel, std::string_view message)> send);

// Converts the changes in `batch` to the messages that `letters` enable, and calls `send` with each
// message.
void ForEachNotification(
    const ChangeBatch& batch, std::string_view letters,
    absl::FunctionRef<void(uint64_t index, std::string_view channel, std::string_view message)>
        send);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_PUBSUB_NOTIFICATIONS_H_
