// Implements ImportRdb and ExportRdb, which vigil/redis/rdb.h declares.
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <tuple>
#include <unordered_set>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/durable_file.h"
#include "engine/base/escaping.h"
#include "engine/base/input_file.h"
#include "engine/base/reason.h"
#include "engine/base/seeded_hash.h"
#include "vigil/backup.h"
#include "vigil/client.h"
#include "vigil/internal/access.h"
#include "vigil/internal/any_age.h"
#include "vigil/node.h"
#include "vigil/redis/rdb.h"
#include "vigil/redis/rdb/libraries.h"
#include "vigil/redis/rdb/loader.h"
#include "vigil/redis/rdb/writer.h"

namespace vigil {
namespace {

namespace rdb = redis::rdb;

using AskForStatus = absl::FunctionRef<absl::StatusOr<NodeStatus>()>;

absl::StatusOr<rdb::SizeLimits> AskForLimits(const Admin& admin) {
  absl::StatusOr<OptionTexts> texts = admin.ConfigGet();
  if (!texts.ok()) return texts.status();
  rdb::SizeLimits limits;
  if (absl::SimpleAtoi((*texts)["databases"], &limits.databases) &&
      absl::SimpleAtoi((*texts)["max_key_bytes"], &limits.max_key_bytes) &&
      absl::SimpleAtoi((*texts)["max_value_bytes"], &limits.max_value_bytes))
    return limits;
  return absl::InternalError("the node does not tell its limits");
}

absl::StatusOr<RdbProgress> Import(Store& store, const Admin& admin, AskForStatus ask,
                                   const std::string& path, const ImportOptions& options) {
  const auto limits = AskForLimits(admin);
  if (!limits.ok()) return limits.status();
  const InputFile file = OpenInputFile(path);
  if (file == nullptr)
    return absl::NotFoundError(path + ": " + std::generic_category().message(errno));
  rdb::LoadPlan plan{*limits, options};
  plan.options.ack = internal::Access::Resolve(store, options.ack, Ack::kQuorum);
  const auto load = [&] {
    rdb::Input in(file.get());
    return rdb::Load(in, store, plan);
  };
  plan.options.dry_run = true;
  absl::StatusOr<RdbProgress> checked = load();
  if (!checked.ok() || options.dry_run) return checked;
  if (std::fseek(file.get(), 0, SEEK_SET) != 0)
    return absl::InvalidArgumentError(path + " cannot be read twice");
  plan.options.dry_run = false;
  plan.options.on_unsupported = nullptr;
  const absl::StatusOr<NodeStatus> before = ask();
  if (!before.ok()) return before.status();
  const absl::StatusOr<RdbProgress> loaded = load();
  if (!loaded.ok()) return engine::WithUnknownOutcome(loaded.status());
  // An empty write waits until all earlier ones have reached its Ack. So the default's waits for the
  // disks and the other nodes come once, and not for each batch.
  const absl::Status safe = store.DeleteMany({}, {options.ack, options.timeout}).status();
  if (!safe.ok()) return engine::WithUnknownOutcome(safe);
  const absl::StatusOr<NodeStatus> after = ask();
  if (!after.ok()) return engine::WithUnknownOutcome(after.status());
  if (after->evicted_keys <= before->evicted_keys) return loaded;
  return engine::WithUnknownOutcome(absl::ResourceExhaustedError(
      absl::StrCat("all keys were written, but the store has evicted ",
                   after->evicted_keys - before->evicted_keys,
                   " keys meanwhile. Raise max_memory, and import the file again")));
}

absl::Status AddKeys(Store& store, int database, absl::Span<const std::string> keys,
                     rdb::AddKey add) {
  const absl::StatusOr<Values> strings = store.GetMany(keys, {database});
  for (size_t i = 0; i < keys.size(); ++i) {
    const KeyName key{keys[i], {database}};
    absl::Status status;
    if (strings.ok() && (*strings)[i]) {
      status = add(key, *(*strings)[i]);
    } else if (const auto info = store.Inspect(key.name, {database}); !info.ok()) {
      status = info.status();
    } else if (info->type != ValueType::kString) {
      status = add(key, {{}, info->version, info->expires_at, info->type});
    } else {  // GetMany() failed, as it does on too much data. Read this string alone.
      const absl::StatusOr<Value> value = store.Get(key.name, ReadOptions{database});
      status =
          value.ok() ? add(key, {value->data, value->version, value->expires_at}) : value.status();
    }
    if (!status.ok() && !absl::IsNotFound(status)) return status;
  }
  return absl::OkStatus();
}

absl::Status AddDatabase(Store& store, int database, rdb::AddKey add) {
  // Skip keys that the scan has already returned, because Redis rejects a file with duplicate keys.
  std::unordered_set<std::string, SeededHash> seen;
  absl::Status added;
  const absl::Status scanned =
      store.Scan({.count = 100, .database = database}, [&](std::vector<std::string> keys) {
        std::erase_if(keys, [&](auto& key) { return !seen.insert(key).second; });
        added = AddKeys(store, database, keys, add);
        return added.ok();
      });
  return added.ok() ? scanned : added;
}

// Fails if the protected database has data that an RDB file would lack. Locks and rate limits do
// not count, because they expire.
absl::Status CheckNothingIsLeftOut(Store& store, const NodeStatus& status) {
  std::string example;
  if (!status.queues.empty()) {
    example = absl::StrCat("the jobs of the queue '", Printable(status.queues.front().name), "'");
  } else {
    const auto is_users_key = [](const std::string& key) {
      return !key.starts_with("queue:") && !key.starts_with("lock:") && !key.starts_with("rate:") &&
             key != rdb::kLibrariesKey.name;
    };
    const absl::Status scanned =
        store.Scan({.database = kProtectedDatabase}, [&](const std::vector<std::string>& keys) {
          const auto key = std::ranges::find_if(keys, is_users_key);
          if (key != keys.end())
            example = absl::StrCat("the protected key '", Printable(*key), "'");
          return example.empty();
        });
    if (example.empty()) return scanned;
  }
  return absl::FailedPreconditionError(
      absl::StrCat("an RDB file cannot hold ", example,
                   ". Make a backup, or accept the omission with --skip-unsupported "
                   "(ExportOptions::skip_unsupported)"));
}

// A node frees a deleted collection in later log records, which would look like writes to an export.
// Returns the first status in which nothing waits to be freed. The wait has a limit, because writers
// may keep deleting.
absl::StatusOr<NodeStatus> AwaitLazyFree(AskForStatus ask) {
  constexpr auto kWaitMax = std::chrono::seconds(10);
  const auto deadline = std::chrono::steady_clock::now() + kWaitMax;
  absl::StatusOr<NodeStatus> status = ask();
  while (status.ok() && status->memory.unfreed_values > 0 &&
         std::chrono::steady_clock::now() < deadline) {
    absl::SleepFor(absl::Milliseconds(10));
    status = ask();
  }
  // A status is not read atomically, so its log position may precede the last of those records.
  return status.ok() ? ask() : status;
}

// Exports by scanning the keys. Fails if the log advances meanwhile, because the scan is then not a
// consistent snapshot.
absl::StatusOr<RdbProgress> ExportAtRest(Store& store, AskForStatus ask, const std::string& path,
                                         const ExportOptions& options) {
  const AnyAge exempt(&store);  // An export may be the way to save the data of a broken group.
  const auto position = [](const NodeStatus& of) {
    return std::tie(of.lineage, of.role.epoch, of.last_index);
  };
  const auto list_keys = [&](rdb::AddKey add) -> absl::Status {
    const absl::StatusOr<NodeStatus> before = AwaitLazyFree(ask);
    if (!before.ok()) return before.status();
    // A status is not read atomically. Take the list of databases from a second status, so that the
    // list is not older than the log position in `before`.
    const absl::StatusOr<NodeStatus> during = ask();
    if (!during.ok()) return during.status();
    absl::Status status = store.KeyCount().status();  // Fails if the store has no data yet.
    if (status.ok() && !options.skip_unsupported) status = CheckNothingIsLeftOut(store, *during);
    const auto [libraries, database] = rdb::kLibrariesKey;
    if (status.ok()) status = AddKeys(store, database, {std::string(libraries)}, add);
    for (const KeyspaceStatus& each : during->keyspaces) {
      if (status.ok()) status = AddDatabase(store, each.database, add);
    }
    const absl::StatusOr<NodeStatus> after = ask();
    status.Update(after.status());
    if (!status.ok() || position(*before) == position(*after)) return status;
    return absl::AbortedError(
        "the data have changed during the export. Stop the writers, or export via a backup");
  };
  const std::string next = path + ".tmp";
  absl::StatusOr<RdbProgress> written = rdb::WriteFile(store, list_keys, next, options);
  const absl::Status status = written.ok() ? RenameDurably(next, path) : written.status();
  if (status.ok()) return written;
  std::remove(next.c_str());
  return status;
}

absl::StatusOr<RdbProgress> ExportViaBackup(Admin& admin, const std::string& path,
                                            const ExportOptions& options) {
  const auto limits = AskForLimits(admin);
  if (!limits.ok()) return limits.status();
  std::error_code error;
  const auto dir = std::filesystem::absolute(options.via_backup, error);
  if (!std::filesystem::create_directory(dir, error))
    return absl::FailedPreconditionError(options.via_backup + ": " +
                                         (error ? error.message() : "it exists already"));
  const absl::Cleanup remove = [&] { std::filesystem::remove_all(dir, error); };
  Options alone;
  alone.data_dir = dir / "data";
  alone.databases = limits->databases;
  alone.max_value_bytes = limits->max_value_bytes;
  alone.logger = [](LogSeverity, std::string_view) {};
  absl::Status status = admin.Backup(dir / "backup");
  if (status.ok()) status = RestoreBackup(dir / "backup", alone).status();
  const auto copy = status.ok() ? Node::Open(alone) : status;
  if (!copy.ok()) return copy.status();
  // Export the restored copy. Pass a constant status, which disables ExportAtRest()'s check that
  // the log has not advanced. Nobody writes to the copy, but expiring keys would fail that check.
  return ExportAtRest(
      **copy, [fixed = (*copy)->status()] { return fixed; }, path, options);
}

}  // namespace

absl::StatusOr<RdbProgress> ImportRdb(Node& node, const std::string& path,
                                      const ImportOptions& options) {
  return Import(
      node, node.admin(), [&] { return node.status(); }, path, options);
}

absl::StatusOr<RdbProgress> ImportRdb(Client& client, const std::string& path,
                                      const ImportOptions& options) {
  return Import(
      client, client.admin(), [&] { return client.status(); }, path, options);
}

absl::StatusOr<RdbProgress> ExportRdb(Node& node, const std::string& path,
                                      const ExportOptions& options) {
  if (!options.via_backup.empty()) return ExportViaBackup(node.admin(), path, options);
  return ExportAtRest(
      node, [&] { return node.status(); }, path, options);
}

absl::StatusOr<RdbProgress> ExportRdb(Client& client, const std::string& path,
                                      const ExportOptions& options) {
  if (!options.via_backup.empty()) return ExportViaBackup(client.admin(), path, options);
  return ExportAtRest(
      client, [&] { return client.status(); }, path, options);
}

}  // namespace vigil
