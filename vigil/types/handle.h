// What the handles of all types have in common. A handle is only the name of a key on a
// Node, a Client, a Transaction or Store::async(). To make one reads and creates nothing.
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

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "vigil/async.h"
#include "vigil/duration.h"
#include "vigil/internal/command.h"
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

// The entry points of WriteCommands and Async, for the rest of the library.
struct Sender {
  template <typename Result>
  static absl::StatusOr<Result> Execute(WriteCommands& target,
                                        Request&& request) {
    return target.ExecuteAs<Result>(std::move(request));
  }
  template <typename Result>
  static AsyncOperation Begin(Async& target, Request&& request,
                              Async::Done<Result> done) {
    return target.ExecuteAs(std::move(request), std::move(done));
  }
  static absl::Status Execute(WriteCommands& target, const Command& command,
                              Outcome& outcome) {
    return target.ExecuteCommand(command, outcome);
  }
};

}  // namespace internal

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

  KeyName key() const { return {key_.view(), database_}; }

 protected:
  // A rule, and the keys that it gets after that of the handle.
  struct Rule {
    consteval Rule(const char* name) : id(name) {}  // NOLINT
    Rule(internal::RuleId named, absl::Span<const std::string_view> with,
         std::optional<int> in = {})
        : id(named), keys(with), database(in) {}
    internal::RuleId id;
    absl::Span<const std::string_view> keys = {};
    std::optional<int> database = {};  // of `keys`; nullopt: that of the handle
  };

  // Becomes the result that the calling method declares.
  class Call {
   public:
    template <typename... Arguments>
    Call(const Handle& handle, internal::Command::Kind kind, const Rule& rule,
         const PopOptions& options, const Arguments&... arguments)
        : target_(*handle.target_),
          request_({.kind = kind,
                    .rule = rule.id,
                    .key = handle.key(),
                    .ack = options.ack,
                    .timeout = options.timeout,
                    .wait = options.wait},
                   arguments...) {
      for (const std::string_view other : rule.keys)
        request_.AddKey({other, rule.database.value_or(handle.database_)});
    }

    template <typename T>
    operator Deferred<T>() && {  // NOLINT
      const std::string key(request_.command().key.name);
      return [&async = target_, key, saved = request_](Async::Done<T> done) {
        internal::Request request = saved;
        request.command().key.name = key;
        return internal::Sender::Begin(async, std::move(request),
                                       std::move(done));
      };
    }
    template <typename T>
    [[gnu::flatten]] operator absl::StatusOr<T>() && {  // NOLINT
      return internal::Sender::Execute<T>(target_, std::move(request_));
    }

   private:
    Target& target_;
    internal::Request request_;
  };

  template <typename... Arguments>
  [[gnu::flatten]] Call Read(const Rule& rule,
                             const Arguments&... arguments) const {
    return ReadOrWait(rule, absl::ZeroDuration(), arguments...);
  }
  template <typename... Arguments>
  [[gnu::flatten]] Call ReadOrWait(const Rule& rule, Duration wait,
                                   const Arguments&... arguments) const {
    return Call(*this, internal::Command::Kind::kRead, rule, {.wait = wait},
                arguments...);
  }
  // Of `options` it takes `ack`, `timeout` and, if there is one, `wait`.
  template <typename Options, typename... Arguments>
  [[gnu::flatten]] Call Write(const Rule& rule, const Options& options,
                              const Arguments&... arguments) const {
    PopOptions all{.ack = options.ack, .timeout = options.timeout};
    if constexpr (requires { options.wait; }) all.wait = options.wait;
    return Call(*this, internal::Command::Kind::kWrite, rule, all,
                arguments...);
  }

 private:
  Target* target_;
  internal::SmallBuffer<64> key_;
  int database_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_HANDLE_H_
