#include "vigil/redis/recipes/recipe_call.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "absl/strings/numbers.h"
#include "engine/base/reason.h"
#include "vigil/reason.h"
#include "vigil/redis/dispatch/rights.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

bool ParseInto(std::string_view text, std::string& word) {
  word = text;
  return true;
}
bool ParseInto(std::string_view text, std::integral auto& number) {
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  return error == std::errc() && stop == end;
}
bool ParseInto(std::string_view text, double& number) {
  return absl::SimpleAtod(std::string(text), &number);
}
bool ParseInto(std::string_view, bool& flag) {
  flag = true;
  return true;
}
bool ParseInto(std::string_view text, std::vector<std::string>& words) {
  words.emplace_back(text);
  return true;
}
bool ParseInto(std::string_view text, Duration& time) {
  const int64_t ms = ParseInteger(text).value_or(-1);
  time = absl::Milliseconds(ms);
  return ms >= 0;
}
bool ParseInto(std::string_view text, std::optional<Duration>& time) {
  return ParseInto(text, time.emplace());
}

}  // namespace

bool ParseArgument(Call& call, size_t i, ArgumentTarget target) {
  return std::visit([&](auto* into) { return ParseInto(call[i], *into); }, target) ||
         Reject(call, std::holds_alternative<double*>(target) ? "ERR value is not a valid float"
                                                              : kNotAnIntegerError);
}

bool ParseKeywords(Call& call, size_t i,
                   std::initializer_list<std::pair<std::string_view, ArgumentTarget>> known) {
  for (; i < call.size(); ++i) {
    const auto* const keyword =
        std::ranges::find_if(known, [&](const auto& each) { return Is(call[i], each.first); });
    if (keyword == known.end()) return Reject(call, kSyntaxError);
    if (!std::holds_alternative<bool*>(keyword->second) && ++i == call.size())
      return Reject(call, kSyntaxError);
    if (!ParseArgument(call, i, keyword->second)) return false;
  }
  return true;
}

bool AdmitUnlessStandby(Call& call) {
  const Reason standby = call.service().refusal();
  return standby == Reason::kNone ||
         call.Check(engine::WithReason(
             standby, absl::FailedPreconditionError("the server takes no writes")));
}

bool AdmitWrite(Call& call) {
  if (!AdmitUnlessStandby(call)) return false;
  return call.session().options().forward_writes || call.service().cache_node() != nullptr ||
         call.service().node()->role().role == NodeRole::kMaster || Reject(call, kReadOnlyError);
}

std::function<bool()> RightsCheckOf(Call& call) {
  return
      [&service = call.service(), &command = call.command, login = call.session().state().login,
       words = std::vector<std::string>(call.arguments.begin(), call.arguments.end())]() mutable {
        if (service.users().IsCurrent(login)) return true;
        const std::vector<std::string_view> views(words.begin(), words.end());
        return service.users().Renew(login) && !CheckRights(*login.user, command, views);
      };
}

std::string RecipeErrorOf(const absl::Status& status) {
  const std::string message(status.message());
  // A CacheNode that loses its group during a write returns kUnavailable.
  if (absl::IsDeadlineExceeded(status) || absl::IsCancelled(status) ||
      (absl::IsUnavailable(status) && MayHaveBeenApplied(status)))
    return "TIMEOUT " + message;
  if (absl::IsNotFound(status)) return "NOJOB " + message;
  if (absl::IsResourceExhausted(status) && ReasonOf(status) == Reason::kNone)
    return "TRYAGAIN " + message;
  return ErrorOf(status);
}

}  // namespace vigil::redis
