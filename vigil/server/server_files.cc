#include "vigil/server/server_files.h"

#include <algorithm>
#include <functional>

#include "vigil/redis/config/deployment.h"
#include "vigil/server/process/system.h"
#include "vigil/server/redis_files.h"

namespace vigil::redis {

ServerFiles::ServerFiles(const ServerHost& host, const SentinelConfig& beside)
    : host_(host), addresses_(host.config), master_(host.config.replicaof()) {
  const auto is_ours = [&](const Endpoint& server) {
    return server == master_ || addresses_.IsOwn(server);
  };
  for (const MonitorConfig& monitor : beside.monitors) {
    if (std::ranges::any_of(monitor.servers, is_ours)) monitor_ = monitor;
  }
  if (host.config_file != "/dev/stdin")
    known_ =
        NotedServers(ReadFile(host.config_file).value_or(ConfigFile{}).text);
  // The file may be a copy of another server's.
  if (known_.voters.empty() || !addresses_.IsOwn(known_.voters.front()))
    known_ = {};
}

PlacementState ServerFiles::PlacementStateNow(
    PlacementState placement_state) const {
  // Of the hosts under which others may know this server, the best is last.
  std::vector<std::string> hosts;
  if (master_) hosts.push_back(LocalHostTowards(*master_));
  if (!known_.voters.empty()) hosts.push_back(known_.voters.front().host);
  for (const Endpoint& server : monitor_.value_or(MonitorConfig{}).servers) {
    if (addresses_.IsOwn(server)) hosts.push_back(server.host);
  }
  if (const auto last = Endpoint::Parse(placement_state.address))
    hosts.push_back(last->host);
  std::erase_if(hosts, [&](const std::string& host) {
    return host.empty() || IsLoopback(host) || !addresses_.IsOwnHost(host);
  });
  const Endpoint address{addresses_.OwnHost(hosts.empty() ? "" : hosts.back()),
                         std::max(1, addresses_.announced_port())};
  placement_state.address = address.ToString();
  if (placement_state.name.empty()) {
    placement_state.name = NodeNameOf(MachineName(), address);
    placement_state.peers = known_.names;
  }
  return placement_state;
}

Placement::Settings ServerFiles::SettingsFor(
    const PlacementState& placement_state, bool stores) const {
  Placement::Settings settings{
      .strict = IsQuorum(host_.config.PortOptions().ack),
      .stores = stores,
      .replicaof = master_ ? master_->ToString() : "",
      .new_name =
          NodeNameOf(MachineName(), *Endpoint::Parse(placement_state.address)),
      .files = HistoryOfRedisFiles(host_.config)};
  std::vector<Endpoint> servers = monitor_.value_or(MonitorConfig{}).servers;
  servers.insert(servers.end(), known_.voters.begin(), known_.voters.end());
  for (const Endpoint& server : servers) {
    const std::string hint =
        addresses_.IsOwn(server) ? placement_state.address : server.ToString();
    if (std::ranges::count(settings.hints, hint) == 0)
      settings.hints.push_back(hint);
  }
  return settings;
}

void ServerFiles::AddGroupOptions(const Placement& placement,
                                  Options& options) const {
  constexpr int kOtherVotersMax = 6;
  const PlacementState& placement_state = placement.state();
  const bool available = !placement.settings().strict;
  options.node_id = placement_state.name;
  options.members = {{placement_state.name, placement_state.address}};
  options.listen = Endpoint{Endpoint::Parse(placement_state.address)->host,
                            addresses_.port()}
                       .ToString();
  options.min_replicas_to_write =
      std::min(options.min_replicas_to_write, kOtherVotersMax);
  if (!placement_state.seed().empty()) options.join = {placement_state.seed()};
  options.autopilot = AutopilotOptions{};
  if (available) options.sentinel.takeover_after = kGracePeriod;
  // Until a sentinel calls, which a server that starts alone cannot wait for.
  if (monitor_ || placement_state.down_after != absl::ZeroDuration()) {
    MonitorConfig remembered;
    remembered.failover_timeout = options.sentinel.failover_timeout;
    remembered.down_after = placement_state.down_after;
    const OptionChanges times = TimesOf(monitor_.value_or(remembered));
    options.sentinel.down_after = *times.down_after;
    options.sentinel.failover_timeout = *times.failover_timeout;
  }
}

Labels ServerFiles::LabelsFor(const Config& present,
                              const std::string& address) const {
  const auto stays = [&](std::string_view name) {
    return present.Text(name) == host_.config.Text(name);
  };
  if (stays("replica-announce-ip") && stays("replica-announce-port")) return {};
  const Addresses now(present);
  const Endpoint announced{
      now.OwnHost(Endpoint::Parse(address).value_or(Endpoint{}).host),
      now.announced_port()};
  return {{kRedisLabel, announced.ToString()}, {kAnnouncedByLabel, address}};
}

std::optional<absl::Status> ServerFiles::Rewrite(
    const PlacementState& placement_state, const ServerFacts& own) {
  const std::optional<Endpoint> master =
      Endpoint::Parse(placement_state.master);
  KnownServers known = master ? KnownServers{} : known_;
  if (!master && own.SharesVotes()) {
    known = {{*Endpoint::Parse(placement_state.address)},
             placement_state.peers};
    for (const MemberStatus& member : own.members) {
      if (Votes(member.kind) && member.name != own.name)
        known.voters.push_back(RedisAddressOf(member));
    }
  }
  if (host_.config_file.empty() || (master == master_ && known == known_))
    return std::nullopt;
  master_ = master;
  known_ = known;
  return host_.rewrite(std::bind_front(RewriteRole, master, known));
}

}  // namespace vigil::redis
