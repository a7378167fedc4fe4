#include "vigil/tools/server/monitor.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"

namespace vigil::redis {
namespace {

// A round follows each change at once. Further ones follow ever more slowly: a new
// master needs a moment before it takes writes.
constexpr absl::Duration kRoundPauseMin = absl::Milliseconds(5);
constexpr absl::Duration kRoundPauseMax = absl::Seconds(1);
constexpr int kVotersMax = 7;

// The first line is the master of sentinel.conf. If that has changed, the others
// are of another deployment.
MonitorConfig WithRemembered(MonitorConfig config, const std::string& path) {
  const std::vector<std::string> lines =
      absl::StrSplit(ReadFile(path).value_or(ConfigFile{}).text, '\n');
  if (Endpoint::Parse(lines[0]) != config.servers[0]) return config;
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
      view_(WithRemembered(config, file_), owner.addresses.offset()),
      thread_([this](const std::stop_token& stop) { Run(stop); }) {}

Monitor::~Monitor() {
  thread_.request_stop();
  thread_.join();
  client_.reset();  // its callbacks use the other members
}

void Monitor::WithView(absl::FunctionRef<void(MasterView&)> use) {
  const std::lock_guard lock(mutex_);
  use(view_);
  const std::vector<SentinelEvent> events = view_.TakeEvents();
  if (!events.empty()) owner_.on_events(view_, events);
}

absl::Status Monitor::Failover() {
  std::shared_ptr<Client> client;
  WithView([&](MasterView&) { client = client_; });
  if (client == nullptr)
    return absl::UnavailableError("no server has answered");
  return client->Failover();
}

void Monitor::Forget() const { unlink(file_.c_str()); }

void Monitor::Run(const std::stop_token& stop) {
  for (absl::Duration pause = kRoundPauseMin; !stop.stop_requested();) {
    MonitorConfig config;
    std::vector<std::pair<std::string, Endpoint>> up;
    const std::string master = client_ ? client_->topology().master : "";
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
      if (!stop.stop_requested())
        Ask(name, address, {config.auth_pass, owner_.addresses.tls()});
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
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, stop, absl::ToChronoMilliseconds(pause),
                   [&] { return topology_changed_; });
    pause = std::exchange(topology_changed_, false)
                ? kRoundPauseMin
                : std::min(2 * pause, kRoundPauseMax);
  }
}

// Asks the Redis ports for the addresses of their nodes, and connects to those.
void Monitor::Discover(const MonitorConfig& config) {
  ClientOptions options = connected_;
  options.secret = owner_.config.Text("group-secret");
  if (options.secret.empty()) options.secret = SecretOf(config.auth_pass);
  options.tls = owner_.addresses.tls();
  for (const Endpoint& server : config.servers) {
    auto connection =
        ServerConnection::Open(server, {config.auth_pass, options.tls});
    const auto info =
        connection.ok() ? connection->Info() : connection.status();
    owner_.process.WarnOnce(config.name, info.status(),
                            errors_[server.ToString()]);
    if (!info.ok()) continue;
    WithView(
        [&](MasterView& view) { view.OnFound(info->Text("node_id"), server); });
    if (std::ranges::count(options.addresses, info->Text("address")) == 0)
      options.addresses.push_back(info->Text("address"));
  }
  if (options.addresses.empty() || (options.addresses == connected_.addresses &&
                                    options.secret == connected_.secret))
    return;
  options.timeout = absl::Seconds(1);
  options.on_topology = [this](const Topology& topology) {
    WithView([&](MasterView& view) {
      view.OnTopology(topology);
      topology_changed_ = true;
    });
    wake_.notify_one();
  };
  options.on_event = [this](const std::string&, const Event& event) {
    WithView([&](MasterView& view) { view.OnServerEvent(event); });
  };
  // The old one ends first, and under no lock: it waits for its callbacks.
  std::shared_ptr<Client> other;
  WithView([&](MasterView&) { client_.swap(other); });
  other.reset();
  connected_ = {};
  auto made = Client::Connect(options, absl::ZeroDuration());
  owner_.process.WarnOnce(config.name, made.status(), errors_["client"]);
  if (!made.ok()) return;
  connected_ = options;
  WithView([&](MasterView&) { client_ = *std::move(made); });
}

void Monitor::ExplainNoMaster(const MonitorConfig& config) {
  std::string why =
      client_ ? client_->topology().obstacle : "no server has answered";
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
      const absl::Status set = client_->SetOptions(name, texts);
      if (set.ok()) steered_[name] = server.run_id + given;
      owner_.process.WarnOnce("Cannot give " + name + " " + given, set,
                              errors_[name]);
    }
    if (server.kind != MemberKind::kReadReplica || voters >= kVotersMax ||
        server.info.Text("master_link_status") != "up")
      continue;
    // It fails while another sentinel does the same; the next round tells.
    if (client_->AddMember(name, absl::Seconds(1)).ok())
      owner_.process.Notice(server.address.ToString() + " now has a vote");
  }
}

void Monitor::Remember(const MonitorConfig& config) {
  std::string text;
  for (const Endpoint& server : config.servers)
    text += server.ToString() + "\n";
  if (text == remembered_) return;
  std::error_code told_below;
  std::filesystem::create_directory(std::filesystem::path(file_).parent_path(),
                                    told_below);
  const absl::Status saved = ReplaceFile({file_, text});
  if (saved.ok()) remembered_ = text;
  owner_.process.WarnOnce("Cannot remember the servers", saved,
                          errors_["file"]);
}

}  // namespace vigil::redis
