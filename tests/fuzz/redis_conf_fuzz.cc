// redis.conf, sentinel.conf and a server's placement: whatever is read can be made into options,
// and what is written is read as the same.
#include "tests/fuzz/fuzz_target.h"
#include "vigil/redis/config/config.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/redis/config/rewrite.h"
#include "vigil/redis/config/sentinel_config.h"
#include "vigil/server/peers/server_info.h"
#include "vigil/server/placement/placement_state.h"

namespace vigil::fuzz::redis_conf_fuzz {

void TryOne(std::string_view bytes) {
  using namespace redis;
  const ConfigFile file{"file", std::string(bytes)};
  if (const auto placement_state = PlacementState::Decode(file); placement_state.ok()) {
    const auto again = PlacementState::Decode({"again", placement_state->Encode()});
    Require(again.ok() && *again == *placement_state, "a placement state comes back as it was");
  }
  NotedServers(file.text);
  ServerFacts::FromNote({.note = file.text});
  ServerInfo(bytes).Facts();
  const auto lines = SplitLines(file);
  if (!lines.ok()) return;
  if (const auto sentinel = SentinelConfig::Read(*lines); sentinel.ok()) {
    for (const MonitorConfig& monitor : sentinel->monitors) {
      const OptionChanges given = TimesOf(monitor);
      Require(given.down_after <= given.failover_timeout, "a sentinel's options are in range");
    }
  }
  const auto config = Config::Read(*lines, /*sentinel=*/true);
  if (!config.ok()) return;
  config->replicaof();
  for (const auto& [name, user] : config->users) {
    const auto saved = ReadUsers(SplitAclFile({"acl", user->Line()}), "", {.all_channels = true});
    Require(saved.ok() && saved->at(name)->Line() == user->Line(),
            "ACL LOAD reads what ACL SAVE wrote");
    const acl::AccessRequest get{"get", acl::CategoryNamed("read"), name, {{name, acl::kRead}}};
    Require(!user->Check(get) == !saved->at(name)->Check(get), "and it means the same");
  }
  Config adopted;
  adopted.Adopt(config->NodeOptions(), config->PortOptions());
  Config twice;
  twice.Adopt(adopted.NodeOptions(), adopted.PortOptions());
  for (const Directive& each : AllDirectives()) {
    Require(adopted.Text(each.name) == twice.Text(each.name),
            "CONFIG GET shows what means the same");
  }
}

std::vector<std::string> Seeds() {
  return {"maxmemory 870mb\nslaveof a 1\nunixsocketperm 700",
          "client-output-buffer-limit pubsub 32mb 8mb 60\nbind * '-::1'",
          "sentinel monitor m a 6379 2\nsentinel known-replica m b 1",
          "user a on >p <p %R~[a-c]* %W~* &c? +@read -get +get|a ( ~a +@all)",
          "user default reset nopass allkeys '(&* -config|set)' clearselectors",
          "name a\nmember a \"[::1]:1\""};
}

const bool kAdded = Add({"redis_conf", TryOne, Seeds});

}  // namespace vigil::fuzz::redis_conf_fuzz
