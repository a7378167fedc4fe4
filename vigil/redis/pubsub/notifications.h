// Keyspace notifications: which are wanted, and how they travel.
//
// A change in the log does not name its command. So a command publishes an *event*
// in its transaction, on an internal channel, and each node turns that into the
// messages that its own subscribers want. A record without events was written by
// the application, or while the master had notifications off: its changes are
// reported as "set" and "del".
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
  // Nobody gets it, and it keeps its record from having default events.
  kSilent = '-',
};

inline bool IsOfDataType(EventClass type) {
  return std::string_view("$lshzt").find(static_cast<char>(type)) != std::string_view::npos;
}

inline constexpr std::string_view kEventChannel = "__vigil__:event";

// Whether notify-keyspace-events knows each of them.
bool AreEventLetters(std::string_view letters);
// Whether these letters ask for any message.
bool WantsEvents(std::string_view letters);
bool WantsEvents(std::string_view letters, EventClass type);

std::string EncodeEvent(EventClass type, std::string_view event, int database,
                        std::string_view key);

// Calls `send` with each message for an encoded event that `letters` ask for.
void ForEachMessage(
    std::string_view encoded, std::string_view letters,
    absl::FunctionRef<void(std::string_view channel, std::string_view message)> send);

// Calls `send` with each message for `batch` that `letters` ask for.
void ForEachNotification(
    const ChangeBatch& batch, std::string_view letters,
    absl::FunctionRef<void(uint64_t index, std::string_view channel, std::string_view message)>
        send);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_PUBSUB_NOTIFICATIONS_H_
