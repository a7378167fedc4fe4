// What the handles of all types have in common. A handle is only the name of a key on a
// Node, a Client, a Transaction or Node::async(). To make one reads and creates nothing.
//
//   auto cart = node->Hash("cart:42");            // {"cart:42", 3} for database 3
//   auto set = cart.Set("apple", "3", {.ack = vigil::Ack::kQuorum});
//   auto sent = node->async().Hash("cart:42").Set("pear", "1").Then([](auto result) { ... });
//
// Each call is atomic. A key that does not exist is an empty collection. The first element
// creates the key, and, except in a stream, the removal of the last deletes it. Delete,
// Expire and Rename work on a collection as on any key.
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

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "vigil/async.h"
#include "vigil/duration.h"
#include "vigil/internal/tuple.h"
#include "vigil/write_commands.h"

#pragma GCC visibility push(default)
namespace vigil {

// As in WriteOptions. The database is that of the handle.
struct AckOptions {
  Ack ack = Ack::Default();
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
  Ack ack = Ack::Default();
  Duration timeout = absl::Seconds(5);
};

template <typename T>
struct WriteResult {
  T value = {};
  Receipt receipt = {};
};

namespace internal {

// A call of a rule (engine/types/rule.h).
struct Request {
  Command::Kind kind;
  PopOptions options;
  std::string tuple = {};

  template <typename Target, typename... Done>
  auto SendTo(Target& target, const KeyName& key, Done... done) const {
    return target.ExecuteCommand({.kind = kind,
                                  .ack = options.ack,
                                  .timeout = options.timeout,
                                  .database = key.database,
                                  .operation = {.kind = Operation::Kind::kRule,
                                                .database = key.database,
                                                .key = key.name,
                                                .value = tuple},
                                  .wait = options.wait},
                                 std::move(done)...);
  }
};

template <typename T>
absl::StatusOr<T> ResultOf(const absl::StatusOr<Outcome>& outcome) {
  if (!outcome.ok()) return outcome.status();
  std::string_view in = outcome->tuple;
  T result{};
  if constexpr (requires { result.receipt; }) {
    result.receipt = outcome->receipt;
    Unpack(in, result.value);
  } else {
    Unpack(in, result);
  }
  return result;
}

}  // namespace internal

// What a handle of Node::async() returns in place of absl::StatusOr<T>. It has a copy of
// the arguments. Nothing happens before Then(), which is a call as those of async.h.
template <typename T>
class [[nodiscard]] Deferred {
 public:
  Deferred(Async& async, const KeyName& key, internal::Request request)
      : async_(async),
        key_(key.name),
        database_(key.database),
        request_(std::move(request)) {}

  AsyncOperation Then(Async::Done<T> done) const {
    return request_.SendTo(
        async_, {key_, database_},
        [then = std::move(done)](
            absl::StatusOr<internal::Outcome> outcome) mutable {
          if (then) then(internal::ResultOf<T>(outcome));
        });
  }

 private:
  Async& async_;
  std::string key_;
  int database_;
  internal::Request request_;
};

// What a read of a handle returns, and a write.
template <typename Target, typename T>
using ReadOf = std::conditional_t<std::is_same_v<Target, Async>, Deferred<T>,
                                  absl::StatusOr<T>>;
template <typename Target, typename T>
using WriteOf = ReadOf<Target, WriteResult<T>>;

// `Target` is WriteCommands or Async.
template <typename Target>
class Handle {
 public:
  Handle(Target& target, const KeyName& name)
      : target_(&target), key_(name.name), database_(name.database) {}

  KeyName key() const { return {key_, database_}; }

 protected:
  // A rule, and the keys that it gets after that of the handle.
  struct Rule {
    Rule(const char* called, absl::Span<const std::string_view> with = {},
         std::optional<int> in = {})
        : name(called), keys(with), database(in) {}  // NOLINT
    std::string_view name;
    absl::Span<const std::string_view> keys;
    std::optional<int> database;  // of `keys`; nullopt: that of the handle
  };

  // Becomes the result that the calling method declares.
  struct Call {
    template <typename T>
    operator Deferred<T>() && {  // NOLINT
      return {*handle.target_, handle.key(), std::move(request)};
    }
    template <typename T>
    operator absl::StatusOr<T>() && {  // NOLINT
      return internal::ResultOf<T>(
          request.SendTo(*handle.target_, handle.key()));
    }

    const Handle& handle;
    internal::Request request;
  };

  template <typename... Arguments>
  Call Read(const Rule& rule, const Arguments&... arguments) const {
    return Make({internal::Command::Kind::kRead, {}}, rule, arguments...);
  }
  template <typename... Arguments>
  Call ReadOrWait(const Rule& rule, Duration wait,
                  const Arguments&... arguments) const {
    return Make({internal::Command::Kind::kRead, {.wait = wait}}, rule,
                arguments...);
  }
  // Of `options` it takes `ack`, `timeout` and, if there is one, `wait`.
  template <typename Options, typename... Arguments>
  Call Write(const Rule& rule, const Options& options,
             const Arguments&... arguments) const {
    PopOptions all{.ack = options.ack, .timeout = options.timeout};
    if constexpr (requires { options.wait; }) all.wait = options.wait;
    return Make({internal::Command::Kind::kOperation, all}, rule, arguments...);
  }

 private:
  template <typename... Arguments>
  Call Make(internal::Request request, const Rule& rule,
            const Arguments&... arguments) const {
    constexpr size_t kUsualBytes = 100;
    request.tuple.reserve(kUsualBytes);
    internal::Pack(request.tuple, rule.name);
    for (const std::string_view other : rule.keys)
      internal::Pack(
          request.tuple,
          std::tuple(true, other, rule.database.value_or(database_)));
    internal::Pack(request.tuple, false);
    (internal::Pack(request.tuple, arguments), ...);
    return {*this, std::move(request)};
  }

  Target* target_;
  std::string key_;
  int database_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_HANDLE_H_
