// What the commands of the recipes share. They are kRecipe: each parses its arguments, begins an
// asynchronous call of the recipe on the node, and replies when that has ended. So the recipe
// itself forwards, waits for the Ack, and outlasts a failover.
//
// A function that takes a Call has replied with the error if it returns false.
#ifndef VIGIL_REDIS_RECIPES_RECIPE_CALL_H_
#define VIGIL_REDIS_RECIPES_RECIPE_CALL_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/session/session.h"

namespace vigil::redis {

inline constexpr uint32_t kRecipeRead = kRecipe | kNeedsQuorum | kNoScript | kReadOnly;
inline constexpr uint32_t kRecipeWrite = kRecipe | kNeedsQuorum | kNoScript | kWrite;

// Where an argument goes. A Duration is given in milliseconds, and is not negative. A vector
// gets one more element. A bool is set by its keyword alone.
using ArgumentTarget = std::variant<std::string*, int*, int64_t*, uint64_t*, double*, bool*,
                                    Duration*, std::vector<std::string>*>;
bool ParseArgument(Call& call, size_t i, ArgumentTarget target);
// The keywords and their values from argument `i` on.
bool ParseKeywords(Call& call, size_t i,
                   std::initializer_list<std::pair<std::string_view, ArgumentTarget>> known);

// Whether the program around this port lets its node take writes (Service::Standby).
bool AdmitUnlessStandby(Call& call);
// Whether this port takes writes. If so, gives `options` the Ack and the time-out of the client.
bool AdmitWrite(Call& call);
bool AdmitWrite(Call& call, auto& options) {
  options.ack = call.session().client().AckFor(kRecipe | kNeedsQuorum);
  options.timeout = call.session().options().write_timeout;
  return AdmitWrite(call);
}

// As ErrorOf, but each unknown outcome is TIMEOUT, and kNotFound is NOJOB.
std::string RecipeErrorOf(const absl::Status& status);

// The reply to a result: its error, or `write(reply, *result)`.
template <typename T, typename Write>
WriteReply ReplyTo(absl::StatusOr<T> result, Write write) {
  return [result = std::move(result), write](Reply& reply) {
    if (result.ok()) {
      write(reply, *result);
    } else {
      reply.Error(RecipeErrorOf(result.status()));
    }
  };
}

// Runs a call that ends within its time-out. `reply_to(result)` returns its WriteReply.
template <typename T, typename ReplyToResult>
void Await(Call& call, const Deferred<T>& deferred, ReplyToResult reply_to) {
  const auto done = [reply_to, answer = call.session().Delegate()](absl::StatusOr<T> result) {
    answer(reply_to(std::move(result)));
  };
  if (const AsyncOperation begun = deferred.Then(done); !begun.accepted()) done(begun.status());
}

// Returns a test of whether the client may still run the command. Call that within an answer.
std::function<bool()> RightsCheckOf(Call& call);

// Runs a call that waits to take something. It is cancelled when the client leaves or is
// unblocked; what it has taken by then goes to `give_back`. The error `nothing` is a null reply.
template <typename T, typename Write, typename GiveBack>
void AwaitTaking(Call& call, const Deferred<T>& deferred, absl::StatusCode nothing, Write write,
                 GiveBack give_back) {
  const std::function<bool()> is_still_allowed = RightsCheckOf(call);
  const auto done = [=, answer = call.session().Defer(absl::InfiniteFuture(), &Reply::NullArray)](
                        absl::StatusOr<T> taken) {
    if (taken.status().code() == nothing) return answer(&Reply::NullArray);
    if (!taken.ok()) return answer(ReplyTo(std::move(taken), write));
    // An answer that comes too late is destroyed without being called.
    const std::shared_ptr<std::optional<T>> unsent(new std::optional(*std::move(taken)),
                                                   [give_back](std::optional<T>* left) {
                                                     if (*left) give_back(**left);
                                                     delete left;
                                                   });
    answer([unsent, write, is_still_allowed](Reply& reply) {
      if (!is_still_allowed())
        return reply.Error("NOPERM this user has lost the permission during the wait");
      write(reply, *std::exchange(*unsent, std::nullopt));
    });
  };
  const AsyncOperation begun = deferred.Then(done);
  if (!begun.accepted()) return done(begun.status());
  // The session keeps a check for just as long as the client waits.
  const std::shared_ptr<void> waiting(nullptr, [begun](void*) { begun.Cancel(); });
  call.session().CheckWhileDeferred([waiting] { return absl::InfiniteFuture(); });
}

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RECIPES_RECIPE_CALL_H_
