#include "vigil/server/redis_files.h"

#include <sys/stat.h>

#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/durable_file.h"
#include "engine/base/input_file.h"
#include "engine/concurrency/clock.h"
#include "vigil/backup.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/server_node.h"
#include "vigil/node.h"
#include "vigil/redis/aof.h"
#include "vigil/redis/rdb.h"
#include "vigil/redis/rdb/loader.h"
#include "vigil/redis/rdb/reader.h"
#include "vigil/server/node_folder.h"
#include "vigil/server/outdated_aof.h"
#include "vigil/server/process/system.h"
#include "vigil/server/seen_files.h"

namespace vigil::redis {
namespace {

namespace fs = std::filesystem;

std::vector<std::string> FindRedisFiles(const Config& config) {
  const std::string& aof = config.Text("appendfilename");
  std::vector<std::string> found;
  std::error_code none;
  for (const std::string& name : {config.Text("dbfilename"), aof}) {
    if (fs::exists(name, none) && !IsAofGuard(name)) found.push_back(name);
  }
  for (const auto& each : fs::directory_iterator(config.Text("appenddirname"), none)) {
    if (each.path().filename().string().starts_with(aof + ".")) found.push_back(each.path());
  }
  return found;
}

// Returns the file to load, in Redis' order of precedence, or an empty string. Unlike Redis, falls
// back to the RDB file if appendonly is set but there is no append-only file.
std::string ChooseRedisFile(const Config& config) {
  std::error_code none;
  const std::string& aof = config.Text("appendfilename");
  for (const std::string& file : {config.Text("appenddirname") + "/" + aof + ".manifest", aof}) {
    if (config.Flag("appendonly") && fs::exists(file, none) && !IsAofGuard(file)) return file;
  }
  return fs::exists(config.Text("dbfilename"), none) ? config.Text("dbfilename") : "";
}

// Returns true if the RDB file has a key or an unsupported entry, reading no further than the
// first. The file's existence is not enough, because Redis also saves an empty data set.
bool MayHaveKeys(const std::string& file) {
  struct StopAtKey : rdb::Visitor {
    absl::Status OnPiece(const rdb::Key&, const rdb::Piece&) override {
      return absl::CancelledError("");
    }
    absl::Status OnUnsupported(const RdbUnsupported&) override { return absl::CancelledError(""); }
  } visitor;
  const InputFile input = OpenInputFile(file);
  if (input == nullptr) return false;
  rdb::Input source(input.get());
  return absl::IsCancelled(rdb::ReadFile(source, {.max_value_bytes = 1 << 20}, visitor));
}

absl::Status ReplayRedisFile(Node& store, const std::string& file, const ImportOptions& options,
                             const Config& config, const Process& process) {
  if (const std::string& dump = config.Text("dbfilename"); IsByVigil(dump)) {
    return absl::FailedPreconditionError(absl::StrCat("Vigil has saved ", dump, ", so ", file,
                                                      " may be outdated. Move one of them away"));
  }
  const auto loaded =
      LoadAof(store, file,
              {config.Flag("aof-load-truncated"), options.on_unsupported, options.on_progress});
  if (!loaded.ok()) return loaded.status();
  if (loaded->torn_bytes > 0)
    process.Warn(absl::StrCat("Left out an unfinished command of ", loaded->torn_bytes,
                              " bytes at the end"));
  process.Notice(absl::StrCat("Loaded ", store.status().keys, " keys from ", file));
  return absl::OkStatus();
}

// Opens the LoadingPort for loading `files`. Returns import options that report the progress.
absl::StatusOr<ImportOptions> BeginLoad(const std::vector<std::string>& files,
                                        const LoadContext& context) {
  const Process& process = context.process;
  TaskStatus work;
  for (const std::string& file : files) {
    std::error_code none;
    if (const uint64_t size = fs::file_size(file, none); !none) work.total_bytes += size;
  }
  if (absl::Status s = context.port.OpenFor(work.total_bytes); !s.ok()) return s;
  ImportOptions options{.ack = Ack::kMemory, .timeout = absl::Minutes(1)};
  options.on_unsupported = [&process](const RdbUnsupported& part) {
    process.Warn("Not supported: " + part.ToString());
  };
  options.on_progress = [&process, work, show = context.port.on_progress(), began = SteadyNow(),
                         told = SteadyNow()](const RdbProgress& done) mutable {
    const absl::Time now = SteadyNow();
    work.bytes = done.bytes;
    work.eta = (now - began) *
               (static_cast<double>(work.total_bytes) / static_cast<double>(work.bytes + 1) - 1);
    if (show) show(work);
    if (now - told >= absl::Seconds(2)) {
      told = now;
      process.Notice(absl::StrCat("Loading: ", done.keys, " keys, ", done.bytes >> 20, " MiB"));
    }
    return process.stopping().stop_requested() ? absl::CancelledError("") : absl::OkStatus();
  };
  return options;
}

// Loads an RDB file into `store`. Unlike ImportRdb, this does not verify the file first, because
// the store is discarded after an error.
absl::Status LoadDump(Node& store, const std::string& file, const LoadContext& context) {
  context.process.Notice("Checking and loading " + file);
  const InputFile input = OpenInputFile(file);
  if (input == nullptr) return SystemError(file);
  const absl::StatusOr<ImportOptions> options = BeginLoad({file}, context);
  if (!options.ok()) return options.status();
  rdb::LoadPlan plan{rdb::LimitsOf(store), *options};
  plan.options.skip_unsupported = true;  // Continue, so that all unsupported keys are logged.
  rdb::Input source(input.get());
  absl::StatusOr<RdbProgress> loaded = rdb::Load(source, store, plan);
  if (loaded.ok() && loaded->unsupported_keys > 0) {
    loaded = absl::FailedPreconditionError(
        absl::StrCat("Vigil cannot take ", loaded->unsupported_keys, " of its keys"));
  }
  if (!loaded.ok())
    return {loaded.status().code(),
            absl::StrCat(file, " was not loaded: ", loaded.status().message())};
  context.process.Notice(absl::StrCat("Loaded ", loaded->keys, " keys from ", file, "; ",
                                      loaded->expired_keys, " more had expired"));
  return absl::OkStatus();
}

absl::Status LoadRedisFiles(Node& store, const LoadContext& context) {
  const Config& config = context.config;
  const std::string file = ChooseRedisFile(config);
  if (file.empty()) {
    if (config.Flag("appendonly"))
      return absl::DataLossError("the append-only files have no manifest");
    context.process.Warn("The append-only files are not loaded: appendonly is no");
    return absl::OkStatus();
  }
  if (file == config.Text("dbfilename")) return LoadDump(store, file, context);
  context.process.Notice("Checking and loading " + file);
  std::vector<std::string> parts = FindRedisFiles(config);
  std::erase(parts, config.Text("dbfilename"));
  const absl::StatusOr<ImportOptions> options = BeginLoad(parts, context);
  if (!options.ok()) return options.status();
  return ReplayRedisFile(store, file, *options, config, context.process);
}

// Warns if the loaded keys exceed maxmemory. As in Redis, the limit is enforced only after loading.
void WarnOfExcess(const Node& store, size_t max_memory, const Process& process) {
  const auto used = store.status().memory.used_bytes;
  if (max_memory == 0 || used <= max_memory) return;
  process.Warn(absl::StrCat("The loaded keys take ", used,
                            " bytes, which is more than maxmemory. The server will evict keys or "
                            "refuse writes, as maxmemory-policy says"));
}

absl::StatusOr<std::unique_ptr<Node>> OpenAlone(const std::string& data_dir, const Options& node,
                                                const Process& process) {
  return Node::Open(OptionsAlone(data_dir, node), {absl::InfiniteDuration(), process.stopping()});
}

// Returns when the file was put in place, or 0 if it does not exist. Uses ctime, because a copy may
// preserve mtime.
uint64_t ArrivalMsOf(const fs::path& file) {
  struct stat status;
  if (stat(file.c_str(), &status) != 0) return 0;
  return static_cast<uint64_t>(absl::ToUnixMillis(absl::TimeFromTimespec(status.st_ctim)));
}

// Gives the RDB file a second name, so that its keys outlast the next save.
void KeepDump(const std::string& dump, const Process& process) {
  const std::string kept =
      dump + absl::FormatTime(".kept-%Y%m%d-%H%M%E3S", absl::Now(), absl::UTCTimeZone());
  std::error_code error;
  fs::create_hard_link(dump, kept, error);
  process.Warn(absl::StrCat(
      "The next save replaces ", dump,
      error ? ". Copy it if you need it, because linking it has failed: " + error.message()
            : ". It is kept as " + kept + ", which you may remove"));
}

absl::Status MakeDataDir(const Options& node, bool replaces, const LoadContext& context) {
  const Process& process = context.process;
  const TaskOptions work{absl::InfiniteDuration(), process.stopping()};
  const fs::path scratch = node.data_dir + ".loading";
  std::error_code ignored;  // A failure here makes a later step fail with its own error.
  fs::remove_all(scratch, ignored);
  fs::create_directory(scratch, ignored);
  const absl::Cleanup remove = [&] { fs::remove_all(scratch, ignored); };

  auto store = OpenAlone(scratch / "store", node, process);
  if (!store.ok()) return store.status();
  absl::Status status = LoadRedisFiles(**store, context);
  // Persist only the log. The server can write a checkpoint later, while it serves clients.
  if (status.ok()) status = Hooks(**store).PersistLog();
  if (status.ok()) status = MakeFinalBackup(**store, scratch / "backup", work);
  if (!status.ok()) return status;
  WarnOfExcess(**store, node.max_memory, process);
  store->reset();
  fs::remove_all(scratch / "store", ignored);

  // Restore into the scratch folder, because a crash at the very end of a restore leaves a folder
  // that cannot be opened.
  Options staged = node;
  staged.data_dir = scratch / "data";
  staged.join.clear();
  status = RestoreBackup(scratch / "backup", staged, nullptr, work).status();
  if (status.ok() && replaces) {
    const auto aside = SetDataAside(fs::path(node.data_dir).parent_path());
    if (!aside.ok()) return aside.status();
    process.Warn("The former data are in " + aside->string() + ", which you may remove");
  }
  return status.ok() ? RenameDurably(staged.data_dir, node.data_dir) : status;
}

}  // namespace

void DescribeRedisFiles(const Config& config, const std::string& data_dir,
                        PlacementSettings& settings) {
  const std::string file = ChooseRedisFile(config);
  const bool is_dump = file == config.Text("dbfilename");
  if (!file.empty() && (!is_dump || MayHaveKeys(file)))
    settings.dump = SeenFiles(config).IsNew(file) ? Origin::kBackup : Origin::kOwnDump;
  // backup_ms is the time at which a backup was put in place. Leave it unset without a data_dir:
  // such a server cannot remember the files that it has seen, so they look new at every start.
  if (!data_dir.empty() && settings.dump == Origin::kBackup) settings.backup_ms = ArrivalMsOf(file);
}

absl::Status AdoptRedisFiles(const Options& node, const PlacementState& placement_state,
                             const LoadContext& context) {
  const Config& config = context.config;
  const std::vector<std::string> files = FindRedisFiles(config);
  const std::string& dump = config.Text("dbfilename");
  const std::string folder = fs::path(node.data_dir).parent_path();
  SeenFiles seen(config);
  WriteAofGuard(config, context.process);
  std::error_code none;
  const bool has_files = fs::exists(node.data_dir, none) && !fs::is_empty(node.data_dir, none);
  if (!has_files && node.join.empty() && placement_state.master.empty()) {
    if (absl::Status s = CheckAofIsNotMissing(config); !s.ok()) return s;
    if (absl::Status s = seen.Save(files); !s.ok() || files.empty()) return s;
    return MakeDataDir(node, /*replaces=*/false, context);
  }
  std::vector<std::string> replaced = files;
  std::erase_if(replaced, [&](const std::string& file) { return seen.Has(file); });
  // If a Redis file was replaced, check that data_dir really has a log. A node that has only waited
  // for its group has files, but no data.
  const bool has_data =
      has_files && (replaced.empty() || ExtraWritesIn(node.data_dir) != ExtraWrites::kNoLog);
  if (!has_data || replaced.empty()) {
    if (!files.empty()) {
      context.process.Notice(
          files[0] + " is not loaded: " +
          (has_data ? "the data are in " + folder + ". To load the file, move that folder away"
           : placement_state.follows_operator()
               ? "this server gets its data from its master"
               : "not before this server knows that its group has no data"));
    }
    if (!has_data && seen.IsNew(dump) && MayHaveKeys(dump)) KeepDump(dump, context.process);
    // Record the files as seen. Ignore a failure if the server has data, so that it can start on a
    // full disk.
    const absl::Status saved = seen.Save(files);
    return has_data ? absl::OkStatus() : saved;
  }
  // Somebody has replaced a Redis file, and the server has data of its own. Restore from the new
  // file automatically only if it is the RDB file and appendonly is off. With appendonly, Redis
  // would ignore the RDB file too.
  if (replaced.back() != dump || !seen.exists() || config.Flag("appendonly")) {
    return absl::FailedPreconditionError(
        absl::StrCat(replaced.back(),
                     " has been replaced since this server got its data. To keep the server's "
                     "data, move the file away. To load the file, move ",
                     folder, " away"));
  }
  // Refuse the restore if this server is in a group, because replication would overwrite either its
  // data or the other servers' data. A group member is recognized by its directory failing to open
  // as a standalone store or, if the directory is damaged, by its saved peers.
  const auto has_replicas = [&] {
    const absl::Status s = OpenAlone(node.data_dir, node, context.process).status();
    return absl::IsFailedPrecondition(s) || (!s.ok() && !placement_state.peers.empty());
  };
  if (!placement_state.master.empty() || has_replicas()) {
    return absl::FailedPreconditionError(
        absl::StrCat(dump,
                     " has been replaced, but this server has a master or replicas. To restore the "
                     "file, stop all servers of the group, move their folders away (here ",
                     folder,
                     "), put the file into the master's dir, and start them. To keep the server's "
                     "data, move the file away"));
  }
  context.process.Warn(dump + " has been replaced, so the server restores it");
  if (auto s = MakeDataDir(node, /*replaces=*/true, context); !s.ok()) return s;
  return seen.Save(files);  // Record the file as seen, or the next start would restore it again.
}

absl::Status ReplaceDamagedData(const Options& node, const PlacementState& placement_state,
                                const absl::Status& damage, const LoadContext& context) {
  const std::string& dump = context.config.Text("dbfilename");
  std::error_code none;
  if (!absl::IsDataLoss(damage) || !placement_state.master.empty()) return damage;
  if (!placement_state.peers.empty()) {
    return absl::DataLossError(
        absl::StrCat(damage.message(),
                     ". But this server has replicas, which would follow it if it started without "
                     "its data. First make one of them master, with REPLICAOF NO ONE unless "
                     "sentinels have done so. Then start this server with replicaof"));
  }
  if (!fs::exists(dump, none)) return damage;
  // Fall back to the RDB file only with auto_repair and without appendonly. With appendonly, the
  // server's data may be far newer than that file.
  if (!node.auto_repair || context.config.Flag("appendonly")) {
    return absl::DataLossError(absl::StrCat(damage.message(), ". To start with the keys of ", dump,
                                            " instead, and lose all later writes, move ",
                                            fs::path(node.data_dir).parent_path().string(),
                                            " away"));
  }
  context.process.Warn(absl::StrCat("The server starts with the keys of ", dump,
                                    ", and lacks all later writes. The cause: ", damage.message()));
  return MakeDataDir(node, /*replaces=*/true, context);
}

absl::Status LoadIntoMemory(Node& node, const std::string& file, const LoadContext& context) {
  if (std::error_code none; !fs::exists(file, none)) return absl::OkStatus();
  const Options given = node.admin().GetOptions();
  absl::Status status = node.admin().SetOptions({.max_memory = 0, .min_replicas_to_write = 0});
  if (status.ok()) status = LoadDump(node, file, context);
  if (!status.ok()) return status;
  WarnOfExcess(node, given.max_memory, context.process);
  return node.admin().SetOptions(
      {.max_memory = given.max_memory, .min_replicas_to_write = given.min_replicas_to_write});
}

void WarnOfOutdatedFiles(const Config& config, bool dump_is_current, const Process& process) {
  const std::string& aof = config.Text("appendfilename");
  const std::string file =
      config.Flag("appendonly") && IsAofGuard(aof) ? aof : ChooseRedisFile(config);
  if (file.empty() || (dump_is_current && file == config.Text("dbfilename"))) return;
  process.Warn(file +
               " is not up to date. To go back to Redis, end this server with SHUTDOWN SAVE, and "
               "start Redis with appendonly no");
}

}  // namespace vigil::redis
