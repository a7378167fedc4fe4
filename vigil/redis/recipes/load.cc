// LOAD.CLAIM, LOAD.FILL and LOAD.RELEASE: vigil::Store::GetOrLoad, whose loader is the client.
#include <optional>
#include <string>

#include "vigil/internal/recipes/remote_load.h"
#include "vigil/redis/recipes/groups.h"
#include "vigil/redis/recipes/recipe_call.h"

namespace vigil::redis {
namespace {

LoadOptions LoadOptionsOf(Call& call) {
  return {.timeout = call.session().options().write_timeout,
          .database = call.database()};
}

void ReplyClaim(Reply& reply, const RemoteLoad::Grant& grant) {
  reply.Map(2);
  reply.Field("lease", std::to_string(grant.lease));
  reply.Field("granted", grant.may_load);
}

// key [TIMEOUT ms]
void LoadClaim(Call& call) {
  LoadOptions options = LoadOptionsOf(call);
  if (!ParseKeywords(call, 2, {{"timeout", &options.timeout}}) ||
      !AdmitWrite(call))
    return;
  if (options.timeout > absl::Minutes(1))
    return call.reply.Error("ERR TIMEOUT is at most 60000");
  Await(call, RemoteLoad(*call.service().node(), call[1], options).Claim(),
        [](absl::StatusOr<RemoteLoad::Grant> grant) {
          return ReplyTo(std::move(grant), ReplyClaim);
        });
}

// key lease value [TTL ms]; or only key and lease
void LoadFill(Call& call) {
  LoadOptions options = LoadOptionsOf(call);
  uint64_t lease = 0;
  if (!ParseArgument(call, 2, &lease) ||
      !ParseKeywords(call, 4, {{"ttl", &options.ttl}}) || !AdmitWrite(call))
    return;
  std::optional<std::string> value;
  if (call.size() > 3) value = call[3];
  const RemoteLoad load(*call.service().node(), call[1], options);
  Await(call, load.Fill(lease, value),
        [fills = value.has_value()](absl::StatusOr<bool> stored) {
          return ReplyTo(std::move(stored), [fills](Reply& reply, bool yes) {
            fills ? reply.Integer(yes) : reply.Ok();
          });
        });
}

}  // namespace

void AddLoadCommands(CommandTable& table) {
  constexpr KeySpec kKey{1, 1, 1};
  constexpr uint32_t kAlone = kRecipeWrite | kNoMulti;
  table.Add("", {
                    {"load.claim", -2, kAlone, LoadClaim, kKey},
                    {"load.fill", -4, kAlone | kDenyOom, LoadFill, kKey},
                    {"load.release", 3, kAlone, LoadFill, kKey},
                });
}

}  // namespace vigil::redis
