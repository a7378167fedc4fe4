// What the handles of all types have in common. A handle is only the name of a key on a
// Node, a Client, a Transaction or Store::async(). To make one reads and creates nothing.
//
//   auto cart = node->Hash("cart:42");  // or Hash("cart:42", {.database = 3})
//   auto set = cart.Set("apple", "3", {.ack = vigil::Ack::kQuorum});
//   auto sent = node->async().Hash("cart:42").Set("pear", "1").Then([](auto result) { ... });
//
// Each call is atomic. The other keys that it names are in the database of the handle. A key
// that does not exist is an empty collection; store.h has the rule for a missing element.
// The first element creates the key, and, except in a stream, the removal of the last deletes
// it. Delete, Expire and Rename work on a collection as on any key.
//
// Reads are as Get of the same object: a node answers from its own memory. Writes are as
// those of WriteCommands. Beyond their errors, with nothing applied:
//   kInvalidArgument  Reason::kWrongType: the key has another type.
//                     Reason::kTooLarge: the result is too large, or what one call changes
//                     does not fit into a batch (WriteCommands::Write)
//
// Thread-safety: that of the object that made it. Lifetime: that object outlives it.
#ifndef VIGIL_TYPES_HANDLE_H_
#define VIGIL_TYPES_HANDLE_H_

#include <cstddef>
#include <cstdint>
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

// As in WriteOptions. The database is that of the handle.
struct AckOptions {
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

// A pop returns what it has taken even if it misses its Ack, is cancelled, or its node loses
// the role. Its receipt then has a weaker Ack in `reached`, and a failover may bring the
// element back. If no answer to a forwarded pop has come at `timeout`, or when its node closes,
// the outcome is unknown and the element may be gone. A moved element stays in its destination,
// and an entry of a stream stays pending (docs/guarantees.md).
struct PopOptions {
  // How long to wait for an element; may be infinite. It must be zero in a transaction.
  // Those who wait on one node are served in order, but a new call may get in first. The
  // wait outlasts a failover. Its end, or Cancel(), never interrupts a pop that has begun:
  // `timeout` bounds that.
  Duration wait = absl::ZeroDuration();
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct MemberScanOptions {
  uint64_t cursor = 0;  // 0: from the beginning
  // Members or fields must match it: * ? [a-z] and \ are as in Redis. At most as long as a key.
  Owned<std::string> pattern = "*";
  // How many elements to examine. The rest of their page, about 2 KiB, comes with them.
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
// A scan returns every element that is there from its beginning to its end, some perhaps
// twice. A cursor is valid on every node.
template <typename T>
struct MemberPage {
  std::vector<T> items = {};  // may be empty before the end
  uint64_t cursor = 0;        // for the next call; 0: the scan is complete
};

struct SampleOptions {
  uint64_t count = 1;
  // False: distinct elements, so at most all. True: each is drawn from all, and more than a
  // million are Reason::kTooLarge.
  bool repeat = false;
};

// What a read of a handle returns, and a write.
template <typename Target, typename T>
using ReadOf = std::conditional_t<std::is_same_v<Target, Async>, Deferred<T>, absl::StatusOr<T>>;
template <typename Target, typename T>
using WriteOf = ReadOf<Target, WriteResult<T>>;

// The base of the handles. Their `Target` is WriteCommands or Async.
class Handle {
 public:
  // Valid as long as this object is neither moved nor destroyed.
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

  WriteCommands* blocking_ = nullptr;  // one of the two is null
  Async* async_ = nullptr;
  // A handle is often made for one call, so it allocates only for a long key.
  char short_[64];
  std::string long_;
  size_t size_;
  int database_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_HANDLE_H_
