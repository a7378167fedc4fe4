#include "vigil/server/sentinel_port/monitor.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "engine/base/durable_file.h"
#include "vigil/server/peers/group_access.h"

namespace vigil::redis {
namespace {

// A round follows each change at once. Further ones follow ever more slowly: a new
// master needs a moment before it takes writes.
constexpr absl::Duration kRoundPauseMin = absl::Milliseconds(5);
constexpr absl::Duration kRoundPauseMax = absl::Seconds(1);
constexpr int kVotersMax = 7;

// If the master of sentinel.conf is not among them, they are of another deployment.
MonitorConfig WithRemembered(MonitorConfig config, const std::string& path) {
  const std::vector<std::string> lines =
      absl::StrSplit(ReadFile(path).value_or(ConfigFile{}).text, '\n');
  if (!std::ranges::count(lines, config.servers[0].ToString())) return config;
  for (const std::string& line : lines) {
    const auto server = Endpoint::Parse(line);
    if (server && std::ranges::count(config.servers, *server) == 0)
      config.servers.push_back(*server);
  }
  return config;
}

}  // namespace

Monitor::Monitor(MonitorConfig config, const Owner& owner)
    : owner_(owner),
      file_(absl::StrCat("vigil-sentinel-", owner.addresses.port(), "/",
                         config.name, ".servers")),
      view_(WithRemembered(config, file_)) {}

Monitor::~Monitor() {
  {
    const MutexLock lock(mutex_);
    stopping_ = true;
  }
  wake_.NotifyOne();
  thread_.Join();
  SetClient(nullptr);  // its callbacks use the other members
}

absl::Status Monitor::Start() {
  auto thread = Thread::Start("vigil-monitor", [this] { Run(); });
  if (!thread.ok()) return thread.status();
  thread_ = *std::move(thread);
  return absl::OkStatus();
}

std::shared_ptr<Client> Monitor::client() {
  const MutexLock lock(mutex_);
  return client_;
}

// The old one ends with `next`, under no lock: it waits for its callbacks.
void Monitor::SetClient(std::shared_ptr<Client> next) {
  const MutexLock lock(mutex_);
  client_.swap(next);
}

void Monitor::WithView(absl::FunctionRef<void(MasterView&)> use) {
  const MutexLock lock(mutex_);
  use(view_);
  const std::vector<SentinelEvent> events = view_.TakeEvents();
  if (!events.empty()) owner_.on_events(view_, events);
}

absl::Status Monitor::Failover() {
  const std::shared_ptr<Client> group = client();
  if (group == nullptr) return absl::UnavailableError("no server has answered");
  return group->admin().Failover();
}

void Monitor::Forget() const { unlink(file_.c_str()); }

void Monitor::Run() {
  for (absl::Duration pause = kRoundPauseMin; !stopping_;) {
    MonitorConfig config;
    std::vector<std::pair<std::string, Endpoint>> up;
    const std::string master = client() ? client()->topology().master : "";
    WithView([&](MasterView& view) {
      view.Tick(absl::Now());
      config = view.config();
      for (const auto& [name, server] : view.servers()) {
        if (!server.down)
          up.insert(name == master ? up.begin() : up.end(),
                    {name, server.address});
      }
    });
    for (const auto& [name, address] : up) {
      if (!stopping_)
        Ask(name, address,
            {config.auth_user, config.auth_pass, owner_.addresses.tls()});
    }
    bool confirmed = false;
    WithView([&](MasterView& view) {
      confirmed = view.master().has_value();
      config = view.config();
    });
    if (confirmed) {
      errors_.erase("master");
      Remember(config);
      Steer(config);
    } else if (up.empty() || pause == kRoundPauseMax) {
      Discover(config);  // not in a failover: dead hosts would hold it up
    }
    if (!confirmed && pause == kRoundPauseMax) ExplainNoMaster(config);
    pause = AwaitChange(pause) ? kRoundPauseMin
                               : std::min(2 * pause, kRoundPauseMax);
  }
}

bool Monitor::AwaitChange(absl::Duration time) {
  const MonoTime deadline = SystemClock().Mono() + time;
  const MutexLock lock(mutex_);
  while (!topology_changed_ && !stopping_ && wake_.WaitUntil(mutex_, deadline))
    continue;
  return std::exchange(topology_changed_, false);
}

// Asks the Redis ports for the addresses of their nodes, and connects to those.
void Monitor::Discover(const MonitorConfig& config) {
  ClientOptions options = connected_;
  std::string password;  // the group's; empty: auth-pass
  bool answered = false;
  options.tls = ClientOf({.tls = owner_.addresses.tls()}).tls;
  for (const Endpoint& server : config.servers) {
    auto connection = ServerConnection::Open(
        server, {config.auth_user, config.auth_pass, owner_.addresses.tls()});
    const auto info =
        connection.ok() ? connection->Info() : connection.status();
    owner_.process.WarnOnce(config.name, info.status(),
                            errors_[server.ToString()]);
    if (!info.ok()) continue;
    answered = true;
    if (password.empty())
      password = connection->Call({"REPLCONF", "MASTERAUTH"}).value_or("");
    WithView(
        [&](MasterView& view) { view.OnFound(info->Text("node_id"), server); });
    if (std::ranges::count(options.addresses, info->Text("address")) == 0)
      options.addresses.push_back(info->Text("address"));
  }
  options.secret = owner_.config.Text("group-secret");
  if (options.secret.empty())
    options.secret = SecretOf(password.empty() ? config.auth_pass : password);
  if (options.secret.empty() && options.tls &&
      !options.tls->client_certificates)
    options.secret = kPublicSecret;
  if (!answered || (options.addresses == connected_.addresses &&
                    options.secret == connected_.secret))
    return;
  options.timeout = absl::Seconds(1);
  options.on_topology = [this](const Topology& topology) {
    WithView([&](MasterView& view) { view.OnTopology(topology); });
    const MutexLock lock(mutex_);
    topology_changed_ = true;
    wake_.NotifyOne();
  };
  options.on_event = [this](const std::string&, const Event& event) {
    WithView([&](MasterView& view) { view.OnServerEvent(event); });
  };
  SetClient(nullptr);  // two would report to the view
  connected_ = {};
  auto made = Client::Connect(options, absl::ZeroDuration());
  owner_.process.WarnOnce(config.name, made.status(), errors_["client"]);
  if (!made.ok()) return;
  connected_ = options;
  SetClient(*std::move(made));
}

void Monitor::ExplainNoMaster(const MonitorConfig& config) {
  std::string why =
      client() ? client()->topology().obstacle : "no server has answered";
  if (why.empty()) {
    why =
        "it has not confirmed its role, or is new and alone (SENTINEL RESET "
        "forgets the other servers)";
  }
  owner_.process.WarnOnce("No master of " + config.name + " is announced",
                          absl::UnavailableError(why), errors_["master"]);
}

void Monitor::Ask(const std::string& name, const Endpoint& address,
                  const Credentials& credentials) {
  uint64_t generation = 0;
  WithView([&](MasterView& view) { generation = view.generation(); });
  if (!connections_.contains(name)) {
    auto opened = ServerConnection::Open(address, credentials);
    if (!opened.ok()) return;
    connections_.emplace(name, *std::move(opened));
  }
  ServerConnection& connection = connections_.at(name);
  const absl::StatusOr<ServerInfo> info = connection.Info();
  if (info.ok()) {
    WithView([&](MasterView& view) {
      view.OnInfo(name, *info, generation, absl::Now());
    });
  }
  Endpoint self = owner_.announce;
  if (self.host.empty())
    self.host = owner_.addresses.OwnHost(connection.local_host());
  if (self.port == 0) self.port = owner_.addresses.port();
  const auto others =
      info.ok() ? connection.Call({"REPLCONF", "SENTINEL", owner_.id, self.host,
                                   absl::StrCat(self.port)})
                : info.status();
  if (absl::IsUnavailable(others.status())) connections_.erase(name);
  if (!others.ok()) return;
  const absl::Time now = absl::Now();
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

// Once for each run of a node, so that sentinels whose files differ do not fight.
void Monitor::Steer(const MonitorConfig& config) {
  std::map<std::string, Instance> servers;
  int voters = 0;
  WithView([&](MasterView& view) {
    servers = view.servers();
    voters = view.voters();
  });
  const OptionChanges wanted = SentinelOptionsOf(config, voters);
  const OptionTexts texts = {
      {"quorum", absl::StrCat(*wanted.quorum)},
      {"down_after", absl::FormatDuration(*wanted.down_after)},
      {"failover_timeout", absl::FormatDuration(*wanted.failover_timeout)}};
  const std::string given = absl::StrJoin(texts, ",", absl::PairFormatter("="));
  for (const auto& [name, server] : servers) {
    if (server.down || !server.answered) continue;
    if (steered_[name] != server.run_id + given) {
      const absl::Status set = client()->admin(name).ConfigSet(texts);
      if (set.ok()) steered_[name] = server.run_id + given;
      owner_.process.WarnOnce("Cannot give " + name + " " + given, set,
                              errors_[name]);
    }
    if (server.kind != MemberKind::kReadReplica || voters >= kVotersMax ||
        server.info.Text("master_link_status") != "up")
      continue;
    // It fails while another sentinel does the same; the next round tells.
    if (client()->admin().AddMember(name, absl::Seconds(1)).ok())
      owner_.process.Notice(server.address.ToString() + " now has a vote");
  }
}

void Monitor::Remember(const MonitorConfig& config) {
  std::string text;
  for (const Endpoint& server : config.servers)
    text += server.ToString() + "\n";
  if (text == remembered_) return;
  const absl::Status saved = ReplaceFile(file_, text);
  if (saved.ok()) remembered_ = text;
  owner_.process.WarnOnce("Cannot remember the servers", saved,
                          errors_["file"]);
}

}  // namespace vigil::redis
