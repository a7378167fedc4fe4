// Code shared by the commands for recipes (locks, queues and rate limiters) and caches. These
// commands have the flag kRecipe. Each one parses its arguments, starts an asynchronous call on the
// node, and replies when the call completes. The recipe itself forwards the call to the master,
// waits until the write has the requested durability (its Ack), and survives a failover.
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

// The variable that receives a parsed argument. A Duration is parsed as a non-negative number of
// milliseconds. A vector has the argument appended. A bool is set by a keyword that takes no value.
using ArgumentTarget = std::variant<std::string*, int*, int64_t*, uint64_t*, double*, bool*,
                                    Duration*, std::optional<Duration>*, std::vector<std::string>*>;
bool ParseArgument(Call& call, size_t i, ArgumentTarget target);
// Parses the keywords in `known`, and their values, from argument `i` to the end.
bool ParseKeywords(Call& call, size_t i,
                   std::initializer_list<std::pair<std::string_view, ArgumentTarget>> known);

// Returns true unless the hosting program has suspended writes (see Service::Standby).
bool AdmitUnlessStandby(Call& call);
// Returns true if this port accepts writes. The second overload also stores the client's Ack and
// timeout in `options`.
bool AdmitWrite(Call& call);
bool AdmitWrite(Call& call, auto& options) {
  options.ack = call.session().client().AckFor(kRecipe | kNeedsQuorum);
  options.timeout = call.session().options().write_timeout;
  return AdmitWrite(call);
}

// Returns the error reply for `status`, like ErrorOf(). But every unknown outcome becomes TIMEOUT,
// and kNotFound becomes NOJOB.
std::string RecipeErrorOf(const absl::Status& status);

// Returns a function that replies with the error of `result`, or else calls write(reply, *result).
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

// Starts `deferred`, and suspends the client until it completes. `deferred` must have a timeout.
// `reply_to(result)` must return the WriteReply for the result.
template <typename T, typename ReplyToResult>
void Await(Call& call, const Deferred<T>& deferred, ReplyToResult reply_to) {
  const auto done = [reply_to, answer = call.session().Delegate()](absl::StatusOr<T> result) {
    answer(reply_to(std::move(result)));
  };
  if (const AsyncOperation begun = deferred.Then(done); !begun.accepted()) done(begun.status());
}

// Returns a function that checks whether the ACL still lets the client run the command. Call the
// function while writing the deferred reply.
std::function<bool()> RightsCheckOf(Call& call);

// Starts `deferred`, which waits to acquire something, such as a lock or a job. The call is
// cancelled if the client disconnects or is unblocked. Anything that was acquired but not sent to
// the client is passed to `release`. The status code `nothing` produces a null reply.
template <typename T, typename Write, typename Releaser>
void AwaitTaking(Call& call, const Deferred<T>& deferred, absl::StatusCode nothing, Write write,
                 Releaser release) {
  const std::function<bool()> is_still_allowed = RightsCheckOf(call);
  const auto done = [=, answer = call.session().Defer(absl::InfiniteFuture(), &Reply::NullArray)](
                        absl::StatusOr<T> taken) {
    if (taken.status().code() == nothing) return answer(&Reply::NullArray);
    if (!taken.ok()) return answer(ReplyTo(std::move(taken), write));
    // Wrap the result so that `release` releases it unless it is sent. If the client has stopped
    // waiting, the lambda passed to `answer` is destroyed without being called.
    const std::shared_ptr<std::optional<T>> unsent(new std::optional(*std::move(taken)),
                                                   [release](std::optional<T>* left) {
                                                     if (*left) release(**left);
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
  // Cancel the call when the client stops waiting. The deleter of `waiting` does the cancelling. It
  // is owned by a no-op callback, which the session destroys at the end of the wait.
  const std::shared_ptr<void> waiting(nullptr, [begun](void*) { begun.Cancel(); });
  call.session().CheckWhileDeferred([waiting] { return absl::InfiniteFuture(); });
}

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RECIPES_RECIPE_CALL_H_
