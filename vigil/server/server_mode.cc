// Server mode: runs one node and its Redis port, and reopens both whenever the server changes its
// group.
#include <atomic>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "vigil/internal/hooks.h"
#include "vigil/reason.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/net/server.h"
#include "vigil/redis/session/session.h"
#include "vigil/server/membership.h"
#include "vigil/server/modes.h"
#include "vigil/server/outdated_aof.h"
#include "vigil/server/peers/openssl_hash_proof.h"
#include "vigil/server/process/metrics_port.h"
#include "vigil/server/process/system.h"
#include "vigil/server/redis_files.h"
#include "vigil/server/seen_files.h"
#include "vigil/server/snapshot.h"

namespace vigil::redis {
namespace {

constexpr absl::Duration kTickPeriod = absl::Milliseconds(200);
// Free memory is released only this often, because each released page costs a page fault when it is
// reused.
constexpr uint64_t kTicksPerTrim = 25;
// The time allowed for sending the last replies before connections are closed.
constexpr absl::Duration kReplyTime = absl::Milliseconds(50);

// Disconnects all clients when the node stops being master, unless it forwards their writes. Redis'
// sentinels do the same, and many clients look for the master only when they connect.
Subscription DisconnectClientsOnDemotion(Node& node, Service& service) {
  return node.OnRole([&service, role = node.role().role](const RoleView& view) mutable {
    const bool demoted =
        std::exchange(role, view.role) == NodeRole::kMaster && view.role != NodeRole::kMaster;
    if (!demoted || service.options()->forward_writes) return;
    // Use EndInput() rather than Kill(), so that FAILOVER and writes that wait for the disk or for
    // replicas still get their replies.
    for (const auto& client : service.clients().List())
      client->Post([](Session& session) { session.EndInput(); });
  });
}

// Decides whether to disconnect the clients when the node is reopened. As with any demotion, a
// master's clients must be disconnected. Clients stay connected if the server was a replica, or if
// a client asked for the change with REPLICAOF.
// Thread-safety: OnReplicaOf() may be called on any thread.
class Demotion {
 public:
  // Call this when a REPLICAOF has been accepted.
  void OnReplicaOf() { ++requests_; }
  // Samples the server's role. Call this before each Membership::Tick().
  void Watch(const Service& service, const Membership& membership) {
    // Read the count before the role, so that an old role is never attributed to a newer REPLICAOF.
    const int requests = requests_;
    if (!membership.wants_reopen() && service.refusal() != Reason::kNotMaster &&
        service.node()->role().role == NodeRole::kMaster)
      master_after_ = requests;
  }
  // Returns true if the server has been master since the last REPLICAOF.
  bool is_unannounced() const { return master_after_ == requests_; }

 private:
  std::atomic<int> requests_ = 0;
  int master_after_ = -1;  // The REPLICAOF count when the server was last seen as master.
};

RedisFollowerOptions FollowerOptionsOf(const Config& config, const Process& process) {
  const Addresses addresses(config);
  return {.user = config.Text("masteruser"),
          .password = config.Text("masterauth"),
          .tls = addresses.tls(),
          .announced_host = config.Text("replica-announce-ip"),
          .announced_port = addresses.announced_port(),
          .logger = process.logger()};
}

// Enables Redis' default save points if an RDB file exists and `save` is not set, because a backup
// job may rely on that file being updated.
void KeepExistingDumpFresh(Config& config) {
  std::error_code none;
  if (!config.was_set("save") && std::filesystem::exists(config.Text("dbfilename"), none))
    config.Set(*FindDirective("save"), {"3600 1 300 100 60 10000"}).IgnoreError();
}

// Applies a changed configuration to the running server. Implements ServerHost::set_access.
absl::Status Reconfigure(Service& service, Membership& membership, const Process& process,
                         const Config& config) {
  Node& node = *service.node();
  if (config.Text("write-ack").starts_with("quorum") &&
      node.admin().GetOptions().sentinel.failover_mode == FailoverMode::kAvailable) {
    return absl::FailedPreconditionError(
        "this server may fail over without a majority, and lose quorum writes. Put write-ack into "
        "the files of all servers, and restart them");
  }
  if (config.Flag("appendonly") && !service.limits().has_disk) {
    return absl::FailedPreconditionError(
        "this server was started to store nothing. Put appendonly yes into its file, send SHUTDOWN "
        "SAVE, and start it again");
  }
  if (auto s = membership.access().Set(node, config); !s.ok()) return s;
  if (auto s = membership.Announce(node, config); !s.ok()) return s;
  service.follower->SetOptions(FollowerOptionsOf(config, process));
  process.SetLevel(config);
  if (config.wants_no_disk() && service.limits().has_disk)
    process.Warn(
        "The server goes on writing its log: only at a start do save \"\" and appendonly no turn "
        "that off. That start is refused until you move its folder away");
  return absl::OkStatus();
}

// The state of a Redis port that is still needed after the port has closed.
struct Served {
  SaveSchedule saves;
  RoleView role;  // The role that was shown to the port's clients.
  bool keeps_clients;
};

// Serves Redis clients until the process stops or the node must be reopened. Updates host.config
// with the changes made by CONFIG SET. Sets `sockets` if it is null. `clients` holds the
// connections from the previous port on entry, and the connections for the next port on return.
absl::StatusOr<Served> ServeNode(Node& node, ServerHost& host, Membership& membership,
                                 std::shared_ptr<const PortSockets>& sockets,
                                 std::vector<MovedClient>& clients, const Process& process) {
  const auto follower = RedisFollower::Attach(node, FollowerOptionsOf(host.config, process));
  if (sockets == nullptr) {
    // Open the sockets if the node has not done so, as when the server has no TCP port.
    if (auto s = membership.port().Listen().status(); !s.ok()) return s;
    sockets = membership.port().TakeRedisSockets();
  }

  std::optional<dashboard::HttpServer> http;
  if (const auto port = static_cast<int>(host.config.Number("metrics-port"))) {
    const Addresses addresses(host.config);
    auto listening = dashboard::HttpServer::Listen(addresses.ListenHost(addresses.OwnHost()), port);
    if (!listening.ok()) return listening.status();
    http.emplace(*std::move(listening));
  }

  host.run_id = NewRunId();
  Demotion demotion;
  auto owned = std::make_unique<Service>(&node, PortOptionsOf(host.config, process));
  Service& service = *owned;
  service.follower = follower.get();
  host.replicaof = [&](const std::optional<Endpoint>& master) {
    const absl::Status done = membership.ReplicaOf(master);
    if (done.ok()) demotion.OnReplicaOf();
    // Start draining before the reply is sent, so that all later commands go to the next node.
    if (membership.wants_reopen()) service.Drain(Service::Connections::kHandOff);
    return done;
  };
  host.set_access =
      std::bind_front(Reconfigure, std::ref(service), std::ref(membership), std::cref(process));
  host.offer_password = std::bind_front(&NodeAccess::Offer, &membership.access());
  host.offer_to = std::bind_front(&NodeAccess::OfferTo, &membership.access());
  host.witness_secret = [&] { return membership.access().witness_secret(); };
  host.replace_dump = [config = host.config](const std::string& path) {
    return SeenFiles(config).ReplaceDump(path);
  };
  host.write_rdb = [&](const std::string& path, auto on_taken) {
    return WriteSnapshot(node, path, on_taken, [&] { return service.draining(); });
  };
  AddAllCommands(service.commands());
  const SaveSchedule saves = AddServerCommands(service.commands(), host);
  AddProveCommand(service.commands(), [&] { return membership.access().config(); });
  if (absl::Status s = Restrict(service, host.config); !s.ok()) return s;
  membership.Attach(service);
  const auto port = Serve(std::move(owned), sockets, &clients, LoginLimit::kMaxClients);
  if (!port.ok()) return port.status();
  std::optional<MetricsPort> metrics;
  if (http) {
    metrics.emplace(*std::move(http), node, service,
                    [&] { return membership.access().ClientCredentials(); });
    if (absl::Status s = metrics->Start(); !s.ok()) return s;
  }
  const Subscription demotions = DisconnectClientsOnDemotion(node, service);
  process.Ready();

  uint64_t ticks = 0;
  bool aof_is_settled = false;
  do {
    if (++ticks % kTicksPerTrim == 0) ReturnFreeMemory();
    // Exit if the node has run out of memory or its disk has failed, because only a restart helps.
    if (absl::Status s = Hooks(node).ReasonToRestart(); !s.ok()) return s;
    demotion.Watch(service, membership);
    membership.Tick();
    saves.tick(service);
    if (!aof_is_settled) aof_is_settled = RenameOutdatedAof(node, host.config, process);
  } while (!membership.wants_reopen() && membership.Sleep(kTickPeriod));
  service.Drain(process.stopping().stop_requested() ? Service::Connections::kClose
                                                    : Service::Connections::kHandOff);
  process.Sleep(kReplyTime);
  host.config = membership.access().config();
  host.config.Adopt(node.admin().GetOptions(), *service.options());
  return Served{saves, service.ShownStatus().role, !demotion.is_unannounced()};
}

// Closes the node, and saves the RDB file if one is due. The node hands over while the file is
// being written, so that the save does not delay the group.
absl::Status CloseAndSave(std::unique_ptr<Node> node, const Served& served, Membership& membership,
                          const Config& config, const Process& process) {
  const auto close = [&] {
    node.reset();
    membership.BeforeExit();
  };
  NodeStatus status = node->status();
  status.role = served.role;
  const std::string& on_signal =
      config.Text(process.got_sigint() ? "shutdown-on-sigint" : "shutdown-on-sigterm");
  const ExitSave due =
      IsDirWritable() ? served.saves.at_exit(status, on_signal) : ExitSave::kUnwanted;
  absl::Status saved;
  if (due == ExitSave::kDue) {
    const std::string path = TemporaryDumpName();
    saved = WriteSnapshot(*node, path, close, [] { return false; });
    if (saved.ok()) saved = SeenFiles(config).ReplaceDump(path);
    if (saved.ok()) process.Notice("DB saved on disk");
    if (saved.ok() && !status.queues.empty()) process.Warn(WarningOfUnsavedJobs(status));
    std::remove(path.c_str());
  }
  close();
  WarnOfOutdatedFiles(config, due != ExitSave::kUnwanted && saved.ok(), process);
  // A save that was refused because a full sync has just begun is not an error.
  if (ReasonOf(saved) == Reason::kLoading) return absl::OkStatus();
  return saved;
}

}  // namespace

absl::Status RunServer(ServerHost host, const SentinelConfig& beside, const Process& process,
                       const OpenNode& open) {
  if (absl::Status s = RestoreAofGuard(host.config); !s.ok()) return s;
  KeepExistingDumpFresh(host.config);
  const Config as_read = host.config;
  if (auto s = as_read.PortOptions().Validate(); !s.ok()) return s;
  const std::optional<TlsOptions> tls = Addresses(as_read).tls();
  if (tls && tls->ca_file.empty()) {
    return absl::InvalidArgumentError(
        "tls-ca-cert-file is missing: servers take from each other only certificates of that "
        "authority. Give the issuer of tls-cert-file, or that file itself if it is self-signed");
  }
  // Serializes rewrites of the config file by CONFIG REWRITE and by changes of master.
  Mutex file_mutex;
  host.rewrite = [&file_mutex, unguarded = host.rewrite](const Rewriter& rewriter) {
    const MutexLock lock(file_mutex);
    return unguarded(rewriter);
  };
  const ServerHost at_start = host;
  Membership membership(at_start, beside, process, open);
  std::shared_ptr<const PortSockets> sockets;
  std::vector<MovedClient> clients;
  while (!process.stopping().stop_requested()) {
    auto node = membership.Open(host.config);
    if (!node.ok()) return node.status();
    const auto served = ServeNode(**node, host, membership, sockets, clients, process);
    if (!served.ok()) return served.status();
    // At shutdown, close the port to Redis clients first. Only then does the node hand over its
    // role as master.
    const bool stops = process.stopping().stop_requested();
    if (stops || !served->keeps_clients) clients.clear();
    if (stops) {
      membership.port().RefuseClients(true);
      sockets.reset();
    }
    membership.BeforeClose(**node);
    if (stops) return CloseAndSave(*std::move(node), *served, membership, host.config, process);
    membership.Retire(*std::move(node));
  }
  return absl::OkStatus();
}

}  // namespace vigil::redis
