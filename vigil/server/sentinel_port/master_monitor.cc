#include "vigil/server/sentinel_port/master_monitor.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/server/peers/group_access.h"

namespace vigil::redis {
namespace {

// Each change triggers a polling round immediately. The pause between rounds then doubles from the
// minimum to the maximum.
constexpr absl::Duration kRoundPauseMin = absl::Milliseconds(20);
constexpr absl::Duration kRoundPauseMax = absl::Seconds(1);
// A real Redis is polled often, because a deposed Redis master keeps accepting writes that will be
// lost.
constexpr absl::Duration kSurveyPause = absl::Milliseconds(100);

// How long SENTINEL RESET waits for the master to drop a server that has detached with REPLICAOF NO
// ONE. That normally takes about a second.
constexpr absl::Duration kResetDelayMax = absl::Seconds(4);

bool AreItsTwoPorts(const ServerInfo& info, int one, int other) {
  const auto plain = info.Number("tcp_port"), tls = info.Number("tls_port");
  return one != other && ((one == plain && other == tls) || (one == tls && other == plain));
}

// Returns the server from which to learn the group's secret. While the witness names no master, that
// is a server that calls itself master, because the witness may only lack that server's secret. Or
// else it is any server that is up, because the replicas wait for the witness's vote.
Endpoint SourceOfSecret(const MasterView& seen) {
  Endpoint source = seen.last_master();
  if (seen.master()) return source;
  for (const auto& [name, server] : seen.servers()) {
    if (server.info.is_master()) return server.address;
    if (!server.down && server.address != seen.last_master()) source = server.address;
  }
  return source;
}

}  // namespace

MasterMonitor::MasterMonitor(const MonitorConfig& config, const Owner& owner)
    : owner_(owner),
      started_(SystemClock().Mono()),
      view_(config),
      link_(owner.runtime, {[this](const WitnessReport& report) { OnReport(report); },
                            [this](const Topology& topology) {
                              WithView([&](MasterView& view) { view.OnTopology(topology); });
                            },
                            [this](const Event& event) {
                              WithView([&](MasterView& view) { view.OnServerEvent(event); });
                            }}) {
  for (const auto& [id, address] : config.sentinels) {
    if (id != owner.id && !owner.addresses.IsOwn(address))
      view_.OnSentinel(id, address, SteadyNow());
  }
}

MasterMonitor::~MasterMonitor() {
  stopping_ = true;
  job_.Stop();
}

void MasterMonitor::WithView(absl::FunctionRef<void(MasterView&)> use) {
  const MutexLock lock(mutex_);
  use(view_);
  for (const PublishedEvent& event : view_.TakeEvents()) owner_.on_event(view_, event);
}

MasterView MasterMonitor::Snapshot() {
  const MutexLock lock(mutex_);
  return view_;
}

void MasterMonitor::OnReport(const WitnessReport& report) {
  bool is_failover = false;
  WithView([&](MasterView& view) {
    is_failover =
        view.report().epoch != 0 && (report.master.empty() || report.epoch != view.report().epoch);
    view.OnReport(report, SteadyNow());
  });
  // Poll the servers now, except during a failover, which polling would slow down.
  if (!is_failover) WakeForUpdate();
}

absl::StatusOr<ServerConnection> MasterMonitor::ConnectTo(const Endpoint& server,
                                                          const MonitorConfig& config) const {
  return ServerConnection::Open(server, {config.auth_user, config.auth_pass, owner_.tls});
}

bool MasterMonitor::Answers(const Endpoint& server, const MonitorConfig& config) const {
  auto connection = ConnectTo(server, config);
  return !absl::IsUnavailable(connection.ok() ? connection->Info().status() : connection.status());
}

// --- Commands

absl::Status MasterMonitor::Failover() {
  const MasterView seen = Snapshot();
  const std::shared_ptr<Witness> witness = link_.witness();
  const std::shared_ptr<Client> client = link_.client();
  if (seen.watches_redis()) return absl::UnavailableError(seen.WhyNoSuccessor());
  if (!witness || !client) return absl::UnavailableError("no server has answered");
  if (seen.master() && Answers(*seen.master(), seen.config())) return client->admin().Failover();
  if (const std::string why = seen.WhyNoSuccessor(); !why.empty())
    return absl::UnavailableError(why);
  Hooks(*witness).ForceFailover(seen.report().epoch);
  return absl::OkStatus();
}

void MasterMonitor::Reset() {
  resetting_ = true;
  WakeForUpdate();
}

// Removes unreachable servers from the group. Sentinels that do this concurrently choose the same
// servers, so at least min_members voters remain. In the available mode two are enough, because the
// sentinels fail a pair over. A listed voter would be taken back if its address were reused.
void MasterMonitor::RemoveDeadServers(const MasterView& seen) {
  const std::shared_ptr<Client> client = link_.client();
  if (!client || !seen.master()) return;
  const bool is_available = std::ranges::any_of(seen.servers(), [&](const auto& each) {
    return each.second.address == seen.master() &&
           each.second.info.Text("failover_mode") == "available";
  });
  int spare_voters = seen.voters() - (is_available ? 2 : AutopilotOptions().min_members);
  for (const auto& [name, server] : seen.servers()) {
    if (stopping_ || server.kind == MemberKind::kNewcomer || server.address == seen.master() ||
        Answers(server.address, seen.config()))
      continue;
    if (Votes(server.kind) && --spare_voters < 0) continue;
    // Ignore a failure, which occurs while another sentinel is removing a member. The master's
    // autopilot removes the server eventually in any case.
    if (client->admin().RemoveMember(name, absl::Seconds(2)).ok())
      owner_.process.Notice(server.address.ToString() + " is removed from the group");
  }
}

bool MasterMonitor::ListsASecondMaster(const MasterView& seen) const {
  if (!seen.master()) return false;
  return std::ranges::any_of(seen.servers(), [&](const auto& each) {
    const bool is_listed =
        std::ranges::count(seen.report().nodes, each.first, &WitnessReport::Node::name) > 0;
    if (stopping_ || !is_listed || each.second.address == seen.master()) return false;
    auto connection = ConnectTo(each.second.address, seen.config());
    return connection.ok() && connection->Info().value_or(ServerInfo()).is_master();
  });
}

// --- The rounds

void MasterMonitor::WakeForUpdate() {
  has_update_ = true;
  job_.Wake();
}

MonoTime MasterMonitor::Step() {
  absl::Duration& pause = own_.pause;
  pause = has_update_.exchange(false) ? kRoundPauseMin : std::min(2 * pause, kRoundPauseMax);
  const MonoTime now = SystemClock().Mono();
  if (resetting_.exchange(false)) own_.reset_by = now + kResetDelayMax;
  // Delay the reset while the group still lists a detached server, because the sentinel would learn
  // of that server again right after the reset.
  if (own_.reset_by && (now >= *own_.reset_by || !ListsASecondMaster(Snapshot()))) {
    own_.reset_by.reset();
    RemoveDeadServers(Snapshot());
    link_.Reset();
    WithView([](MasterView& view) { view.Reset(SteadyNow()); });
    Link(Snapshot());
  }
  Round();
  if (Snapshot().watches_redis()) pause = kSurveyPause;
  if (const auto witness = link_.witness(); witness && pause == kRoundPauseMax)
    WarnOnce("No server answers", witness->health());
  return SystemClock().Mono() + pause;
}

void MasterMonitor::Round() {
  WithView([](MasterView& view) { view.Tick(SteadyNow()); });
  const MasterView seen = Snapshot();
  if (seen.watches_redis()) return SurveyRedis(seen.config());
  if (!seen.master() || seen.config().auth_pass != own_.password)
    Identify(seen.last_master(), seen);
  if (Snapshot().watches_redis()) return;
  Link(Snapshot());
  for (const auto& [name, server] : seen.servers()) {
    if (server.down) own_.connections.erase(server.address.ToString());
    if (!server.down && !stopping_) Ask(name, server.address, seen.config());
  }
  if (const auto master = own_.connections.find(SourceOfSecret(Snapshot()).ToString());
      master != own_.connections.end()) {
    // Ask the master for the group's current secret. This works after a password change too,
    // because an open connection stays authenticated, as in Redis.
    if (!LearnSecret(master->second, seen.config())) own_.connections.erase(master);
    Link(Snapshot());
  }
  SendTimeouts(Snapshot());
  // Try only one missing server per round, because each dead host costs a timeout.
  if (const std::vector<Endpoint> missing = seen.MissingServers(); !missing.empty())
    Identify(missing[own_.turn++ % missing.size()], seen);
}

void MasterMonitor::SurveyRedis(const MonitorConfig& config) {
  const RedisSurvey survey =
      own_.surveyor.Survey(config.servers, {config.auth_user, config.auth_pass, owner_.tls});
  WithView([&](MasterView& view) { view.OnSurvey(survey, SteadyNow()); });
  if (Snapshot().watches_redis()) return;
  own_.surveyor = {};
  WakeForUpdate();
}

// Asks a server's Redis port for its node's address, and for the group's name and secret.
void MasterMonitor::Identify(const Endpoint& server, const MasterView& seen) {
  const MonitorConfig& config = seen.config();
  auto connection = ConnectTo(server, config);
  const auto info = connection.ok() ? connection->Info() : connection.status();
  const bool master_is_redis =
      info.ok() ? info->Text("redis_source") == seen.last_master().ToString()
                : server == seen.last_master() && connection.ok() &&
                      absl::IsFailedPrecondition(info.status()) &&
                      ServerInfo(connection->Call({"INFO"}).value_or("")).is_redis();
  if (master_is_redis && own_.group.empty()) {
    owner_.process.Warn("The master " + seen.last_master().ToString() +
                        " is a Redis. Only Redis' own sentinels can replace it");
    return WithView([](MasterView& view) { view.OnRedisFound(); });
  }
  // Use a fixed message for a dead host. Its error text varies, which would defeat WarnOnce().
  WarnOnce("Cannot watch " + server.ToString(), absl::IsUnavailable(info.status()) && seen.master()
                                                    ? absl::UnavailableError("it does not answer")
                                                    : info.status());
  if (!info.ok() && own_.group.empty()) own_.unreached.insert(server.ToString());
  if (!info.ok()) return;
  const auto node = Endpoint::Parse(info->Text("address"));
  WithView([&](MasterView& view) {
    // A server that is migrating to TLS has both a plain port and a TLS port. Give clients the port
    // that the server's node uses, because the other port will be closed later.
    if (node && AreItsTwoPorts(*info, server.port, node->port))
      view.OnFound(info->Text("address"), {server.host, node->port},
                   /*one_port=*/true);
    view.OnFound(info->Text("address"), server, node && node->port == info->Number("tcp_port"));
  });
  // Ask the master to send this server the password. A server that has only the password's hash
  // cannot derive the group's secret, so it rejects both this sentinel and its own group.
  if (const auto master = own_.connections.find(seen.last_master().ToString());
      master != own_.connections.end() && !connection->has_no_password())
    master->second.Call({"REPLCONF", "OFFER", server.host, absl::StrCat(server.port)})
        .IgnoreError();
  // An unknown server may belong to another deployment. Use its secret only if all known servers
  // are down.
  const bool is_lost =
      std::ranges::all_of(seen.servers(), [](const auto& each) { return each.second.down; });
  if (!is_lost && !seen.servers().contains(info->Text("node_id"))) return;
  // Prefer the master's secret, because another server may have missed a password change.
  if (!is_lost && server != seen.last_master() && (seen.master() || connection->has_no_password()))
    return;
  if (!LearnSecret(*connection, config)) return;
  // The witness cannot start before a server has named the group. Tell it that this server has
  // returned late, because the witness delays the promotion of such a server.
  if (own_.group.empty()) own_.outage = OutageOf(server, *info);
  own_.group = info->Text("group");
  own_.password = config.auth_pass;
}

// Returns how long after this monitor's start `server` returned, given its first answer. The rounds
// try a server only now and then, so the result is the latest possible time. An earlier time could
// let an outdated server count as on time.
absl::Duration MasterMonitor::OutageOf(const Endpoint& server, const ServerInfo& info) const {
  const absl::Duration since_start = SystemClock().Mono() - started_;
  if (own_.unreached.contains(server.ToString())) return since_start;
  const absl::Duration uptime = absl::Seconds(info.Number("uptime_in_seconds"));
  return std::max(since_start - uptime, absl::ZeroDuration());
}

bool MasterMonitor::LearnSecret(ServerConnection& server, const MonitorConfig& config) {
  const auto told = server.Call({"REPLCONF", "WITNESS"});
  if (absl::IsUnavailable(told.status())) return false;
  // A transient error must not replace a secret that works.
  if (!told.ok() && !own_.group.empty() && own_.password == config.auth_pass) return true;
  own_.secret = told.value_or("");
  if (own_.secret.empty()) own_.secret = SecretOf(config.auth_pass);
  if (own_.secret == kPublicSecret) own_.secret.clear();
  if (const std::string& given = owner_.config.Text("group-secret"); !given.empty())
    own_.secret = given;
  return true;
}

void MasterMonitor::Link(const MasterView& seen) {
  if (own_.group.empty()) return;
  WitnessOptions options{.group = own_.group,
                         .addresses = seen.Seeds(),
                         .quorum = seen.quorum(),
                         .down_after = *TimesOf(seen.config()).down_after,
                         .failover_timeout = *TimesOf(seen.config()).failover_timeout,
                         .secret = own_.secret,
                         .tls = ClientOf({.tls = owner_.tls}).tls,
                         .name = owner_.id};
  if (options.secret.empty() && options.tls && !options.tls->optional &&
      !options.tls->client_certificates)
    options.secret = kPublicSecret;
  std::vector<std::string> nodes;
  for (const WitnessReport::Node& node : seen.report().nodes) nodes.push_back(node.address);
  WarnOnce("Cannot watch " + seen.config().name,
           link_.Update(options, nodes, std::exchange(own_.outage, {})));
}

void MasterMonitor::Ask(const std::string& name, const Endpoint& address,
                        const MonitorConfig& config) {
  const std::string key = address.ToString();
  if (!own_.connections.contains(key)) {
    auto opened = ConnectTo(address, config);
    if (!opened.ok()) return;
    own_.connections.emplace(key, *std::move(opened));
  }
  ServerConnection& connection = own_.connections.at(key);
  const absl::StatusOr<ServerInfo> info = connection.Info();
  if (info.ok()) WithView([&](MasterView& view) { view.OnInfo(name, *info, SteadyNow()); });
  Endpoint self = owner_.globals.announce();
  if (self.host.empty()) self.host = owner_.addresses.OwnHost(connection.local_host());
  if (self.port == 0) self.port = owner_.addresses.port();
  const auto others =
      info.ok()
          ? connection.Call({"REPLCONF", "SENTINEL", owner_.id, self.host, absl::StrCat(self.port)})
          : info.status();
  if (absl::IsUnavailable(others.status())) own_.connections.erase(key);
  if (!others.ok()) return;
  const absl::Time now = SteadyNow();
  const std::vector<std::string> lines = absl::StrSplit(*others, '\n');
  for (const std::string& line : lines) {
    const auto words = SplitWords(line);
    if (!words || words->size() != 4) continue;
    const auto at = Endpoint::Of((*words)[1], (*words)[2]);
    const auto ago = ParseInteger((*words)[3]);
    if (!at || !ago || *at == self) continue;
    WithView([&](MasterView& view) {
      view.OnSentinel((*words)[0], *at, now - absl::Milliseconds(*ago));
    });
  }
}

// Sends the timeouts from sentinel.conf to the nodes. The same values are sent only once for each
// run of a node, so that sentinels with different files do not keep overwriting each other.
void MasterMonitor::SendTimeouts(const MasterView& seen) {
  const std::shared_ptr<Client> client = link_.client();
  const OptionChanges times = TimesOf(seen.config());
  const OptionTexts texts = {{"down_after", absl::FormatDuration(*times.down_after)},
                             {"failover_timeout", absl::FormatDuration(*times.failover_timeout)}};
  const std::string given = absl::StrJoin(texts, ",", absl::PairFormatter("="));
  for (const auto& [name, server] : seen.servers()) {
    if (!client || stopping_ || server.down || !server.answered ||
        own_.sent_timeouts[name] == server.run_id + given)
      continue;
    const absl::Status set = client->admin(name).ConfigSet(texts);
    if (set.ok()) own_.sent_timeouts[name] = server.run_id + given;
    WarnOnce("Cannot give " + name + " " + given, set);
  }
}

}  // namespace vigil::redis
