// Helpers with which a method of a handle calls its *rule*, the engine function that implements the
// operation (engine/types/). One method body serves both the blocking and the asynchronous API:
//
//   template <typename Target>
//   ReadOf<Target, uint64_t> HashHandle<Target>::Size() const {
//     return ReadCall(*this, "hash.size");
//   }
#ifndef VIGIL_INTERNAL_API_HANDLE_CALL_H_
#define VIGIL_INTERNAL_API_HANDLE_CALL_H_

#include <optional>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/command/duration_check.h"
#include "engine/command/requests.h"
#include "vigil/internal/access.h"
#include "vigil/internal/api/deferred.h"
#include "vigil/internal/hooks.h"
#include "vigil/types/handle.h"

namespace vigil {

struct ScoredMember;

auto TupleMembers(MaybeConst<MemberScanOptions> auto& s) {
  return std::tie(s.cursor, s.pattern, s.count);
}
auto TupleMembers(MaybeConst<SampleOptions> auto& s) { return std::tie(s.count, s.repeat); }
template <typename T>
auto TupleMembers(MemberPage<T>& s) {
  return std::tie(s.items, s.cursor);
}

// A rule, and the keys that the rule receives in addition to the handle's own key.
struct RuleAndKeys {
  consteval RuleAndKeys(const char* name) : id(name) {}
  RuleAndKeys(internal::RuleId named, absl::Span<const std::string_view> with,
              std::optional<int> in = {})
      : id(named), keys(with), database(in) {}

  internal::RuleId id;
  absl::Span<const std::string_view> keys = {};
  std::optional<int> database = {};  // The database of `keys`. Nullopt means the handle's database.
};

// Returns a kNotFound error without allocating.
const absl::Status& NoSuchElement();

// Decodes a result that is an optional T, or a list of at most one T. Returns kNotFound if it is
// empty.
template <typename T>
[[gnu::flatten]] absl::StatusOr<T> DecodeFound(const internal::Outcome& outcome) {
  internal::TupleReader in(outcome.tuple.view());
  if (!in.More()) return NoSuchElement();
  absl::StatusOr<T> result(internal::kInPlace);
  if constexpr (requires { result->receipt; }) {
    in.Read(result->value);
    result->receipt = outcome.receipt;
  } else {
    in.Read(*result);
  }
  return result;
}

// Each type's source file instantiates this template for the values of its pops.
template <typename T>
std::optional<T> UnconfirmedValueOf(const absl::StatusOr<WriteResult<T>>& popped) {
  const std::optional<std::string> tuple = UnconfirmedResultOf(popped.status());
  if (!tuple) return std::nullopt;
  internal::TupleReader in(*tuple);
  // A pop of one element has a list of one as its tuple.
  constexpr bool kIsOneElement = std::is_same_v<T, std::string> || std::is_same_v<T, ScoredMember>;
  if (kIsOneElement && !in.More()) return std::nullopt;
  return in.Read<T>();
}

// A command that converts to the return type of the calling method. Converting it to an
// absl::StatusOr executes the command. Converting it to a Deferred copies the command.
// Lifetime: a HandleCall must not outlive the statement that creates it.
class HandleCall {
 public:
  template <typename... Arguments>
  HandleCall(const Handle& handle, internal::Command::Kind kind, const RuleAndKeys& rule,
             const PopOptions& options, const Arguments&... arguments)
      : handle_(handle),
        request_({.kind = kind,
                  .rule = rule.id,
                  .key = handle.key(),
                  .ack = options.ack,
                  .timeout = TimeoutOf(handle, options.timeout),
                  .wait = options.wait},
                 arguments...) {
    if (!rule.keys.empty()) AddKeys(rule);
    (RefuseIfNaN(arguments), ...);
  }

  template <typename T>
  operator Deferred<T>() && {
    return Defer<T>(internal::Access::AsyncTarget(handle_), request_.command());
  }
  template <typename T>
  operator absl::StatusOr<T>() && {
    internal::Outcome outcome;
    if (absl::Status s = Execute(outcome); !s.ok()) return s;
    return outcome.AsStatusOr<T>();
  }

  // The result of OrNotFound(), for a method that returns a single element. A missing element
  // becomes kNotFound, as store.h describes.
  struct Found {
    template <typename T>
    operator Deferred<T>() && {
      return Defer<T>(internal::Access::AsyncTarget(call.handle_), call.request_.command(),
                      DecodeFound<T>);
    }
    template <typename T>
    operator absl::StatusOr<T>() && {
      internal::Outcome outcome;
      if (absl::Status s = call.Execute(outcome); !s.ok()) return s;
      return DecodeFound<T>(outcome);
    }

    HandleCall& call;
  };
  Found OrNotFound() && { return {*this}; }

 private:
  static absl::Duration TimeoutOf(const Handle& handle, const std::optional<Duration>& timeout) {
    using internal::Access;
    if (Access::IsBlocking(handle)) return Access::Resolve(Access::BlockingTarget(handle), timeout);
    return internal::Resolve(timeout, Hooks(Access::AsyncTarget(handle)).default_timeout());
  }
  template <typename Argument>
  void RefuseIfNaN(const Argument& argument) {
    if constexpr (std::is_base_of_v<absl::Duration, Argument>) {
      internal::RefuseIfNaN(argument, request_.command());
    } else if constexpr (std::is_same_v<Argument, internal::ExpiryArgument>) {
      if (argument.first) RefuseIfNaN(*argument.first);
    }
  }
  void AddKeys(const RuleAndKeys& rule);
  absl::Status Execute(internal::Outcome& outcome);

  const Handle& handle_;
  internal::Request request_;
};

template <typename... Arguments>
[[gnu::flatten]] HandleCall WaitingReadCall(const Handle& handle, const RuleAndKeys& rule,
                                            Duration wait, const Arguments&... arguments) {
  return {handle, internal::Command::Kind::kRead, rule, {.wait = wait}, arguments...};
}

template <typename... Arguments>
HandleCall ReadCall(const Handle& handle, const RuleAndKeys& rule, const Arguments&... arguments) {
  return WaitingReadCall(handle, rule, absl::ZeroDuration(), arguments...);
}

// Builds the call of a write. Uses options.ack, options.timeout and, if it exists, options.wait.
template <typename Options, typename... Arguments>
[[gnu::flatten]] HandleCall WriteCall(const Handle& handle, const RuleAndKeys& rule,
                                      const Options& options, const Arguments&... arguments) {
  PopOptions all{.ack = options.ack, .timeout = options.timeout};
  if constexpr (requires { options.wait; }) all.wait = options.wait;
  return {handle, internal::Command::Kind::kWrite, rule, all, arguments...};
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_API_HANDLE_CALL_H_
