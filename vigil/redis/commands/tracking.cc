// The subcommands of CLIENT for client-side caching (pubsub/tracking.h).
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/session.h"

namespace vigil::redis {
namespace {

// Parses the options of CLIENT TRACKING into `mode` and `prefixes`, keeping the prefixes in the
// given order. On failure, replies with an error and returns false.
bool ParseTrackingMode(Call& call, TrackingMode& mode, std::vector<std::string>& prefixes) {
  for (size_t i = 3; i < call.size(); ++i) {
    if (Is(call[i], "redirect") && i + 1 < call.size()) {
      if (mode.redirect != 0)
        return Reject(call, "ERR A client can only redirect to a single other client");
      const auto id = call.Integer(++i);
      if (!id) return false;
      if (!call.service().clients().Find(*id))
        return Reject(call, "ERR The client ID you want redirect to does not exist");
      mode.redirect = *id;
    } else if (Is(call[i], "prefix") && i + 1 < call.size()) {
      prefixes.emplace_back(call[++i]);
    } else if (Is(call[i], "bcast")) {
      mode.broadcast = true;
    } else if (Is(call[i], "optin")) {
      mode.opt_in = true;
    } else if (Is(call[i], "optout")) {
      mode.opt_out = true;
    } else if (Is(call[i], "noloop")) {
      mode.no_loop = true;
    } else {
      return Reject(call, kSyntaxError);
    }
  }
  return true;
}

// Returns Redis' error if `mode` contradicts itself or the client's `former` mode. Otherwise
// returns an empty string.
std::string TrackingConflict(const TrackingMode& mode, const TrackingMode* former,
                             bool has_prefixes) {
  constexpr std::string_view kSwitch =
      " before disabling tracking for this client, and then re-enabling it with a different mode.";
  if (!mode.broadcast && has_prefixes) return "ERR PREFIX option requires BCAST mode to be enabled";
  if (former && former->broadcast != mode.broadcast)
    return Concat({"ERR You can't switch BCAST mode on/off", kSwitch});
  if (mode.broadcast && (mode.opt_in || mode.opt_out))
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  if (mode.opt_in && mode.opt_out) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if (former && ((mode.opt_in && former->opt_out) || (mode.opt_out && former->opt_in)))
    return Concat({"ERR You can't switch OPTIN/OPTOUT mode", kSwitch});
  return {};
}

void ClientTracking(Call& call) {
  Session& session = call.session();
  std::optional<TrackingMode>& present = session.state().tracking;
  TrackingMode mode;
  std::vector<std::string> prefixes;
  if (!ParseTrackingMode(call, mode, prefixes)) return;
  if (Is(call[2], "off")) {
    call.service().tracking().Stop(session.mailbox().id());
    present.reset();
    return call.reply.Ok();
  }
  if (!Is(call[2], "on")) return call.reply.Error(kSyntaxError);
  const std::string conflict =
      TrackingConflict(mode, present ? &*present : nullptr, !prefixes.empty());
  if (!conflict.empty()) return call.reply.Error(conflict);
  if (present) mode.prefixes = present->prefixes;
  if (mode.broadcast && prefixes.empty()) prefixes.emplace_back();
  mode.prefixes.insert(prefixes.begin(), prefixes.end());

  Clients& clients = call.service().clients();
  const auto self = clients.Find(static_cast<int64_t>(session.mailbox().id()));
  call.service().tracking().Start(
      call.service().node(), call.service().cache_node(),
      {self, mode.redirect != 0 ? clients.Find(mode.redirect) : self, mode.redirect, mode.prefixes,
       session.options().max_subscriber_output_bytes});
  // EXEC runs all data commands first, and commands such as this one afterwards. So reads that were
  // queued behind CLIENT TRACKING have already run without being tracked, although the client may
  // cache their results. Make the client drop all cached keys.
  if (!session.may_wait()) call.service().tracking().InvalidateAll(session.mailbox().id());
  present = std::move(mode);
  call.reply.Ok();
}

void ClientCaching(Call& call) {
  SessionState& state = call.session().state();
  const bool yes = Is(call[2], "yes");
  if (!state.tracking) {
    return call.reply.Error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  if (!yes && !Is(call[2], "no")) return call.reply.Error(kSyntaxError);
  if (!(yes ? state.tracking->opt_in : state.tracking->opt_out)) {
    return call.reply.Error(Concat({"ERR CLIENT CACHING ", yes ? "YES" : "NO",
                                    " is only valid when tracking is enabled in ",
                                    yes ? "OPTIN" : "OPTOUT", " mode."}));
  }
  state.tracking->excepted = true;
  call.reply.Ok();
}

void ClientGetRedir(Call& call) {
  const std::optional<TrackingMode>& mode = call.session().state().tracking;
  call.reply.Integer(mode ? mode->redirect : -1);
}

void ClientTrackingInfo(Call& call) {
  const std::optional<TrackingMode>& present = call.session().state().tracking;
  const TrackingMode mode = present.value_or(TrackingMode{});
  const std::pair<bool, std::string_view> known[] = {
      {true, present ? "on" : "off"},
      {mode.broadcast, "bcast"},
      {mode.opt_in, "optin"},
      {mode.opt_in && mode.excepted, "caching-yes"},
      {mode.opt_out, "optout"},
      {mode.opt_out && mode.excepted, "caching-no"},
      {mode.no_loop, "noloop"},
      {mode.redirect != 0 && !call.service().clients().Find(mode.redirect), "broken_redirect"}};
  call.reply.Map(3);
  call.reply.Bulk("flags");
  call.reply.Set(
      static_cast<size_t>(std::ranges::count_if(known, [](auto& flag) { return flag.first; })));
  for (const auto& [holds, name] : known) {
    if (holds) call.reply.Bulk(name);
  }
  call.reply.Bulk("redirect");
  ClientGetRedir(call);
  call.reply.Bulk("prefixes");
  call.reply.Bulks(mode.prefixes);
}

}  // namespace

void AddTrackingCommands(CommandTable& table) {
  constexpr uint32_t kFlags = kNoScript | kLoading | kStale;
  table.Add("connection", {
                              {"client|caching", 3, kFlags, ClientCaching},
                              {"client|getredir", 2, kFlags, ClientGetRedir},
                              {"client|tracking", -3, kFlags, ClientTracking},
                              {"client|trackinginfo", 2, kFlags, ClientTrackingInfo},
                          });
}

}  // namespace vigil::redis
