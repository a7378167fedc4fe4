#include "vigil/server/server_files.h"

#include <algorithm>

#include "absl/strings/str_split.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/server/process/system.h"
#include "vigil/server/redis_files.h"

namespace vigil::redis {
namespace {

std::vector<Endpoint> InitialMembersOf(const Config& config) {
  std::vector<Endpoint> members;
  for (const auto word : absl::StrSplit(config.Text("initial-members"), ' ', absl::SkipEmpty()))
    members.push_back(*Endpoint::Parse(std::string(word)));
  return members;
}

}  // namespace

ServerFiles::ServerFiles(const ServerHost& host, const SentinelConfig& beside)
    : host_(host), addresses_(host.config), master_(host.config.replicaof()) {
  const auto is_ours = [&](const Endpoint& server) {
    return server == master_ || addresses_.IsOwn(server);
  };
  for (const MonitorConfig& monitor : beside.monitors) {
    if (std::ranges::any_of(monitor.servers, is_ours)) monitor_ = monitor;
  }
  if (host.config_file != "/dev/stdin")
    known_ = NotedServers(ReadFile(host.config_file).value_or(ConfigFile{}).text);
  // Ignore the servers in the config file's comments if the file was copied from another server.
  // The first recorded voter is always the server that wrote the comments.
  if (!known_.voters.empty() && !addresses_.IsOwn(*Endpoint::Parse(known_.voters.front())))
    known_ = {};
}

PlacementState ServerFiles::PlacementStateNow(PlacementState placement_state) const {
  // Collect the hosts by which other servers may know this server, from least to most preferred.
  std::vector<std::string> hosts;
  if (master_) hosts.push_back(LocalHostTowards(*master_));
  if (!known_.voters.empty()) hosts.push_back(Endpoint::Parse(known_.voters.front())->host);
  std::vector<Endpoint> named = monitor_.value_or(MonitorConfig{}).servers;
  std::ranges::copy(InitialMembersOf(host_.config), std::back_inserter(named));
  for (const Endpoint& server : named) {
    if (addresses_.IsOwn(server)) hosts.push_back(server.host);
  }
  if (const auto last = Endpoint::Parse(placement_state.address)) hosts.push_back(last->host);
  std::erase_if(hosts, [&](const std::string& host) {
    return host.empty() || IsLoopback(host) || !addresses_.IsOwnHost(host);
  });
  const Endpoint address{addresses_.OwnHost(hosts.empty() ? "" : hosts.back()),
                         std::max(1, addresses_.announced_port())};
  placement_state.address = address.ToString();
  if (placement_state.name.empty()) placement_state.name = NodeNameOf(MachineName(), address);
  return placement_state;
}

PlacementSettings ServerFiles::SettingsFor(const std::string& address,
                                           const std::string& data_dir) const {
  const auto spell = [&](const std::vector<Endpoint>& servers) {
    std::vector<std::string> spelled;
    for (const Endpoint& server : servers)
      spelled.push_back(addresses_.IsOwn(server) ? address : server.ToString());
    return spelled;
  };
  PlacementSettings settings{.strict = IsQuorum(host_.config.PortOptions().ack),
                             .replicaof = master_ ? master_->ToString() : "",
                             .initial_members = spell(InitialMembersOf(host_.config)),
                             .hints = spell(monitor_.value_or(MonitorConfig{}).servers),
                             .new_name = NodeNameOf(MachineName(), *Endpoint::Parse(address))};
  DescribeRedisFiles(host_.config, data_dir, settings);
  return settings;
}

void ServerFiles::AddGroupOptions(const Placement& placement, Options& options) const {
  constexpr int kOtherVotersMax = 6;
  const PlacementState& placement_state = placement.state();
  const bool available = !placement.settings().strict;
  options.node_id = placement_state.name;
  options.members = {{placement_state.name, placement_state.address}};
  options.listen =
      Endpoint{Endpoint::Parse(placement_state.address)->host, addresses_.port()}.ToString();
  options.min_replicas_to_write = std::min(options.min_replicas_to_write, kOtherVotersMax);
  if (!placement.route().seeds.empty()) options.join = ServersOfGroup(placement);
  options.autopilot = AutopilotOptions{};
  if (available) {
    options.sentinel.failover_mode = FailoverMode::kAvailable;
    options.sentinel.takeover_after = kGracePeriod;
  }
  // Use the configured or remembered timeouts until a sentinel sends its own. A server that starts
  // alone cannot wait for a sentinel.
  if (monitor_ || placement_state.down_after != absl::ZeroDuration()) {
    MonitorConfig remembered;
    remembered.failover_timeout = options.sentinel.failover_timeout;
    remembered.down_after = placement_state.down_after;
    const OptionChanges times = TimesOf(monitor_.value_or(remembered));
    options.sentinel.down_after = *times.down_after;
    options.sentinel.failover_timeout = *times.failover_timeout;
  }
}

Labels ServerFiles::LabelsFor(const Config& present, const std::string& address) const {
  const auto stays = [&](std::string_view name) {
    return present.Text(name) == host_.config.Text(name);
  };
  if (stays("replica-announce-ip") && stays("replica-announce-port")) return {};
  const Addresses now(present);
  const Endpoint announced{now.OwnHost(Endpoint::Parse(address).value_or(Endpoint{}).host),
                           now.announced_port()};
  return {{kRedisLabel, announced.ToString()}, {kAnnouncedByLabel, address}};
}

}  // namespace vigil::redis
