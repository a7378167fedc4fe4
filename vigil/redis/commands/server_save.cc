// The commands that make an RDB file: SAVE, BGSAVE, SHUTDOWN, and the SYNC of redis-cli --rdb.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <optional>
#include <span>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "engine/base/escaping.h"
#include "engine/base/input_file.h"
#include "vigil/redis/commands/server_state.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

std::string TemporaryDumpName() { return absl::StrCat("temp-", getpid(), ".rdb"); }

std::string WarningOfUnsavedJobs(const NodeStatus& status) {
  if (status.queues.empty()) return "";
  return absl::StrCat(
      "The RDB file has the keys, but not the jobs of queues such as '",
      Printable(status.queues.front().name), "'. ",
      status.persistent ? "The server's own directory has them. To copy them, run vigil-cli backup"
                        : "They are only in memory. To store them, start with appendonly yes");
}

bool IsDirWritable() { return access(".", W_OK) == 0; }

namespace server {
namespace {

// Writes a temporary RDB file, and calls `use` with the file's name or with the write error.
// Returns kAlreadyExists if another save is in progress.
absl::Status WithSnapshot(State& state, Service& service, absl::FunctionRef<void()> on_taken,
                          absl::FunctionRef<absl::Status(const absl::StatusOr<std::string>&)> use) {
  if (!state.host.write_rdb)
    return absl::UnimplementedError(
        "this port belongs to an application, and writes no RDB file. Use vigil-cli export");
  if (state.saves.running.exchange(true))
    return absl::AlreadyExistsError("Background save already in progress");
  const std::string path = TemporaryDumpName();
  const absl::Cleanup end = [&] {
    std::remove(path.c_str());
    state.saves.running = false;
  };
  const std::string warning = WarningOfUnsavedJobs(service.node()->status());
  const absl::Status written = state.host.write_rdb(path, on_taken);
  const absl::Status used = use(written.ok() ? absl::StatusOr<std::string>(path) : written);
  if (used.ok() && !warning.empty()) service.Log(LogSeverity::kWarning, warning);
  return used;
}

absl::Status SaveDump(State& state, Service& service, absl::FunctionRef<void()> on_taken) {
  Node& node = *service.node();
  const NodeStatus status = node.status();
  return WithSnapshot(state, service, on_taken, [&](const absl::StatusOr<std::string>& file) {
    absl::Status saved = file.status();
    // Sync the node's log before installing the RDB file. A restart loads the log in preference to
    // the file, so the log must contain every write that the file contains.
    if (saved.ok() && service.limits().has_disk)
      saved = node.admin().SyncLog({.cancel = state.host.stopping});
    if (saved.ok()) saved = state.host.replace_dump(*file);
    state.saves.failed = !saved.ok();
    if (saved.ok()) {
      state.saves.index = status.last_index;
      state.saves.unix_time = absl::ToUnixSeconds(absl::Now());
      state.saves.uptime_ms = absl::ToInt64Milliseconds(SteadyNow() - state.started);
      ++state.saves.count;
      service.Log(LogSeverity::kNotice, "DB saved on disk");
    } else {
      service.Log(LogSeverity::kWarning,
                  absl::StrCat("The RDB file was not saved: ", saved.message()));
    }
    // Without a directory, the file is all that a restart finds. The keys are saved all the same.
    if (saved.ok() && !status.persistent && !status.queues.empty()) {
      state.saves.failed = true;
      return absl::FailedPreconditionError(WarningOfUnsavedJobs(status));
    }
    return saved;
  });
}

// Returns the smallest number of changes for which the directive `save` requires a save at `now`.
// Returns nullopt if no save point's interval has elapsed yet.
std::optional<uint64_t> ChangesForSave(State& state, absl::Time now) {
  const absl::Duration age = now - state.started - absl::Milliseconds(state.saves.uptime_ms.load());
  const MutexLock lock(state.mutex);
  const auto words = SplitAtSpaces(state.save_points);  // Pairs of <seconds> <changes>.
  std::optional<uint64_t> fewest;
  for (size_t i = 1; i < words.size(); i += 2) {
    if (age >= absl::Seconds(*ParseInteger(words[i - 1])))
      fewest = std::min<uint64_t>(fewest.value_or(UINT64_MAX), *ParseInteger(words[i]));
  }
  return fewest;
}

// Returns true if the server has not received its data yet. Such a server must not overwrite an RDB
// file that a previous Redis has left.
bool AwaitsData(const NodeStatus& status) {
  return status.loading || (status.keys == 0 && status.role.master.empty());
}

bool HasSavePoints(State& state) {
  const MutexLock lock(state.mutex);
  return !state.save_points.empty();
}

// The arguments of SHUTDOWN, or the words of shutdown-on-sigterm.
struct ShutdownFlags {
  explicit ShutdownFlags(std::span<const std::string_view> words) {
    for (const std::string_view word : words) {
      (Is(word, "save")     ? save
       : Is(word, "nosave") ? no_save
       : Is(word, "force")  ? force
       : Is(word, "now")    ? now
                            : unknown) = true;
    }
  }

  bool save = false, no_save = false, force = false, now = false, unknown = false;
};

// Saves the RDB file with writes paused, so that the file is complete when the connection that sent
// SHUTDOWN closes.
absl::Status SaveBeforeShutdown(State& state, Service& service) {
  if (AwaitsData(service.ShownStatus()))
    return absl::UnavailableError("this server has no data yet");
  Clients& clients = service.clients();
  const absl::Time now = SteadyNow();
  const absl::Time end = absl::FromUnixSeconds(absl::ToUnixSeconds(now)) + absl::Hours(24);
  if (clients.PausedUntil(/*writes=*/true) <= now) clients.Pause(now, end, /*all=*/false);
  absl::Status saved;
  // Save, retrying for as long as another save is in progress.
  while (absl::IsAlreadyExists(saved = SaveDump(state, service, [] {})))
    absl::SleepFor(absl::Milliseconds(10));
  // After a failure, lift the pause that this function began, but not an operator's CLIENT PAUSE.
  if (!saved.ok() && clients.PausedUntil(/*writes=*/true) == end) clients.Unpause();
  return saved;
}

// Sends `file` at the pace at which the client reads, and then closes the connection.
void SendFile(Session& session, std::shared_ptr<std::FILE> file) {
  session.CheckWhileDeferred([&session, file, resume = session.Defer()] {
    constexpr size_t kPartBytes = 256 << 10;
    if (session.output().size() >= kPartBytes) return session.now() + absl::Milliseconds(10);
    std::string part(kPartBytes, '\0');
    part.resize(std::fread(part.data(), 1, part.size(), file.get()));
    session.output().tail().append(part);
    if (part.empty()) resume([&session](Reply&) { session.client().CloseAfterReply(); });
    return session.now();
  });
}

}  // namespace

void Save(State& state, Call& call) {
  call.session().Offload(call.reply, [&state, &service = call.service()] {
    return std::bind_front(ReplyWith, SaveDump(state, service, [] {}));
  });
}

// BGSAVE replies only once the snapshot is taken, so the client's next write is not in the file.
void BackgroundSave(State& state, Call& call) {
  if (call.size() > 2 || (call.size() == 2 && !Is(call[1], "schedule")))
    return call.reply.Error(kSyntaxError);
  // Only the first call of `answer` produces a reply.
  std::function<void(WriteReply)> answer = [](const WriteReply&) {};
  if (call.session().may_wait()) {
    answer = call.session().Defer();
  } else if (state.host.write_rdb && !state.saves.running) {
    call.reply.Status("Background saving scheduled");
  } else {
    return call.reply.Error("ERR a background save cannot be scheduled now");
  }
  const absl::Status started =
      call.service().workers().TryPost([&state, &service = call.service(), answer] {
        const absl::Status saved = SaveDump(state, service, [&] {
          answer([](Reply& reply) { reply.Status("Background saving started"); });
        });
        answer(std::bind_front(ReplyWith, saved));
      });
  if (!started.ok()) answer(std::bind_front(ReplyWith, started));
}

void SaveIfDue(State& state, Service& service) {
  auto& saves = state.saves;
  const absl::Time now = SteadyNow();
  if (saves.running || now < saves.next_attempt) return;
  saves.next_attempt = now + absl::Seconds(saves.failed ? 5 : 1);
  const std::optional<uint64_t> changes = ChangesForSave(state, now);
  if (!changes || !IsDirWritable()) return;
  const NodeStatus status = service.ShownStatus();
  // Save only if enough log entries were added since the last save. If the log was rewound, the
  // subtraction wraps around and triggers a save. That is correct, because the file is then
  // outdated.
  if (AwaitsData(status) || status.last_index - saves.index < *changes) return;
  const auto save = [&state, &service] {
    SaveDump(state, service, [] {}).IgnoreError();  // SaveDump logs a failed save.
  };
  if (!service.workers().TryPost(save).ok()) saves.failed = true;
}

void Shutdown(State& state, Call& call) {
  if (call.size() == 2 && Is(call[1], "abort"))
    return call.reply.Error("ERR No shutdown in progress.");
  const ShutdownFlags flags(call.arguments.subspan(1));
  if (flags.unknown || (flags.save && flags.no_save)) return call.reply.Error(kSyntaxError);
  if (!state.host.shutdown) {
    return call.reply.Error("ERR this port belongs to an application, which SHUTDOWN cannot stop");
  }
  Service& service = call.service();
  const bool saves = state.host.write_rdb && !flags.no_save &&
                     (flags.save || (HasSavePoints(state) && IsDirWritable() &&
                                     !AwaitsData(service.ShownStatus())));
  // As in Redis, a successful SHUTDOWN sends no reply. The connection just closes.
  const auto end = [&state, flags, saves,
                    answer = call.session().Defer()](const absl::Status& saved) {
    if (!saved.ok() && !flags.force)
      return answer([saved](Reply& reply) {
        reply.Error(absl::StrCat("ERR Errors trying to SHUTDOWN: ", saved.message()));
      });
    {
      const MutexLock lock(state.mutex);
      state.shutdown_has_saved = saves && saved.ok();
    }
    state.host.shutdown();
  };
  if (!saves) return end(absl::OkStatus());
  const absl::Status started = service.workers().TryPost(
      [&state, &service, end] { end(SaveBeforeShutdown(state, service)); });
  if (!started.ok()) end(started);
}

ExitSave DecideExitSave(State& state, const NodeStatus& status, const std::string& on_signal) {
  const ShutdownFlags flags(SplitAtSpaces(on_signal));
  const bool signal_saves = !flags.no_save && (flags.save || HasSavePoints(state));
  const MutexLock lock(state.mutex);
  if (AwaitsData(status) || !state.shutdown_has_saved.value_or(signal_saves))
    return ExitSave::kUnwanted;
  // Skip the final save only if SHUTDOWN has saved and the log has not advanced since. SHUTDOWN
  // pauses client writes, but stops neither replication nor writes that were already in flight.
  return state.shutdown_has_saved && status.last_index == state.saves.index ? ExitSave::kDone
                                                                            : ExitSave::kDue;
}

int64_t DumpWrittenAt(const ServerHost& host) {
  struct stat file {};
  return host.replace_dump && stat(host.config.Text("dbfilename").c_str(), &file) == 0 &&
                 S_ISREG(file.st_mode)
             ? file.st_mtime
             : 0;
}

void LastSave(State& state, Call& call) { call.reply.Integer(state.saves.unix_time); }

void Sync(State& state, Call& call) {
  Session& session = call.session();
  // Serve only redis-cli --rdb. A Redis replica would load the file and wrongly expect the later
  // writes to follow.
  if (!session.state().rdb_only)
    return call.reply.Error("ERR Redis' own replication is not supported");
  session.Offload(call.reply, [&state, &session, &service = call.service()]() -> WriteReply {
    std::shared_ptr<std::FILE> file;
    struct stat facts {};
    const absl::Status made = WithSnapshot(
        state, service, [] {},
        [&](const absl::StatusOr<std::string>& path) {
          if (!path.ok()) return path.status();
          file = OpenInputFile(*path);
          return file && stat(path->c_str(), &facts) == 0
                     ? absl::OkStatus()
                     : absl::InternalError(*path + " cannot be read");
        });
    if (!made.ok()) return std::bind_front(ReplyWith, made);
    return [&session, file, size = facts.st_size](Reply& reply) {
      reply.Raw(absl::StrCat("$", size, "\r\n"));
      SendFile(session, file);
    };
  });
}

}  // namespace server
}  // namespace vigil::redis
