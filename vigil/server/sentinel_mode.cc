// Sentinel mode: the monitors of the masters, the SENTINEL commands, events and scripts. A sentinel
// stores no data.
#include <unistd.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/scheduler.h"
#include "engine/record/glob.h"
#include "vigil/internal/hooks.h"
#include "vigil/metrics.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/commands/server_state.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/net/server.h"
#include "vigil/redis/session/session.h"
#include "vigil/server/modes.h"
#include "vigil/server/peers/group_access.h"
#include "vigil/server/sentinel_port/master_monitor.h"
#include "vigil/server/sentinel_port/scripts.h"
#include "vigil/server/sentinel_port/sentinel_file.h"

namespace vigil::redis {
namespace {

// Returns true for the events that Redis logs below the level "warning", and for which it runs no
// script.
bool IsRoutine(const std::string& event) {
  return event == "+slave" || event == "+sentinel" || event == "+reboot" ||
         event == "+slave-reconf-done" || event == "+failover-state-wait-promotion";
}

absl::Status CheckScripts(const MonitorConfig& config) {
  for (const std::string& path : {config.notification_script, config.client_reconfig_script}) {
    if (!path.empty() && access(path.c_str(), X_OK) != 0) return SystemError("the script " + path);
  }
  return absl::OkStatus();
}

WriteReply ReplyToChange(const absl::Status& saved) {
  return [saved](Reply& reply) {
    if (saved.ok()) return reply.Ok();
    reply.Error(
        absl::StrCat("ERR Failed to save config file. The change is in force, "
                     "but not saved: ",
                     saved.message()));
  };
}

class Sentinel {
 public:
  Sentinel(const ServerHost& host, const SentinelConfig& config, const Process& process,
           std::shared_ptr<ClientRuntime> runtime)
      : host_(host),
        deny_scripts_(config.deny_scripts_reconfig),
        addresses_(host.config),
        globals_(config),
        owner_{.config = host.config,
               .addresses = addresses_,
               .process = process,
               .id = host.run_id,
               .globals = globals_,
               .tls = addresses_.tls() ? addresses_.tls() : OptionalTlsOf(host.config, process),
               .on_event = std::bind_front(&Sentinel::OnEvent, this),
               .runtime = std::move(runtime),
               .rounds = rounds_} {}

  void AddCommands(CommandTable& table);
  // Sets where events are published. Pass null before the port closes.
  void PublishTo(Channels* channels) {
    const MutexLock lock(events_mutex_);
    channels_ = channels;
  }
  // Starts monitoring a master. Returns kAlreadyExists if the name is taken. An error changes
  // nothing.
  absl::Status Watch(const MonitorConfig& config);
  void PollScripts() {
    const MutexLock lock(events_mutex_);
    for (const PublishedEvent& each : scripts_.Poll(SteadyNow())) Publish(each);
  }
  std::vector<InfoField> Info();
  void SaveIfDue() {
    const std::vector<MonitorConfig> present = Present().monitors;
    if (std::exchange(last_seen_, present) != present) save_due_ = true;
    if (save_due_.exchange(false)) Save().IgnoreError();  // Save() logs its errors.
  }

 private:
  using Monitors = std::map<std::string, std::shared_ptr<MasterMonitor>>;

  Monitors monitors() {
    const MutexLock lock(monitors_mutex_);
    return monitors_;
  }
  // Removes and returns a monitor. The caller must destroy it with no lock held, because its
  // destructor blocks.
  std::shared_ptr<MasterMonitor> Unwatch(const std::string& name);
  // Returns the monitor named by call[2]. If there is none, replies with an error and returns null.
  std::shared_ptr<MasterMonitor> Named(Call& call);
  void OnEvent(MasterView& view, const PublishedEvent& event);
  void Publish(const PublishedEvent& event) ABSL_EXCLUSIVE_LOCKS_REQUIRED(events_mutex_);
  SentinelConfig Present();
  // Calls SentinelFile::SaveMonitors(), and schedules a retry after a disk error.
  absl::Status Save(const std::string& changed = "", bool is_new = false);
  absl::Status SaveGlobals() {
    return file_.Rewrite(std::bind_front(&GlobalOptions::Rewrite, &globals_));
  }
  // Saves the file after a command has changed the monitor `name`, and returns the command's reply.
  WriteReply SaveChange(const std::string& name, bool is_new = false);

  void Configure(Call& call);
  void FlushConfig(Call& call);
  void Masters(Call& call);
  void MasterAddress(Call& call);
  void Failover(Call& call);
  void Add(Call& call);
  void Remove(Call& call);
  void Set(Call& call);
  void Reset(Call& call);
  void Role(Call& call);

  const ServerHost& host_;
  const bool deny_scripts_;
  const Addresses addresses_;
  GlobalOptions globals_;
  // Runs the monitors' polling rounds. A round takes about a millisecond for each nearby server,
  // and a second for each dead server.
  Scheduler rounds_{"vigil-monitor", /*threads_max=*/8};
  const MasterMonitor::Owner owner_;
  // Lock order: the lock of file_ is taken before all other locks.
  SentinelFile file_{
      {host_.rewrite, [this] { return Present(); },
       std::bind_front(&Process::WarnOnce, &owner_.process, "Changes will not survive a restart")}};
  std::vector<MonitorConfig> last_seen_;  // The monitors as of the last SaveIfDue().
  std::atomic<bool> save_due_ = true;     // Initially true, to save the sentinel's ID.
  Mutex events_mutex_;                    // May be taken while a monitor's lock is held.
  Channels* channels_ ABSL_GUARDED_BY(events_mutex_) = nullptr;
  Scripts scripts_ ABSL_GUARDED_BY(events_mutex_);
  Mutex monitors_mutex_;
  // Declared last, because the monitors use all the members above.
  Monitors monitors_ ABSL_GUARDED_BY(monitors_mutex_);
};

absl::Status Sentinel::Watch(const MonitorConfig& config) {
  const MutexLock lock(monitors_mutex_);
  if (monitors_.contains(config.name)) return absl::AlreadyExistsError("Duplicate master name.");
  auto monitor = std::make_shared<MasterMonitor>(config, owner_);
  if (absl::Status s = monitor->Start(); !s.ok()) return s;
  monitors_.emplace(config.name, std::move(monitor));
  return absl::OkStatus();
}

std::shared_ptr<MasterMonitor> Sentinel::Unwatch(const std::string& name) {
  const MutexLock lock(monitors_mutex_);
  const auto removed = monitors_.extract(name);
  return removed ? removed.mapped() : nullptr;
}

void Sentinel::Publish(const PublishedEvent& event) {
  owner_.process.Log(IsRoutine(event.name) ? LogSeverity::kNotice : LogSeverity::kWarning,
                     event.name + " " + event.text);
  if (channels_ != nullptr) channels_->PublishLocally(event.name, event.text);
}

void Sentinel::OnEvent(MasterView& view, const PublishedEvent& event) {
  const MonitorConfig& config = view.config();
  const MutexLock lock(events_mutex_);
  Publish(event);

  if (!config.notification_script.empty() && !IsRoutine(event.name))
    scripts_.Add({config.notification_script, event.name, event.text});
  if (config.client_reconfig_script.empty() || event.name != "+switch-master") return;
  // The script's arguments are the master's name, this sentinel's role, "start", and the old and
  // new addresses. Many scripts act only in the role "leader". Every sentinel takes that role,
  // because the servers lead the failover, and any chosen sentinel may have died with the master.
  std::vector<std::string> words = absl::StrSplit(event.text, ' ');
  words.insert(words.begin() + 1, {"leader", "start"});
  words.insert(words.begin(), config.client_reconfig_script);
  scripts_.Add(std::move(words));
}

std::vector<InfoField> Sentinel::Info() {
  std::vector<InfoField> masters;
  for (const auto& [name, monitor] : monitors()) {
    monitor->WithView([&](MasterView& view) {
      masters.push_back({absl::StrCat("master", masters.size()), view.Summary()});
    });
  }
  const MutexLock lock(events_mutex_);
  std::vector<InfoField> fields = {
      {"sentinel_masters", absl::StrCat(masters.size())},
      {"sentinel_tilt", "0"},
      {"sentinel_tilt_since_seconds", "-1"},
      {"sentinel_running_scripts", absl::StrCat(scripts_.running())},
      {"sentinel_scripts_queue_length", absl::StrCat(scripts_.queued())},
      {"sentinel_simulate_failure_flags", "0"}};
  fields.insert(fields.end(), masters.begin(), masters.end());
  return fields;
}

std::shared_ptr<MasterMonitor> Sentinel::Named(Call& call) {
  std::shared_ptr<MasterMonitor> monitor = monitors()[std::string(call[2])];
  if (monitor == nullptr) call.reply.Error("ERR No such master with that name");
  return monitor;
}

SentinelConfig Sentinel::Present() {
  SentinelConfig present;
  present.id = owner_.id;
  for (const auto& [name, monitor] : monitors()) {
    monitor->WithView([&](MasterView& view) { present.monitors.push_back(view.config()); });
  }
  return present;
}

absl::Status Sentinel::Save(const std::string& changed, bool is_new) {
  const absl::Status saved = file_.SaveMonitors(changed, is_new);
  if (absl::IsUnavailable(saved)) save_due_ = true;
  return saved;
}

WriteReply Sentinel::SaveChange(const std::string& name, bool is_new) {
  return ReplyToChange(Save(name, is_new));
}

void Sentinel::Configure(Call& call) {
  const std::vector<std::string> words(call.arguments.begin() + 3, call.arguments.end());
  if (Is(call[2], "get")) {
    const auto found = globals_.Get(words);
    call.reply.Map(found.size());
    for (const auto& [name, value] : found) call.reply.Field(name, value);
    return;
  }
  if (!Is(call[2], "set")) {
    return call.reply.Error(
        "ERR Only SENTINEL CONFIG GET <option> / SET <option> <value> are "
        "supported.");
  }
  if (const absl::Status set = globals_.Set(words); !set.ok())
    return call.reply.Error(absl::StrCat("ERR ", set.message()));
  call.session().Offload(call.reply, [this] { return ReplyToChange(SaveGlobals()); });
}

void Sentinel::FlushConfig(Call& call) {
  call.session().Offload(call.reply, [this, &service = call.service()] {
    absl::Status saved = Save();
    saved.Update(SaveGlobals());
    saved.Update(file_.Rewrite([&](const ConfigSource& source) {
      Config config = host_.config;
      config.users = service.users().all();
      return RewriteConfig(config, source);
    }));
    return std::bind_front(server::ReplyWith, saved);
  });
}

void Sentinel::Masters(Call& call) {
  const Monitors all = monitors();
  call.reply.Array(all.size());
  for (const auto& [name, monitor] : all) {
    monitor->WithView([&](MasterView& view) { view.WriteMaster(call.reply, SteadyNow()); });
  }
}

void Sentinel::MasterAddress(Call& call) {
  const std::shared_ptr<MasterMonitor> monitor = monitors()[std::string(call[2])];
  if (monitor == nullptr) return call.reply.NullArray();
  monitor->WithView([&](MasterView& view) { view.WriteMasterAddress(call.reply); });
}

void Sentinel::Failover(Call& call) {
  const std::shared_ptr<MasterMonitor> monitor = Named(call);
  if (monitor == nullptr) return;
  call.session().Offload(call.reply, [monitor]() -> WriteReply {
    return [done = monitor->Failover()](Reply& reply) {
      if (done.ok()) return reply.Ok();
      reply.Error(absl::StrCat(absl::IsFailedPrecondition(done) || absl::IsUnavailable(done)
                                   ? "NOGOODSLAVE No suitable replica to promote: "
                                   : "ERR ",
                               done.message()));
    };
  });
}

void Sentinel::Add(Call& call) {
  const std::vector<std::string> words(call.arguments.begin(), call.arguments.end());
  const auto config = MonitorConfig::Of(words[2], words[3], words[4], words[5]);
  const absl::Status added = config.ok() ? Watch(*config) : config.status();
  if (added.ok())
    return call.session().Offload(
        call.reply, [this, name = words[2]] { return SaveChange(name, /*is_new=*/true); });
  call.reply.Error(absl::StrCat("ERR ", added.message()));
}

void Sentinel::Remove(Call& call) {
  const std::shared_ptr<MasterMonitor> monitor = Named(call);
  if (monitor == nullptr) return;
  monitor->WithView([](MasterView& view) { view.Announce("-monitor"); });
  call.session().Offload(call.reply, [this, name = std::string(call[2])] {
    Unwatch(name);
    return SaveChange(name);
  });
}

void Sentinel::Set(Call& call) {
  const std::shared_ptr<MasterMonitor> monitor = Named(call);
  if (monitor == nullptr) return;
  const auto set = [&](MasterView& view, size_t i) -> std::string {
    const std::string option = absl::AsciiStrToLower(std::string(call[i]));
    const std::string value(i + 1 < call.size() ? call[i + 1] : "");
    MonitorConfig changed = view.config();
    const absl::Status status = changed.Set(option, value);
    if (i + 1 == call.size() || absl::IsNotFound(status))
      return "Unknown option or number of arguments for SENTINEL SET '" + option + "'";
    if (option.ends_with("-script") && deny_scripts_) {
      return "Reconfiguration of scripts path is denied for security reasons. "
             "Check the deny-scripts-reconfig configuration directive in your "
             "Sentinel configuration";
    }
    if (!status.ok() || (option.ends_with("-script") && !CheckScripts(changed).ok()))
      return "Invalid argument '" + value + "' for SENTINEL SET '" + option + "'";
    view.config() = changed;
    view.Announce("+set", option + " " + (option == "auth-pass" ? "******" : value));
    return "";
  };
  std::string error;
  monitor->WithView([&](MasterView& view) {
    for (size_t i = 3; i < call.size() && error.empty(); i += 2) error = set(view, i);
  });
  if (error.empty())
    return call.session().Offload(call.reply,
                                  [this, name = std::string(call[2])] { return SaveChange(name); });
  save_due_ = true;  // The options before the invalid one were applied, and must be saved.
  call.reply.Error("ERR " + error);
}

void Sentinel::Reset(Call& call) {
  int count = 0;
  for (const auto& [name, monitor] : monitors()) {
    if (!engine::Glob(call[2], name.size()).Matches(name)) continue;
    monitor->Reset();
    ++count;
  }
  call.reply.Integer(count);
}

void Sentinel::Role(Call& call) {
  const Monitors all = monitors();
  call.reply.Array(2);
  call.reply.Bulk("sentinel");
  call.reply.Array(all.size());
  for (const auto& [name, monitor] : all) call.reply.Bulk(name);
}

void Sentinel::AddCommands(CommandTable& table) {
  const auto by = [this](void (Sentinel::*run)(Call&)) { return std::bind_front(run, this); };
  const auto show = [this](void (MasterView::*write)(Reply&, absl::Time) const) {
    return [this, write](Call& call) {
      if (const auto monitor = Named(call)) {
        monitor->WithView([&](MasterView& view) { (view.*write)(call.reply, SteadyNow()); });
      }
    };
  };
  const auto check_quorum = [this](Call& call) {
    if (const auto monitor = Named(call))
      monitor->WithView([&](MasterView& view) { view.WriteQuorumCheck(call.reply); });
  };
  const auto my_id = [this](Call& call) { call.reply.Bulk(owner_.id); };
  // clang-format off
  table.Add("", {
      {"sentinel|masters", 2, kAdmin, by(&Sentinel::Masters)},
      {"sentinel|master", 3, kAdmin, show(&MasterView::WriteMaster)},
      {"sentinel|replicas", 3, kAdmin, show(&MasterView::WriteReplicas)},
      {"sentinel|slaves", 3, kAdmin, show(&MasterView::WriteReplicas)},
      {"sentinel|sentinels", 3, kAdmin, show(&MasterView::WriteSentinels)},
      {"sentinel|get-master-addr-by-name", 3, kAdmin, by(&Sentinel::MasterAddress)},
      {"sentinel|primaries", 2, kAdmin, by(&Sentinel::Masters)},
      {"sentinel|primary", 3, kAdmin, show(&MasterView::WriteMaster)},
      {"sentinel|get-primary-addr-by-name", 3, kAdmin, by(&Sentinel::MasterAddress)},
      {"sentinel|config", -4, kAdmin | kSensitive, by(&Sentinel::Configure)},
      {"sentinel|ckquorum", 3, kAdmin, check_quorum},
      {"sentinel|failover", 3, kAdmin, by(&Sentinel::Failover)},
      {"sentinel|monitor", 6, kAdmin, by(&Sentinel::Add)},
      {"sentinel|remove", 3, kAdmin, by(&Sentinel::Remove)},
      {"sentinel|set", -5, kAdmin | kSensitive, by(&Sentinel::Set)},
      {"sentinel|reset", 3, kAdmin, by(&Sentinel::Reset)},
      {"sentinel|flushconfig", 2, kAdmin, by(&Sentinel::FlushConfig)},
      {"sentinel|myid", 2, kAdmin, my_id}});
  table.Add("admin", {{"role", 1, kFast | kDangerous, by(&Sentinel::Role)}});
  // clang-format on
}

}  // namespace

absl::Status RunSentinel(ServerHost host, const SentinelConfig& config, const Process& process) {
  RedisServerOptions options = PortOptionsOf(host.config, process);
  if (options.threads == 0) options.threads = 1;
  if (absl::Status s = options.Validate(); !s.ok()) return s;
  for (const MonitorConfig& monitor : config.monitors) {
    if (absl::Status s = CheckScripts(monitor); !s.ok()) return s;
  }
  host.run_id = config.id.empty() ? NewRunId() : config.id;
  process.Notice("Sentinel ID is " + host.run_id);
  const auto runtime = StartClientRuntime();
  if (!runtime.ok()) return runtime.status();
  Sentinel sentinel(host, config, process, *runtime);
  host.sentinel_info = [&] { return sentinel.Info(); };
  for (const MonitorConfig& monitor : config.monitors) {
    if (absl::Status s = sentinel.Watch(monitor); !s.ok()) return s;
  }

  sentinel.SaveIfDue();

  auto service = std::make_unique<Service>(nullptr, options);
  CommandTable& table = service->commands();
  Channels& channels = service->channels();
  AddConnectionCommands(table);
  AddIntrospectionCommands(table);
  AddSubscribeCommands(table);
  AddServerCommands(table, host);
  sentinel.AddCommands(table);
  if (absl::Status s = Restrict(*service, host.config); !s.ok()) return s;
  const auto port =
      Serve(std::move(service), /*sockets=*/nullptr, /*moved=*/nullptr, LoginLimit::kMaxClients);
  if (!port.ok()) return port.status();
  sentinel.PublishTo(&channels);
  process.Ready();
  while (process.Sleep(absl::Milliseconds(100))) {
    sentinel.SaveIfDue();
    sentinel.PollScripts();
  }
  sentinel.SaveIfDue();
  sentinel.PublishTo(nullptr);
  return absl::OkStatus();
}

}  // namespace vigil::redis
