#include "vigil/server/redis_files.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "engine/base/clock.h"
#include "engine/base/durable_file.h"
#include "engine/base/input_file.h"
#include "vigil/backup.h"
#include "vigil/node.h"
#include "vigil/redis/aof.h"
#include "vigil/redis/rdb.h"
#include "vigil/redis/rdb/format.h"
#include "vigil/redis/rdb/writer.h"

namespace vigil::redis {
namespace {

namespace fs = std::filesystem;

std::vector<std::string> FindRedisFiles(const Config& config) {
  const std::string& aof = config.Text("appendfilename");
  std::vector<std::string> found;
  std::error_code none;
  for (const std::string& name : {config.Text("dbfilename"), aof}) {
    if (fs::exists(name, none)) found.push_back(name);
  }
  for (const auto& each :
       fs::directory_iterator(config.Text("appenddirname"), none)) {
    if (each.path().filename().string().starts_with(aof + "."))
      found.push_back(each.path());
  }
  return found;
}

// A line that changes when Redis writes the file, but not when the file is copied: an RDB
// file begins with its time, and the others grow. Empty: Vigil has written it.
std::string FingerprintOf(const std::string& file) {
  std::string start(4096, '\0');
  std::ifstream(file, std::ios::binary).read(start.data(), std::ssize(start));
  if (absl::StrContains(start.substr(0, 32), rdb::kVigilField)) return "";
  std::error_code none;
  return absl::StrCat(file, " ", fs::file_size(file, none), " ",
                      absl::Hex(rdb::Crc64(start)), "\n");
}

// By Redis' precedence; empty: none. Unlike Redis, it does not start empty beside an RDB file.
std::string ChooseRedisFile(const Config& config) {
  std::error_code none;
  const std::string& aof = config.Text("appendfilename");
  for (const std::string& file :
       {config.Text("appenddirname") + "/" + aof + ".manifest", aof}) {
    if (config.Flag("appendonly") && fs::exists(file, none)) return file;
  }
  return fs::exists(config.Text("dbfilename"), none) ? config.Text("dbfilename")
                                                     : "";
}

absl::Status ReplayRedisFile(Node& store, const std::string& file,
                             const ImportOptions& options, const Config& config,
                             const Process& process) {
  if (const std::string& dump = config.Text("dbfilename");
      FingerprintOf(dump).empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("Vigil has saved ", dump, ", so ", file,
                     " may be outdated. Move one of them away"));
  }
  const auto loaded = LoadAof(store, file,
                              {config.Flag("aof-load-truncated"),
                               options.on_unsupported, options.on_progress});
  if (!loaded.ok()) return loaded.status();
  if (loaded->torn_bytes > 0)
    process.Warn(absl::StrCat("Left out an unfinished command of ",
                              loaded->torn_bytes, " bytes at the end"));
  process.Notice(
      absl::StrCat("Loaded ", store.status().keys, " keys from ", file));
  return absl::OkStatus();
}

absl::Status LoadRedisFiles(Node& store, const Config& config,
                            const Process& process) {
  const std::string file = ChooseRedisFile(config);
  if (file.empty()) {
    if (config.Flag("appendonly"))
      return absl::DataLossError("the append-only files have no manifest");
    process.Warn("The append-only files are not loaded: appendonly is no");
    return absl::OkStatus();
  }
  process.Notice("Checking and loading " + file);
  ImportOptions options{.ack = Ack::kMemory, .timeout = absl::Minutes(1)};
  options.on_unsupported = [&](const RdbUnsupported& part) {
    process.Warn("Not supported: " + part.ToString());
  };
  options.on_progress = [&,
                         told = SteadyNow()](const RdbProgress& done) mutable {
    if (SteadyNow() - told >= absl::Seconds(2)) {
      told = SteadyNow();
      process.Notice(absl::StrCat(file, ": ", done.keys, " keys, ",
                                  done.bytes >> 20, " MiB"));
    }
    return process.stopping().stop_requested() ? absl::CancelledError("")
                                               : absl::OkStatus();
  };
  if (file != config.Text("dbfilename"))
    return ReplayRedisFile(store, file, options, config, process);
  const absl::StatusOr<RdbProgress> loaded = ImportRdb(store, file, options);
  if (!loaded.ok())
    return {loaded.status().code(),
            absl::StrCat(file, " was not loaded: ", loaded.status().message())};
  process.Notice(absl::StrCat("Loaded ", loaded->keys, " keys from ", file,
                              "; ", loaded->expired_keys, " more had expired"));
  return absl::OkStatus();
}

absl::Status MakeDataDir(const Config& config, const Options& node,
                         const Process& process) {
  const WorkOptions work{absl::InfiniteDuration(), process.stopping()};
  const fs::path scratch = node.data_dir + ".loading";
  std::error_code ignored;  // a later step fails, with its own error
  fs::remove_all(scratch, ignored);
  fs::create_directory(scratch, ignored);
  const absl::Cleanup remove = [&] { fs::remove_all(scratch, ignored); };

  Options alone;
  alone.data_dir = scratch / "store";
  alone.databases = node.databases;
  alone.key_bytes_max = node.key_bytes_max;
  alone.value_bytes_max = node.value_bytes_max;
  alone.logger = node.logger;
  auto store = Node::Open(alone, work);
  if (!store.ok()) return store.status();
  absl::Status status = LoadRedisFiles(**store, config, process);
  if (status.ok()) status = (*store)->admin().Checkpoint(work);
  if (status.ok()) status = (*store)->admin().Backup(scratch / "backup", work);
  if (!status.ok()) return status;
  // As in Redis, the limit holds only after the load.
  if (const auto used = (*store)->status().memory.used_bytes;
      node.max_memory != 0 && used > node.max_memory) {
    process.Warn(
        absl::StrCat("The loaded keys take ", used,
                     " bytes, which is more than maxmemory. The server will "
                     "evict keys or refuse writes, as maxmemory-policy says"));
  }
  store->reset();
  fs::remove_all(alone.data_dir, ignored);

  // Not in place: a restore that dies at its very end leaves a folder that cannot be opened.
  Options staged = node;
  staged.data_dir = scratch / "data";
  status = RestoreBackup(scratch / "backup", staged, nullptr, work).status();
  return status.ok() ? RenameDurably(staged.data_dir, node.data_dir) : status;
}

}  // namespace

absl::Status AdoptRedisFiles(const Config& config, const Options& node,
                             absl::FunctionRef<bool()> gets_data_elsewhere,
                             const Process& process) {
  const std::vector<std::string> files = FindRedisFiles(config);
  if (files.empty()) return absl::OkStatus();
  if (node.data_dir.empty()) {
    if (gets_data_elsewhere()) return absl::OkStatus();
    return absl::FailedPreconditionError("to load " + files[0] +
                                         ", the server needs a writable dir");
  }
  // Beside the server's folder, because REPLICAOF replaces that.
  const std::string folder = fs::path(node.data_dir).parent_path();
  const std::string record = "seen-by-" + fs::path(folder).filename().string();
  std::error_code none;
  if (!fs::exists(node.data_dir, none) || fs::is_empty(node.data_dir, none)) {
    std::string seen;
    for (const std::string& file : files) seen += FingerprintOf(file);
    if (absl::Status s = ReplaceFile(record, seen); !s.ok()) return s;
    if (!gets_data_elsewhere()) return MakeDataDir(config, node, process);
    process.Notice(files[0] +
                   " is not loaded: this server gets its data from its master");
    return absl::OkStatus();
  }
  const std::string seen = ReadWholeFile(record).value_or("");
  for (const std::string& file : files) {
    if (absl::StrContains(seen, FingerprintOf(file))) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("Redis has written ", file,
                     " since this server got its data. To keep the server's "
                     "data, move the file away. To load the file, move ",
                     folder, " away"));
  }
  process.Notice(
      absl::StrCat(files[0], " is not loaded: the data are in ", folder));
  return absl::OkStatus();
}

void WarnOfOutdatedFiles(const Config& config, bool dump_is_current,
                         const Process& process) {
  const std::string file = ChooseRedisFile(config);
  if (file.empty() || (dump_is_current && file == config.Text("dbfilename")))
    return;
  process.Warn(file +
               " is not up to date. To go back to Redis, end this server with "
               "SHUTDOWN SAVE, and start Redis with appendonly no");
}

}  // namespace vigil::redis
