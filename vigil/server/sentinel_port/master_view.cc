#include "vigil/server/sentinel_port/master_view.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace vigil::redis {
namespace {

// The members of a group look for strays several times a second.
constexpr int64_t kClaimSecondsMax = 3;
// Sentinels greet each server once a second.
constexpr absl::Duration kSentinelSilenceMin = absl::Seconds(3);

// Only the node that leads a failover reports these, so each comes once.
constexpr std::string_view kLeaderEvents[] = {
    "+try-failover",     "+elected-leader",   "+failover-state-",
    "+selected-replica", "+promoted-replica", "+replica-reconf-done",
    "+failover-end",     "-failover-abort-"};

using InstanceFields = std::vector<std::pair<const char*, std::string>>;

std::string InMilliseconds(absl::Duration time) {
  return absl::StrCat(absl::ToInt64Milliseconds(time));
}

InstanceFields CommonFields(const std::string& name, const Instance& instance,
                            const std::string& flags, absl::Duration down_after,
                            absl::Time now) {
  const std::string age = InMilliseconds(now - instance.answered.value_or(now));
  const bool sentinel = flags == "sentinel";
  InstanceFields fields = {
      {"name", name},
      {"ip", instance.address.host},
      {"port", absl::StrCat(instance.address.port)},
      {"runid", instance.run_id},
      {"flags", instance.down ? "s_down," + flags + ",disconnected" : flags},
      {"link-pending-commands", "0"},
      {"link-refcount", "1"},
      {"last-ping-sent", "0"},
      {"last-ok-ping-reply", age},
      {"last-ping-reply", age},
      {"down-after-milliseconds", InMilliseconds(down_after)},
      {sentinel ? "last-hello-message" : "info-refresh", age}};
  if (!sentinel) {
    fields.emplace_back("role-reported",
                        instance.info.is_master() ? "master" : "slave");
  }
  return fields;
}

void WriteFields(const InstanceFields& fields, const InstanceFields& more,
                 Reply& reply) {
  reply.Map(fields.size() + more.size());
  for (const InstanceFields* part : {&fields, &more}) {
    for (const auto& [name, value] : *part) {
      reply.Bulk(name);
      reply.Bulk(value);
    }
  }
}

}  // namespace

MasterView::MasterView(MonitorConfig config) : config_(std::move(config)) {
  master_.address = config_.servers.front();
  Announce("+monitor", absl::StrCat("quorum ", config_.quorum));
}

void MasterView::OnFound(const std::string& name, const Endpoint& address) {
  Instance& server = servers_[name];
  if (std::exchange(server.configured, true)) return;
  server.address = address;
}

void MasterView::OnTopology(const Topology& topology) {
  const TopologyNode* const named = topology.Find(topology.master);
  if (topology.master != topology_.master ||
      topology.epoch != topology_.epoch || !named || !named->reachable.ok()) {
    master_.confirmed = false;
    ++generation_;
  }
  topology_ = topology;
  for (const TopologyNode& node : topology.nodes) {
    Instance& server = servers_[node.name];
    server.kind = node.kind;
    if (server.address.port == 0 ||
        (!server.configured && node.labels.contains(kRedisLabel)))
      server.address = RedisAddressOf(node);
  }
  for (auto& [name, server] : servers_) {
    const TopologyNode* const node = topology.Find(name);
    SetDown(server, !node || !node->reachable.ok(), DescribeServer(name));
  }
  const TopologyNode* const master = topology.Find(master_.name);
  const int quorum = *SentinelOptionsOf(config_, voters()).quorum;
  const bool odown = master && master->sdown_count >= quorum;
  if (odown == std::exchange(master_.odown, odown)) return;
  if (!odown) return Announce("-odown");
  Announce("+odown",
           absl::StrCat("#quorum ", master->sdown_count, "/", quorum));
}

void MasterView::OnInfo(const std::string& name, ServerInfo info,
                        uint64_t asked, absl::Time now) {
  const auto it = servers_.find(name);
  if (it == servers_.end() || info.Text("node_id") != name) return;
  Instance& server = it->second;
  const std::string run_id = info.Text("run_id");
  if (!server.answered && name != topology_.master)
    events_.push_back({"+slave", DescribeServer(name)});
  if (server.answered && server.run_id != run_id)
    events_.push_back({"+reboot", DescribeServer(name)});
  server.run_id = run_id;
  server.answered = now;
  server.info = std::move(info);
  if (name != topology_.master || asked != generation_ || server.down) return;

  const bool suspect =
      server.info.IsStray() &&
      (KnowsOthers() ||
       server.info.Number("uptime_in_seconds") < kClaimSecondsMax);
  if (server.info.is_master() && !suspect) return Confirm(name);
  master_.confirmed = false;
}

bool MasterView::KnowsOthers() const {
  return servers_.size() > 1 || config_.servers.size() > 1;
}

void MasterView::Confirm(const std::string& name) {
  const Endpoint& to = servers_.at(name).address;
  const Endpoint& from = master_.address;
  if (master_.epoch != 0 && master_.epoch != topology_.epoch)
    events_.push_back({"+new-epoch", absl::StrCat(topology_.epoch)});
  if (name != master_.name && to != from) {
    events_.push_back({"+switch-master",
                       absl::StrCat(config_.name, " ", from.host, " ",
                                    from.port, " ", to.host, " ", to.port)});
  }
  master_ = {name, to, topology_.epoch, /*confirmed=*/true};
  // Only a confirmed master says who has left the group.
  std::erase_if(servers_, [&](const auto& each) {
    return topology_.Find(each.first) == nullptr;
  });
  config_.servers.resize(1);
  for (const auto& [each, server] : servers_) {
    if (server.address != config_.servers.front())
      config_.servers.push_back(server.address);
  }
}

void MasterView::OnSentinel(const std::string& id, const Endpoint& address,
                            absl::Time heard) {
  // Without `sentinel myid`, one that restarts has a new id.
  const auto same = [&](const auto& each) {
    return each.first == id || each.second.address == address;
  };
  for (const auto& each : sentinels_) {
    if (same(each) && *each.second.answered > heard) return;
  }
  std::erase_if(sentinels_, [&](const auto& each) {
    return same(each) && each.first != id;
  });
  Instance& sentinel = sentinels_[id];
  if (!sentinel.answered) {
    events_.push_back({"+sentinel", Describe("sentinel", id, address)});
    sentinel.down = false;
  }
  sentinel.address = address;
  sentinel.run_id = id;
  sentinel.answered = heard;
}

void MasterView::OnServerEvent(const Event& event) {
  // The election of a group's first master is no failover to clients.
  if (master_.name.empty() ||
      std::ranges::none_of(kLeaderEvents, [&](std::string_view prefix) {
        return event.name.starts_with(prefix);
      }))
    return;
  const std::vector<std::string> words = absl::StrSplit(event.text, ' ');
  const bool of_server = words.size() > 1 && servers_.contains(words[1]) &&
                         event.name.find("replica") != std::string::npos;
  events_.push_back({absl::StrReplaceAll(event.name, {{"replica", "slave"}}),
                     of_server ? DescribeServer(words[1]) : DescribeMaster()});
}

void MasterView::Tick(absl::Time now) {
  const absl::Duration most = std::max(config_.down_after, kSentinelSilenceMin);
  for (auto& [id, sentinel] : sentinels_) {
    SetDown(sentinel, now - *sentinel.answered > most,
            Describe("sentinel", sentinel.run_id, sentinel.address));
  }
}

void MasterView::Reset() {
  sentinels_.clear();
  config_.servers.resize(1);
  std::erase_if(servers_, [&](const auto& each) {
    return topology_.Find(each.first) == nullptr;
  });
  Announce("+reset-master");
}

void MasterView::Announce(const std::string& name, const std::string& details) {
  events_.push_back(
      {name, DescribeMaster() + (details.empty() ? "" : " ") + details});
}

std::vector<SentinelEvent> MasterView::TakeEvents() {
  return std::exchange(events_, {});
}

void MasterView::SetDown(Instance& instance, bool down,
                         const std::string& description) {
  if (std::exchange(instance.down, down) != down && instance.answered)
    events_.push_back({down ? "+sdown" : "-sdown", description});
}

std::string MasterView::DescribeMaster() const {
  return absl::StrCat("master ", config_.name, " ", master_.address.host, " ",
                      master_.address.port);
}

std::string MasterView::DescribeServer(const std::string& name) const {
  if (name == master_.name) return DescribeMaster();
  const Endpoint& address = servers_.at(name).address;
  return Describe("slave", address.ToString(), address);
}

std::string MasterView::Describe(const std::string& type,
                                 const std::string& name,
                                 const Endpoint& address) const {
  return absl::StrCat(type, " ", name, " ", address.host, " ", address.port,
                      " @ ", config_.name, " ", master_.address.host, " ",
                      master_.address.port);
}

std::optional<Endpoint> MasterView::master() const {
  if (!master_.confirmed || master_.odown) return std::nullopt;
  return master_.address;
}

int MasterView::voters() const {
  return static_cast<int>(
      std::ranges::count_if(topology_.nodes, [](const TopologyNode& node) {
        return node.kind != MemberKind::kReadReplica &&
               node.kind != MemberKind::kNewcomer;
      }));
}

bool MasterView::IsLeader(const std::string& id) const {
  return std::ranges::all_of(sentinels_, [&](const auto& each) {
    return each.second.down || id < each.second.run_id;
  });
}

std::vector<const Instance*> MasterView::Replicas() const {
  std::vector<const Instance*> replicas;
  for (const auto& [name, server] : servers_) {
    if (server.address != master_.address) replicas.push_back(&server);
  }
  return replicas;
}

std::string MasterView::Summary() const {
  return absl::StrCat("name=", config_.name, ",status=",
                      master_.odown       ? "odown"
                      : master_.confirmed ? "ok"
                                          : "sdown",
                      ",address=", master_.address.host, ":",
                      master_.address.port, ",slaves=", Replicas().size(),
                      ",sentinels=", sentinels_.size() + 1);
}

void MasterView::WriteMaster(Reply& reply, absl::Time now) const {
  const auto it = servers_.find(master_.name);
  Instance shown = it == servers_.end() ? Instance{} : it->second;
  shown.address = master_.address;
  shown.down = !master();
  InstanceFields more = {
      {"config-epoch", absl::StrCat(master_.epoch)},
      {"num-slaves", absl::StrCat(Replicas().size())},
      {"num-other-sentinels", absl::StrCat(sentinels_.size())},
      {"quorum", absl::StrCat(config_.quorum)},
      {"failover-timeout", InMilliseconds(config_.failover_timeout)},
      {"parallel-syncs", "1"}};
  if (!config_.notification_script.empty())
    more.emplace_back("notification-script", config_.notification_script);
  if (!config_.client_reconfig_script.empty())
    more.emplace_back("client-reconfig-script", config_.client_reconfig_script);
  WriteFields(CommonFields(config_.name, shown,
                           master_.odown ? "o_down,master" : "master",
                           config_.down_after, now),
              more, reply);
}

void MasterView::WriteReplicas(Reply& reply, absl::Time now) const {
  const std::vector<const Instance*> replicas = Replicas();
  reply.Array(replicas.size());
  for (const Instance* replica : replicas) {
    const ServerInfo& info = replica->info;
    Instance shown = *replica;
    // Clients would read from one that lacks the data.
    shown.down |= info.IsStray() || info.Text("member_kind") == "newcomer";
    WriteFields(
        CommonFields(shown.address.ToString(), shown, "slave",
                     config_.down_after, now),
        {{"master-link-status",
          !shown.down && info.Text("master_link_status") == "up" ? "ok"
                                                                 : "err"},
         {"master-host", master_.address.host},
         {"master-port", absl::StrCat(master_.address.port)},
         {"slave-priority", absl::StrCat(info.Number("slave_priority"))},
         {"slave-repl-offset", absl::StrCat(info.Number("slave_repl_offset"))},
         {"replica-announced", "1"}},
        reply);
  }
}

void MasterView::WriteSentinels(Reply& reply, absl::Time now) const {
  reply.Array(sentinels_.size());
  for (const auto& [id, sentinel] : sentinels_) {
    WriteFields(CommonFields(sentinel.run_id, sentinel, "sentinel",
                             config_.down_after, now),
                {{"voted-leader", "?"}, {"voted-leader-epoch", "0"}}, reply);
  }
}

void MasterView::WriteMasterAddress(Reply& reply) const {
  const auto is_back_empty = [&](const auto& each) {
    const Instance& server = each.second;
    return server.address == master_.address && !server.down &&
           server.info.is_master() && server.info.IsStray();
  };
  // Clients would find no keys there, and their writes would be set aside.
  if (!master() && KnowsOthers() &&
      std::ranges::any_of(servers_, is_back_empty)) {
    return reply.Error(
        "MASTERDOWN The last master has returned without its data. If the "
        "other "
        "servers are gone for good, send SENTINEL RESET");
  }
  reply.Array(2);
  reply.Bulk(master_.address.host);
  reply.Bulk(absl::StrCat(master_.address.port));
}

void MasterView::WriteQuorumCheck(Reply& reply) const {
  int usable = 0;
  int survivors = 0;
  bool has_successor = false;
  bool changing = false;
  for (const TopologyNode& node : topology_.nodes) {
    changing |=
        node.kind == MemberKind::kJoining || node.kind == MemberKind::kLeaving;
    // One that another server sees down could not get or give that one's vote.
    if (node.kind != MemberKind::kMember || !node.ready ||
        node.sdown_count != 0)
      continue;
    ++usable;
    if (node.name == topology_.master) continue;
    ++survivors;
    const auto server = servers_.find(node.name);
    has_successor |= server != servers_.end() &&
                     server->second.info.Number("slave_priority") > 0;
  }
  const int needed =
      std::max(voters() / 2 + 1, *SentinelOptionsOf(config_, voters()).quorum);
  const std::string count = absl::StrCat(usable, " usable Sentinels. ");
  const auto refuse = [&](const auto&... why) {
    reply.Error(absl::StrCat("NOQUORUM ", count, why...));
  };
  if (!master()) return refuse("There is no master");
  if (changing) return refuse("The servers that vote are being changed");
  if (survivors < needed) {
    return refuse("The servers vote. A failover needs ", needed,
                  " replicas that have a vote and the data, and there are ",
                  survivors);
  }
  if (!has_successor)
    return refuse("No usable replica has a replica-priority above 0");
  reply.Status("OK " + count +
               "Quorum and failover authorization can be reached");
}

}  // namespace vigil::redis
