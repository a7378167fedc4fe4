#include "vigil/server/sentinel_port/master_view.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "vigil/redis/config/deployment.h"

namespace vigil::redis {
namespace {

// Limits the remembered servers. The servers that left the group longest ago are forgotten first.
constexpr size_t kKnownServersMax = 16;
// A new master without other nodes is reported as down until it has run for this long. It may be a
// member that has restarted empty, and its group finds such a member within this time.
constexpr int64_t kClaimSecondsMax = 3;
// Another sentinel counts as down only after at least this time. Sentinels contact each server
// every second, or every two seconds while a host is dead.
constexpr absl::Duration kSentinelDownAfterMin = absl::Seconds(5);

// The prefixes of the servers' events that are republished to clients. Only the node that leads a
// failover reports them, so they arrive without duplicates.
constexpr std::string_view kLeaderEvents[] = {
    "+try-failover",     "+elected-leader",      "+failover-state-", "+selected-replica",
    "+promoted-replica", "+replica-reconf-done", "+failover-end",    "-failover-abort-"};

using InstanceFields = std::vector<std::pair<const char*, std::string>>;

std::string InMilliseconds(absl::Duration time) {
  return absl::StrCat(absl::ToInt64Milliseconds(time));
}

InstanceFields CommonFields(const std::string& name, const RedisInstance& instance,
                            const std::string& flags, absl::Duration down_after, absl::Time now) {
  const std::string age = InMilliseconds(now - instance.answered.value_or(now));
  const bool sentinel = flags == "sentinel";
  InstanceFields fields = {{"name", name},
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
    fields.emplace_back("role-reported", instance.info.is_master() ? "master" : "slave");
  }
  return fields;
}

void WriteFields(const InstanceFields& fields, const InstanceFields& more, Reply& reply) {
  reply.Map(fields.size() + more.size());
  for (const InstanceFields* part : {&fields, &more}) {
    for (const auto& [name, value] : *part) reply.Field(name, value);
  }
}

}  // namespace

MasterView::MasterView(MonitorConfig config) : config_(std::move(config)) {
  master_.address = config_.servers.front();
  config_.sentinels.clear();  // OnSentinel() adds the sentinels back.
  Announce("+monitor", absl::StrCat("quorum ", config_.quorum));
}

void MasterView::OnFound(const std::string& node, const Endpoint& address, bool one_port) {
  if (one_port && !address.has_host_name() && address.ToString() != node)
    mapped_.insert(address.ToString());
  // Drop any older mapping, because a host name may have pointed to another node before.
  std::erase_if(spellings_, [&](const auto& each) { return each.second == address; });
  const Endpoint& spelt = spellings_.try_emplace(node, address).first->second;
  if (spelt != address && address != master_.address) std::erase(config_.servers, address);
}

void MasterView::OnTopology(const Topology& topology) {
  for (const TopologyNode& node : topology.nodes) {
    if (!node.reachable.ok()) continue;
    // Clients are normally given the node's own address, but a node can publish another Redis
    // address in a label. Use the label if it names a different port, or if the node set it while
    // at its current address. Otherwise the label may date from before the node moved.
    const Endpoint published = RedisAddressOf(node);
    const auto by = node.labels.find(kAnnouncedByLabel);
    if ((by != node.labels.end() && by->second == node.address) ||
        published.port != RedisAddressOf({.address = node.address}).port) {
      spellings_[node.address] = published;
      labelled_.insert(node.address);
    } else if (labelled_.erase(node.address) != 0) {
      spellings_.erase(node.address);
    }
  }
}

void MasterView::OnReport(WitnessReport latest, absl::Time now) {
  report_ = std::move(latest);
  Tick(now);
}

void MasterView::OnInfo(const std::string& name, ServerInfo info, absl::Time now) {
  const auto it = servers_.find(name);
  if (it == servers_.end() || info.Text("node_id") != name) return;
  RedisInstance& server = it->second;
  const std::string run_id = info.Text("run_id");
  if (!server.answered && name != report_.master)
    events_.push_back({"+slave", DescribeServer(name)});
  if (server.answered && server.run_id != run_id)
    events_.push_back({"+reboot", DescribeServer(name)});
  server.run_id = run_id;
  server.answered = now;
  server.info = std::move(info);
  Tick(now);
}

void MasterView::UpdateServers() {
  std::vector<Endpoint> taken;
  for (const WitnessReport::Node& node : report_.nodes) {
    RedisInstance& server = servers_[node.name];
    Endpoint address = RedisAddressOf({.address = node.address});
    if (const auto spelt = spellings_.find(node.address); spelt != spellings_.end()) {
      // Switch to the host name when a server goes down, because the server may return with another
      // IP address.
      if (node.down && !server.down && address.has_host_name() && !spelt->second.has_host_name())
        spelt->second.host = address.host;
      address = spelt->second;
    }
    if (server.address != address) std::erase(config_.servers, server.address);
    taken.push_back(server.address = address);
    server.kind = node.kind;
    server.promotable = node.promotable;
    SetDown(server, node.down, DescribeServer(node.name));
  }
  // As in Redis, keep listing a server that has left the group, as down. Forget it once another
  // node has its address, or the address is no longer remembered.
  for (auto it = servers_.begin(); it != servers_.end();) {
    auto& [name, server] = *it;
    const bool has_left = !std::ranges::count(report_.nodes, name, &WitnessReport::Node::name);
    if (has_left) {
      server.kind = MemberKind::kNewcomer;
      server.promotable = false;
      SetDown(server, true, DescribeServer(name));
    }
    const bool is_obsolete = std::ranges::count(taken, server.address) ||
                             !std::ranges::count(config_.servers, server.address);
    it = has_left && is_obsolete ? servers_.erase(it) : std::next(it);
  }
}

void MasterView::ListServers() {
  const std::vector<Endpoint> former = std::exchange(config_.servers, {master_.address});
  for (const WitnessReport::Node& node : report_.nodes) Remember(servers_.at(node.name).address);
  for (const Endpoint& server : former) Remember(server);
}

void MasterView::Remember(const Endpoint& server) {
  std::vector<Endpoint>& known = config_.servers;
  if (known.size() < kKnownServersMax && !std::ranges::count(known, server))
    known.push_back(server);
}

void MasterView::JudgeMaster() {
  const auto last = servers_.find(master_.name);
  const bool is_down = last != servers_.end() && last->second.down;
  SetObjectivelyDown(is_down && (master_.given_up || !report_.master.empty()));
  const auto named = servers_.find(report_.master);
  const bool was_confirmed = std::exchange(master_.confirmed, false);
  if (named == servers_.end()) return;
  // Report the first master as up only after its first INFO reply. By then, its address as spelled
  // in sentinel.conf is known.
  const RedisInstance& server = named->second;
  const bool may_be_wiped = !was_confirmed && report_.nodes.size() == 1 &&
                            server.info.Number("uptime_in_seconds") < kClaimSecondsMax;
  if (!may_be_wiped && (server.answered || !master_.name.empty())) Confirm(report_.master);
}

void MasterView::SetObjectivelyDown(bool odown) {
  if (odown == std::exchange(master_.odown, odown)) return;
  if (odown)
    return Announce("+odown", absl::StrCat("#quorum ", config_.quorum, "/", config_.quorum));
  master_.given_up = false;
  Announce("-odown");
}

void MasterView::Confirm(const std::string& name) {
  const Endpoint& to = servers_.at(name).address;
  if (master_.epoch != 0 && master_.epoch != report_.epoch)
    events_.push_back({"+new-epoch", absl::StrCat(report_.epoch)});
  AnnounceSwitch(to);
  master_ = {name, to, report_.epoch, /*confirmed=*/true};
}

void MasterView::AnnounceSwitch(const Endpoint& to) {
  const Endpoint& from = master_.address;
  if (to == from) return;
  events_.push_back({"+switch-master", absl::StrCat(config_.name, " ", from.host, " ", from.port,
                                                    " ", to.host, " ", to.port)});
}

void MasterView::OnSurvey(const RedisSurvey& survey, absl::Time now) {
  master_.name = master_.address.ToString();
  servers_[master_.name].address = master_.address;
  bool has_resigned = NoteAnswers(survey, now);
  // A hello message that names a new master overrides the INFO replies, which may predate the
  // promotion.
  for (const std::string& hello : survey.hellos) {
    if (HandleHello(hello, now)) has_resigned = false;
  }
  // Detect a promotion whose hello message was missed: exactly one replica has become master, and
  // the old master is down, demoted or restarted. A replica that is promoted while the master keeps
  // running is only an independent copy.
  std::vector<Endpoint> promoted;
  for (const RedisInstance* replica : Replicas()) {
    if (replica->info.is_master() && replica->address != master_.deposed)
      promoted.push_back(replica->address);
  }
  if (promoted.size() == 1 && (has_resigned || servers_.at(master_.name).down))
    Adopt(promoted.front(), now);

  const RedisInstance& master = servers_.at(master_.name);
  master_.confirmed = !master.down;
  if (master.info.Text("address").empty() || !master.info.Text("redis_source").empty()) return;
  // The master is now a vigil-server. Forget the other servers, because they may still have their
  // own groups, which the witness must not mistake for the master's group.
  config_.servers = {master_.address};
  master_ = {.name = "", .address = config_.servers.front()};
  servers_.clear();
  watches_redis_ = false;
}

// Records the servers' INFO replies. Returns true if the master has become a replica, or has
// restarted.
bool MasterView::NoteAnswers(const RedisSurvey& survey, absl::Time now) {
  bool has_resigned = false;
  for (const auto& [address, info] : survey.answers) {
    const std::string name = address.ToString();
    RedisInstance& server = servers_[name];
    server.address = address;
    if (name == master_.name) {
      has_resigned =
          !info.is_master() || (!server.run_id.empty() && server.run_id != info.Text("run_id"));
      for (const Endpoint& peer : info.Peers()) Remember(peer);
    } else if (!server.answered) {
      events_.push_back({"+slave", DescribeServer(name)});
    }
    SetDown(server, false, DescribeServer(name));
    server.run_id = info.Text("run_id");
    server.answered = now;
    server.info = info;
  }
  for (auto& [name, server] : servers_) {
    if (server.answered < now - config_.down_after) SetDown(server, true, DescribeServer(name));
  }
  return has_resigned;
}

// Handles a hello message of a Redis sentinel: "ip,port,id,epoch,master name,master ip,master
// port,master epoch". Returns true if the message names a new master.
bool MasterView::HandleHello(const std::string& hello, absl::Time now) {
  const std::vector<std::string> words = absl::StrSplit(hello, ',');
  if (words.size() != 8 || words[4] != config_.name) return false;
  const std::optional<Endpoint> named = Endpoint::Of(words[5], words[6]);
  const int64_t epoch = ParseInteger(words[7]).value_or(0);
  if (!named || std::cmp_less_equal(epoch, master_.epoch)) return false;
  master_.epoch = static_cast<uint64_t>(epoch);
  if (*named == master_.address) return false;
  Adopt(*named, now);
  return true;
}

void MasterView::Adopt(const Endpoint& promoted, absl::Time now) {
  AnnounceSwitch(promoted);
  master_.deposed = std::exchange(master_.address, promoted);
  master_.name = promoted.ToString();
  RedisInstance& master = servers_[master_.name];
  master.address = promoted;
  master.down = false;
  master.answered = now;
  ListServers();
}

void MasterView::OnSentinel(const std::string& id, const Endpoint& address, absl::Time heard) {
  // Also match by address, because a sentinel without `sentinel myid` gets a new ID when it
  // restarts.
  const auto same = [&](const auto& each) {
    return each.first == id || each.second.address == address;
  };
  for (const auto& each : sentinels_) {
    if (same(each) && *each.second.answered > heard) return;
  }
  std::erase_if(sentinels_, [&](const auto& each) { return same(each) && each.first != id; });
  RedisInstance& sentinel = sentinels_[id];
  if (!sentinel.answered) {
    events_.push_back({"+sentinel", Describe("sentinel", id, address)});
    sentinel.down = false;
  }
  sentinel.address = address;
  sentinel.run_id = id;
  sentinel.answered = heard;
  config_.sentinels.clear();
  for (const auto& [each, known] : sentinels_) config_.sentinels[each] = known.address;
}

void MasterView::OnServerEvent(const Event& event) {
  if (event.name == "+odown" && !master_.confirmed) {
    master_.given_up = true;
    JudgeMaster();
  }
  // Do not report the election of a group's first master to clients as a failover.
  if (master_.name.empty() || std::ranges::none_of(kLeaderEvents, [&](std::string_view prefix) {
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
  // Wait briefly after a reset, because a new witness reports all servers as down until they
  // answer.
  if (!watches_redis_ && now - reset_at_ > absl::Milliseconds(500)) {
    UpdateServers();
    JudgeMaster();
    ListServers();
  }
  const absl::Duration most = std::max(config_.down_after, kSentinelDownAfterMin);
  for (auto& [id, sentinel] : sentinels_) {
    SetDown(sentinel, now - *sentinel.answered > most,
            Describe("sentinel", sentinel.run_id, sentinel.address));
  }
}

void MasterView::Reset(absl::Time now) {
  reset_at_ = now;
  report_ = {};
  sentinels_.clear();
  config_.sentinels.clear();
  for (const Endpoint& missing : MissingServers()) {
    if (missing != master_.address) std::erase(config_.servers, missing);
  }
  std::erase_if(servers_, [](const auto& each) { return each.second.down; });
  Announce("+reset-master");
}

void MasterView::Announce(const std::string& name, const std::string& details) {
  events_.push_back({name, DescribeMaster() + (details.empty() ? "" : " ") + details});
}

std::vector<PublishedEvent> MasterView::TakeEvents() { return std::exchange(events_, {}); }

void MasterView::SetDown(RedisInstance& instance, bool down, const std::string& description) {
  // Forget the INFO of a server that is down, because it may come back with another role or data.
  if (down) instance.info = {};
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

std::string MasterView::Describe(const std::string& type, const std::string& name,
                                 const Endpoint& address) const {
  return absl::StrCat(type, " ", name, " ", address.host, " ", address.port, " @ ", config_.name,
                      " ", master_.address.host, " ", master_.address.port);
}

std::optional<Endpoint> MasterView::master() const {
  if (!master_.confirmed) return std::nullopt;
  return master_.address;
}

int MasterView::voters() const {
  return static_cast<int>(std::ranges::count_if(report_.nodes, Votes, &WitnessReport::Node::kind));
}

int MasterView::quorum() const {
  constexpr int kQuorumMax = 16;  // The largest quorum that a witness accepts.
  const int majority = static_cast<int>(sentinels_.size() + 1) / 2 + 1;
  return std::min(std::max(config_.quorum, majority), kQuorumMax);
}

std::vector<std::string> MasterView::Seeds() const {
  std::vector<std::string> seeds;
  for (const Endpoint& server : config_.servers) {
    const auto found =
        std::ranges::find_if(spellings_, [&](const auto& each) { return each.second == server; });
    seeds.push_back(found == spellings_.end() ? server.ToString() : found->first);
  }
  seeds.insert(seeds.end(), mapped_.begin(), mapped_.end());
  return seeds;
}

std::vector<Endpoint> MasterView::MissingServers() const {
  std::vector<Endpoint> missing = config_.servers;
  for (const auto& [name, server] : servers_) {
    if (!server.down) std::erase(missing, server.address);
  }
  return missing;
}

std::string MasterView::WhyNoSuccessor() const {
  if (watches_redis_) return "The master is a Redis, which only Redis' own sentinels can replace";
  int survivors = 0;
  bool has_successor = false;
  for (const RedisInstance* replica : Replicas()) {
    if (replica->promotable && replica->info.Text("failover_mode") == "available") return "";
    if (replica->down || !Votes(replica->kind)) continue;
    ++survivors;
    has_successor |= replica->promotable;
  }
  if (!has_successor) return "No replica is up that has the data and a replica-priority above 0";
  // Count the voters that a failover needs. Prefer the servers' own count of voters to this
  // sentinel's count, because theirs includes voters that have lost their disks. In a group of two
  // voters, one survivor is enough, because the sentinels stand in for the missing vote.
  auto recorded = static_cast<int64_t>(voters());
  for (const auto& [name, server] : servers_)
    recorded = std::max<int64_t>(recorded, server.info.Facts().voters());
  const int64_t needed = recorded == 2 ? 1 : recorded / 2 + 1;
  if (survivors >= needed) return "";
  return absl::StrCat("With write-ack quorum, a failover needs ", needed,
                      " replicas that have a vote and the data, and there are ", survivors);
}

std::vector<const RedisInstance*> MasterView::Replicas() const {
  std::vector<const RedisInstance*> replicas;
  for (const auto& [name, server] : servers_) {
    if (name != master_.name && server.address != master_.address) replicas.push_back(&server);
  }
  return replicas;
}

std::string MasterView::Summary() const {
  return absl::StrCat("name=", config_.name, ",status=",
                      master_.odown       ? "odown"
                      : master_.confirmed ? "ok"
                                          : "sdown",
                      ",address=", master_.address.host, ":", master_.address.port,
                      ",slaves=", Replicas().size(), ",sentinels=", sentinels_.size() + 1);
}

void MasterView::WriteMaster(Reply& reply, absl::Time now) const {
  const auto it = servers_.find(master_.name);
  RedisInstance shown = it == servers_.end() ? RedisInstance{} : it->second;
  shown.address = master_.address;
  shown.down = !master();
  InstanceFields more = {{"config-epoch", absl::StrCat(master_.epoch)},
                         {"num-slaves", absl::StrCat(Replicas().size())},
                         {"num-other-sentinels", absl::StrCat(sentinels_.size())},
                         {"quorum", absl::StrCat(config_.quorum)},
                         {"failover-timeout", InMilliseconds(config_.failover_timeout)},
                         {"parallel-syncs", "1"}};
  if (!config_.notification_script.empty())
    more.emplace_back("notification-script", config_.notification_script);
  if (!config_.client_reconfig_script.empty())
    more.emplace_back("client-reconfig-script", config_.client_reconfig_script);
  WriteFields(CommonFields(config_.name, shown, master_.odown ? "o_down,master" : "master",
                           config_.down_after, now),
              more, reply);
}

void MasterView::WriteReplicas(Reply& reply, absl::Time now) const {
  std::vector<const RedisInstance*> replicas = Replicas();
  std::erase_if(replicas, [](const RedisInstance* each) {
    return each->info.Text("replica_announced") == "0";
  });
  reply.Array(replicas.size());
  for (const RedisInstance* replica : replicas) {
    const ServerInfo& info = replica->info;
    RedisInstance shown = *replica;
    // Flag a joining node as down. Otherwise clients would read from a replica that has no data
    // yet.
    shown.down |= replica->kind == MemberKind::kNewcomer || info.Text("member_kind") == "newcomer";
    WriteFields(CommonFields(shown.address.ToString(), shown, "slave", config_.down_after, now),
                {{"master-link-status",
                  !shown.down && info.Text("master_link_status") == "up" ? "ok" : "err"},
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
    WriteFields(CommonFields(sentinel.run_id, sentinel, "sentinel", config_.down_after, now),
                {{"voted-leader", "?"}, {"voted-leader-epoch", "0"}}, reply);
  }
}

void MasterView::WriteMasterAddress(Reply& reply) const {
  reply.Bulks({master_.address.host, absl::StrCat(master_.address.port)});
}

void MasterView::WriteQuorumCheck(Reply& reply) const {
  const auto usable =
      1 + std::ranges::count_if(sentinels_, [](const auto& each) { return !each.second.down; });
  const std::string count = absl::StrCat(usable, " usable Sentinels. ");
  const std::string why =
      usable < config_.quorum
          ? "Not enough available Sentinels to reach the specified quorum for this master"
      : usable < quorum()
          ? "Not enough available Sentinels to reach the majority and authorize a failover"
          : WhyNoSuccessor();
  if (!why.empty()) return reply.Error("NOQUORUM " + count + why);
  reply.Status("OK " + count + "Quorum and failover authorization can be reached");
}

}  // namespace vigil::redis
