// What the handles of all types have in common. A handle is only the name of a key on a Node, a
// Client, a Transaction or Store::async(). Creating a handle neither reads nor creates the key.
//
//   auto cart = node->Hash("cart:42");  // or Hash("cart:42", {.database = 3})
//   auto set = cart.Set("apple", "3");
//   auto sent = node->async().Hash("cart:42").Set("pear", "1").Then([](auto result) { ... });
//
// Each call is atomic. Any other keys that a call names are in the handle's database. A key that
// does not exist behaves as an empty collection. store.h explains how a missing element is
// reported. Adding the first element creates the key. Removing the last element deletes the key,
// except for a stream. Delete, Expire and Rename work on a collection as on any key.
//
// Reads have the guarantees of Get on the object that created the handle, so a node answers from
// its own memory. Writes have the guarantees of WriteCommands. Calls may also fail as follows, with
// nothing applied:
//   kInvalidArgument  Reason::kWrongType: the key has another type.
//                     Reason::kTooLarge: the result is too large, or what one call changes
//                     does not fit into a batch (WriteCommands::Write)
//
// Thread-safety: the same as for the object that created the handle.
// Lifetime: that object must outlive the handle.
#ifndef VIGIL_TYPES_HANDLE_H_
#define VIGIL_TYPES_HANDLE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/async.h"
#include "vigil/duration.h"
#include "vigil/write_commands.h"

#pragma GCC visibility push(default)
namespace vigil {

// The options of a write through a handle. WriteOptions describes the fields. The write goes to the
// handle's database.
struct AckOptions {
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

// The options of a call that removes and returns elements, such as List().PopFront.
//
// The elements that a pop has removed always reach the caller. So a pop that has been applied ends in
// one of these ways:
//
//   - With the default Ack, the call waits until the group has kept or undone the pop, even beyond
//     `timeout` and Cancel(). It returns the elements, or kUnavailable with nothing applied.
//   - If a default pop's node fails (NodeStatus::health), or its store closes without a quorum, the
//     outcome is unknown. UnconfirmedValueOf() then returns the elements from the error.
//   - With a named Ack, the call returns the elements at `timeout` at the latest, even if the pop
//     has missed that Ack. The receipt then has a weaker Ack in `reached`, and a failover may bring
//     the elements back.
//
// If a forwarded pop has no answer at `timeout` or when its node closes, the outcome is unknown and
// the element may be lost. A move, and a read of a stream's group, end at `timeout` as other writes do.
// They lose nothing, because the element stays in its destination, or pending (docs/guarantees.md).
struct PopOptions {
  // How long to wait for an element. May be infinite, and must be zero in a transaction. Waiters on
  // one node are served in order, but a new call may overtake them. The wait continues across a
  // failover. Neither the end of the wait nor Cancel() interrupts a pop that has begun.
  Duration wait = absl::ZeroDuration();
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

// Returns the value that a default pop has removed, if the pop has failed with an unknown outcome.
// Returns nullopt for any other result. The group may hand these elements out again, or may never
// do so. If the error has a receipt (ReceiptOf), Wait() on a store with a quorum tells which: it returns
// OK if the group has kept the pop. Or process the elements at once, if a repetition is better than a
// loss.
//
//   auto job = node->List("jobs").PopFront();
//   if (auto unconfirmed = vigil::UnconfirmedValueOf(job)) SaveForLater(*unconfirmed);
//
// REQUIRES: T is the value type of a pop.
template <typename T>
std::optional<T> UnconfirmedValueOf(const absl::StatusOr<WriteResult<T>>& popped);

struct MemberScanOptions {
  uint64_t cursor = 0;  // The cursor of the previous page, or 0 to start a scan.
  // Only members or fields that match this glob pattern are returned. * ? [a-z] and \ work as in
  // Redis. The pattern may be as long as a key.
  Owned<std::string> pattern = "*";
  // About how many elements to examine. The scan rounds up to a whole storage page of about 2 KiB.
  uint64_t count = 10;
};

// One step of a scan of a hash, a set or a sorted set.
//
//   uint64_t cursor = 0;
//   do {
//     auto page = node->UnorderedSet("online").Scan({.cursor = cursor});
//     if (!page.ok()) return page.status();
//     for (const std::string& user : page->items) Greet(user);
//     cursor = page->cursor;
//   } while (cursor != 0);
//
// A scan returns every element that is there from its beginning to its end, some perhaps twice. A
// cursor is valid on every node.
template <typename T>
struct MemberPage {
  std::vector<T> items = {};  // May be empty even if the scan is not complete.
  uint64_t cursor = 0;        // The cursor for the next call, or 0 if the scan is complete.
};

struct SampleOptions {
  uint64_t count = 1;
  // If false, the sample has distinct elements, so it is never larger than the collection. If true,
  // elements are drawn with replacement, and a count above a million fails with Reason::kTooLarge.
  bool repeat = false;
};

// The result types of a handle's reads and writes: a Deferred for an Async target, and otherwise an
// absl::StatusOr.
template <typename Target, typename T>
using ReadOf = std::conditional_t<std::is_same_v<Target, Async>, Deferred<T>, absl::StatusOr<T>>;
template <typename Target, typename T>
using WriteOf = ReadOf<Target, WriteResult<T>>;

// The base of the handles. Their `Target` is WriteCommands or Async.
class Handle {
 public:
  // Returns the handle's key. The result is valid until this object is moved or destroyed.
  KeyName key() const {
    const char* const bytes = size_ <= sizeof short_ ? short_ : long_.data();
    return {std::string_view(bytes, size_), {database_}};
  }

 protected:
  Handle(WriteCommands& target, const KeyName& key);
  Handle(Async& target, const KeyName& key);

 private:
  friend struct internal::Access;

  explicit Handle(const KeyName& key);

  WriteCommands* blocking_ = nullptr;  // Exactly one of `blocking_` and `async_` is set.
  Async* async_ = nullptr;
  // The key is stored in `short_` if it fits, and otherwise in `long_`. This usually saves an
  // allocation, which matters because a handle is often made for a single call.
  char short_[64];
  std::string long_;
  size_t size_;
  int database_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_HANDLE_H_
