#include "vigil/redis/pubsub/notifications.h"

#include <algorithm>
#include <span>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// The event classes that the letter "A" stands for in notify-keyspace-events.
constexpr std::string_view kAllClasses = "g$lshzxetd";

bool HasLetter(std::string_view letters, char letter) {
  return letters.find(letter) != std::string_view::npos ||
         (kAllClasses.find(letter) != std::string_view::npos &&
          letters.find('A') != std::string_view::npos);
}

bool IsEvent(const Change& change) {
  return change.kind == ChangeKind::kPublished && change.key == kEventChannel;
}

// Returns the event of the simplest command that could have made this change to a collection. The
// event name is empty if there is no such event.
std::pair<EventClass, std::string_view> EventOfElement(const Change& change) {
  using Kind = ElementChange::Kind;
  const ElementChange& element = change.element;
  const Kind kind = element.kind;
  const auto never = absl::InfiniteFuture();
  if (kind == Kind::kCreated) return {EventClass::kNew, "new"};
  if (kind == Kind::kKeyExpiry)
    return {EventClass::kGeneric, change.expires_at == never ? "persist" : "expire"};
  if (kind == Kind::kFieldExpiry)
    return {EventClass::kHash, element.expires_at == never ? "hpersist" : "hexpire"};
  if (kind == Kind::kFieldExpired) return {EventClass::kHash, "hexpired"};
  if (kind == Kind::kGroup) return {};
  const bool adds = kind != Kind::kRemove && kind != Kind::kRemoveRange;
  if (element.type == ValueType::kHash) return {EventClass::kHash, adds ? "hset" : "hdel"};
  if (element.type == ValueType::kSet) return {EventClass::kSet, adds ? "sadd" : "srem"};
  if (element.type == ValueType::kSortedSet)
    return {EventClass::kSortedSet, adds ? "zadd" : "zrem"};
  if (element.type == ValueType::kStream) return {EventClass::kStream, adds ? "xadd" : "xdel"};
  if (kind == Kind::kPut) return {EventClass::kList, "lset"};
  if (element.rank == 0) return {EventClass::kList, adds ? "lpush" : "lpop"};
  return {EventClass::kList, adds ? "rpush" : "rpop"};
}

// Returns the encoded event for a change that no command has reported. Returns an empty string if
// the change needs no event.
std::string DefaultEvent(const Change& change, bool record_has_events) {
  const auto event = [&](EventClass type, std::string_view name) {
    return EncodeEvent(type, name, change.database, change.key);
  };
  if (change.kind == ChangeKind::kExpired) return event(EventClass::kExpired, "expired");
  if (change.kind == ChangeKind::kEvicted) return event(EventClass::kEvicted, "evicted");
  if (change.kind == ChangeKind::kElement &&
      (!record_has_events || change.element.kind == ElementChange::Kind::kFieldExpired)) {
    const auto [type, name] = EventOfElement(change);
    return name.empty() ? "" : event(type, name);
  }
  if (record_has_events) return {};
  if (change.kind == ChangeKind::kSet || change.kind == ChangeKind::kPatched)
    return event(EventClass::kString, "set");
  if (change.kind == ChangeKind::kDeleted) return event(EventClass::kGeneric, "del");
  return {};
}

}  // namespace

bool AreEventLetters(std::string_view letters) {
  return letters.find_first_not_of("Ag$lshzxetdnKEm") == std::string_view::npos;
}

bool WantsEvents(std::string_view letters) {
  return letters.find_first_of("KE") != std::string_view::npos &&
         letters.find_first_of("Ag$lshztxenm") != std::string_view::npos;
}

bool WantsEvents(std::string_view letters, EventClass type) {
  return HasLetter(letters, static_cast<char>(type));
}

// An encoded event looks like "$set 0 key": class letter, event name, database and key. The format
// must stay stable, because nodes of other versions read it.
std::string EncodeEvent(EventClass type, std::string_view event, int database,
                        std::string_view key) {
  return static_cast<char>(type) + Concat({event, " ", std::to_string(database), " ", key});
}

void ForEachMessage(std::string_view encoded, std::string_view letters,
                    absl::FunctionRef<void(std::string_view, std::string_view)> send) {
  const size_t first = encoded.find(' ', 1);
  if (first == std::string_view::npos) return;
  const size_t second = encoded.find(' ', first + 1);
  if (second == std::string_view::npos || !HasLetter(letters, encoded[0])) return;
  const auto event = encoded.substr(1, first - 1);
  const auto database = encoded.substr(first + 1, second - first - 1);
  const auto key = encoded.substr(second + 1);
  if (HasLetter(letters, 'K')) send(Concat({"__keyspace@", database, "__:", key}), event);
  if (HasLetter(letters, 'E')) send(Concat({"__keyevent@", database, "__:", event}), key);
}

void ForEachNotification(
    const ChangeBatch& batch, std::string_view letters,
    absl::FunctionRef<void(uint64_t, std::string_view, std::string_view)> send) {
  for (std::span<const Change> rest = batch.changes; !rest.empty();) {
    const uint64_t index = rest[0].index;
    const auto end = std::find_if(rest.begin(), rest.end(),
                                  [index](const Change& change) { return change.index != index; });
    const bool has_events = std::any_of(rest.begin(), end, IsEvent);
    std::string last;
    for (const Change& change : std::span(rest.begin(), end)) {
      std::string event = IsEvent(change) ? change.value : DefaultEvent(change, has_events);
      // Skip repeats, so that an operation that changes many elements produces only one event.
      if (change.kind == ChangeKind::kElement && event == last) continue;
      last = std::move(event);
      ForEachMessage(last, letters, [&](std::string_view channel, std::string_view message) {
        send(index, channel, message);
      });
    }
    rest = {end, rest.end()};
  }
}

}  // namespace vigil::redis
