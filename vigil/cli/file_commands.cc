// The commands for checks and backups, and for the files of dropped writes.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <future>
#include <iostream>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "engine/base/durable_file.h"
#include "engine/concurrency/thread.h"
#include "engine/record/glob.h"
#include "vigil/backup.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/dropped_writes.h"
#include "vigil/internal/log_history.h"

namespace vigil::cli {
namespace {

namespace fs = std::filesystem;

TaskOptions TaskOptionsOf(const Arguments& arguments) {
  return {.timeout = arguments.timeout.value_or(TaskOptions{}.timeout)};
}

// Runs `work`, which takes an OnProgress, and describes the backup that it returns.
Answer WithProgress(const char* done, const auto& work) {
  const absl::StatusOr<BackupInfo> info = [&] {
    ProgressLine progress;
    return work([&](const TaskStatus& status) { progress.Show(status); });
  }();
  if (!info.ok()) return info.status();
  std::cout << done << ": " << (info->group.empty() ? "a private store" : "group " + info->group);
  if (info->files == 0) {
    std::cout << ", a data_dir of an earlier version, epoch " << info->position.epoch << ", index "
              << info->position.index << "\n";
    return true;
  }
  std::cout << (info->created_at == absl::InfinitePast() ? "" : ", made " + Clock(info->created_at))
            << ", " << info->keys << " keys, epoch " << info->position.epoch << ", index "
            << info->position.index << ", " << info->files << " files, " << Bytes(info->bytes)
            << "\n";
  return true;
}

// Runs `work` on an RDB file, passing it an OnRdbProgress, and prints the totals.
Answer WithRdbProgress(const char* done, const auto& work) {
  const absl::StatusOr<RdbProgress> total = [&] {
    ProgressLine progress;
    return work([&](const RdbProgress& so_far) {
      progress.Show({.what = absl::StrCat(so_far.keys, " keys"), .bytes = so_far.bytes});
      return absl::OkStatus();
    });
  }();
  if (!total.ok()) return total.status();
  std::cout << done << ": " << total->keys << " keys, " << Bytes(total->bytes);
  if (total->expired_keys + total->unsupported_keys > 0)
    std::cout << "; left out: " << total->expired_keys << " expired, " << total->unsupported_keys
              << " unsupported";
  std::cout << "\n";
  return true;
}

const char* NameOf(DroppedWrite::Kind kind) {
  constexpr const char* kNames[] = {"set",     "deleted", "expired", "evicted",
                                    "flushed", "swapped", "patched", "element"};
  return kNames[static_cast<int>(kind)];
}

// Returns the description that is printed before the value, such as "put apple ".
std::string TextOf(const ElementChange& change) {
  using Kind = ElementChange::Kind;
  constexpr const char* kNames[] = {"created",       "replaced", "key-expiry",   "put",
                                    "insert",        "remove",   "remove-range", "field-expiry",
                                    "field-expired", "group"};
  std::string text = absl::StrCat(kNames[static_cast<int>(change.kind)], " ");
  if (change.kind == Kind::kRemoveRange) return absl::StrCat(text, change.rank, " ", change.count);
  const bool puts = change.kind == Kind::kPut || change.kind == Kind::kInsert;
  if (puts && change.type == ValueType::kList) return absl::StrCat(text, change.rank, " ");
  absl::StrAppend(&text, Printable(change.name), " ");
  if (puts && change.type == ValueType::kSortedSet) text += ScoreText(change.score);
  for (const auto& [field, value] : change.fields)
    absl::StrAppend(&text, Printable(field), "=", Printable(value), " ");
  return text;
}

// Returns a table row for each of the node's files of dropped writes.
absl::StatusOr<std::vector<Row>> DroppedBy(const Client& client, const std::string& node) {
  const absl::StatusOr<NodeStatus> status = client.status(node);
  if (!status.ok()) return status.status();
  absl::StatusOr<std::vector<DroppedFile>> files = client.ListDroppedFiles(node);
  if (!files.ok()) return files.status();
  if (!status->persistent) {
    files->push_back({"none: it has no data_dir", status->dropped_writes, status->dropped_bytes,
                      status->dropped_records_unread});
  }
  if (files->empty()) files->emplace_back();
  std::vector<Row> rows;
  for (const DroppedFile& file : *files) {
    rows.push_back(
        {node, absl::StrCat(file.writes), Bytes(file.bytes), absl::StrCat(file.unread_records),
         file.error.ok() ? file.path : absl::StrCat(file.path, " (", file.error.message(), ")")});
  }
  return rows;
}

// Returns call(). While the call runs, shows the progress of the task `what` on `node`.
template <typename Call>
auto WithRemoteProgress(Client& client, const std::string& node, std::string_view what, Call call)
    -> decltype(call()) {
  std::packaged_task<decltype(call())()> task(call);
  auto result = task.get_future();
  const auto thread = Thread::Start("vigil-call", std::ref(task));
  if (!thread.ok()) return thread.status();
  for (ProgressLine progress;
       result.wait_for(std::chrono::milliseconds(250)) != std::future_status::ready;) {
    const NodeStatus status = client.status(node).value_or(NodeStatus{});
    for (const TaskStatus& work : status.tasks) {
      if (work.what == what) progress.Show(work);
    }
  }
  return result.get();
}

constexpr char kDatedBackup[] = "backup-%Y-%m-%dT%H%M%E3SZ";

constexpr char kUnverified[] = ".unverified";

absl::Status FileError(const fs::path& path, const std::error_code& error) {
  return absl::InternalError(path.string() + ": " + error.message());
}

// Removes the oldest dated backups beside `newest`, leaving `keep` in all. `newest` is kept even if
// the clock was set back. Also removes the unverified backups that earlier runs have left.
// Spares the backups of another data set than `lineage`, because the group may have lost that one.
absl::Status RemoveOlderBackups(const fs::path& newest, size_t keep, const std::string& lineage) {
  std::set<fs::path, std::greater<>> others;
  std::error_code error;
  for (const auto& each : fs::directory_iterator(newest.parent_path(), error)) {
    const fs::path& path = each.path();
    const bool is_leftover = path.extension() == kUnverified && path < newest;
    const std::string name = is_leftover ? path.stem() : path.filename();
    if (absl::Time made; name != newest.filename() &&
                         absl::ParseTime(kDatedBackup, name, &made, nullptr) &&
                         name.starts_with("backup-"))
      others.insert(path);
  }
  if (error) return FileError(newest.parent_path(), error);
  size_t count = 1;
  for (const fs::path& other : others) {
    if (other.extension() != kUnverified && ++count <= keep) continue;
    const absl::StatusOr<BackupInfo> backup = VerifyBackup(other);
    // A finished backup that this version refuses may be of another data set, too.
    if (absl::IsFailedPrecondition(backup.status()) && fs::exists(other / "BACKUP", error)) {
      std::cout << other.string() << " needs another version of Vigil; remove it by hand\n";
      continue;
    }
    if (backup.ok() && backup->lineage != lineage) {
      std::cout << other.string() << " is of an earlier group; remove it by hand\n";
      continue;
    }
    fs::remove_all(other, error);
    if (error) return FileError(other, error);
    std::cout << "removed " << other.string() << "\n";
  }
  return absl::OkStatus();
}

// Returns true if the node is a master with a quorum, or follows one. Otherwise its data may be
// outdated.
bool HasMaster(const NodeStatus& node) {
  return node.unavailable_reason.empty() &&
         (node.role.role == NodeRole::kMaster || (node.linked && !node.syncing));
}

// Makes a backup that is named after the current time, and removes the oldest ones. It gets that
// name only when it is verified, so a bad backup never displaces a good one.
Answer MakeDatedBackup(Client& client, const Arguments& arguments) {
  if (std::error_code none; !fs::is_directory(arguments.path, none))
    return absl::FailedPreconditionError(
        arguments.path +
        " is not a directory; create it, and run this command on the node's machine");
  const fs::path dated =
      fs::path(arguments.path) / absl::FormatTime(kDatedBackup, absl::Now(), absl::UTCTimeZone());
  const absl::StatusOr<NodeStatus> node = client.status(arguments.node);
  if (!node.ok()) return node.status();
  Arguments single = arguments;
  single.keep = 0;
  single.path = dated.string() + kUnverified;
  Answer done = MakeBackup(client, single);
  if (done.ok()) done = Verify(single);
  if (done.ok()) done = Yes(RenameDurably(single.path, dated));
  if (!done.ok()) return done;
  std::cout << "kept as " << dated.string() << "\n";
  if (HasMaster(*node)) return Yes(RemoveOlderBackups(dated, arguments.keep, node->lineage));
  std::cout << "no backup was removed, because " << node->server.node_id
            << " is not in sync with a master\n";
  return true;
}

struct NamedKind {
  ChangeKind kind;
  std::string_view name;
};
constexpr NamedKind kLoggedKinds[] = {
    {ChangeKind::kSet, "set"},         {ChangeKind::kPatched, "patched"},
    {ChangeKind::kElement, "element"}, {ChangeKind::kDeleted, "deleted"},
    {ChangeKind::kExpired, "expired"}, {ChangeKind::kEvicted, "evicted"},
    {ChangeKind::kFlushed, "flushed"}, {ChangeKind::kSwapped, "swapped"}};

// Returns all kinds if `names` is empty.
absl::StatusOr<uint32_t> ParseKinds(const std::vector<std::string>& names) {
  uint32_t kinds = names.empty() ? kAllChanges : 0;
  for (const std::string_view name : names) {
    const auto found = std::ranges::find(kLoggedKinds, name, &NamedKind::name);
    if (found == std::end(kLoggedKinds)) {
      std::string error = "--kind is '" + std::string(name) + "'; allowed:";
      for (const NamedKind& each : kLoggedKinds) error.append(" ").append(each.name);
      return absl::InvalidArgumentError(error);
    }
    kinds = kinds | found->kind;
  }
  return kinds;
}

std::string Abridged(std::string_view value) {
  constexpr size_t kBytesMax = 40;  // A typical line then fits a terminal.
  return Printable(std::string(value.substr(0, kBytesMax))) +
         (value.size() > kBytesMax ? "..." : "");
}

absl::StatusOr<uint64_t> IndexToRestore(const Arguments& arguments) {
  if (uint64_t index = 0; absl::SimpleAtoi(arguments.to_index, &index)) return index;
  const auto range = ReadLogHistory(arguments.path, /*kinds=*/0, [](const LoggedChange&) {});
  if (!range.ok()) return range.status();
  return range->newest;
}

}  // namespace

Answer CheckCopies(Client& client, const Arguments& arguments) {
  const absl::StatusOr<CheckReport> report = WithRemoteProgress(
      client, /*node=*/"", "check", [&] { return client.admin().Check(TaskOptionsOf(arguments)); });
  if (!report.ok()) return report.status();
  std::vector<Row> rows = {{"NAME", "RESULT", "KEYS", "DIGEST"}};
  for (const CopyReport& copy : report->copies) {
    rows.push_back(copy.compared
                       ? Row{copy.name, copy.differs ? "differs" : "ok", absl::StrCat(copy.keys),
                             absl::StrFormat("%016x", copy.digest)}
                       : Row{copy.name, "not compared", "-", "-"});
  }
  std::cout << Table(rows) << "\n" << ToString(*report) << "\n";
  if (DifferingCopies(*report).empty())
    return std::ranges::all_of(report->copies, &CopyReport::compared);
  std::cout << (report->majority ? "A node that differs repairs itself, unless its auto_repair is "
                                   "off, or it is master and has no successor."
                                 : "Nothing is overwritten.")
            << "\nTo mend a node by hand, see \"When copies differ\" in recovery.md. "
               "Never empty the master's data_dir.\n";
  return false;
}

Answer MakeBackup(Client& client, const Arguments& arguments) {
  if (arguments.keep > 0) return MakeDatedBackup(client, arguments);
  const absl::StatusOr<NodeStatus> chosen = client.status(arguments.node);
  if (!chosen.ok()) return chosen.status();
  const std::string& node = chosen->server.node_id;
  const absl::Status made = WithRemoteProgress(client, node, "backup", [&] {
    return client.admin(node).Backup(arguments.path, TaskOptionsOf(arguments));
  });
  if (!made.ok()) return made;
  std::cout << "backed up to " << arguments.path << " on the machine of " << node << "\n";
  return true;
}

Answer Verify(const Arguments& arguments) {
  return WithProgress("intact", [&](const OnProgress& on_progress) {
    return VerifyBackup(arguments.path, on_progress, TaskOptionsOf(arguments));
  });
}

Answer Restore(const Arguments& arguments) {
  Options node{
      .group = arguments.client.group, .node_id = arguments.node, .data_dir = arguments.other};
  for (const std::string& member : arguments.words) {
    const size_t equals = member.find('=');
    if (equals == std::string::npos)
      return absl::InvalidArgumentError(
          absl::StrCat("--member is '", member, "'; allowed: NAME=HOST:PORT"));
    node.members.push_back({member.substr(0, equals), member.substr(equals + 1)});
  }
  if (!arguments.to_index.empty()) {
    const absl::StatusOr<uint64_t> index = IndexToRestore(arguments);
    if (!index.ok()) return index.status();
    const absl::Status restored =
        RestoreToIndex(arguments.path, *index, node, TaskOptionsOf(arguments));
    if (restored.ok()) std::cout << "restored: up to index " << *index << "\n";
    return Yes(restored);
  }
  return WithProgress("restored", [&](const OnProgress& on_progress) {
    return RestoreBackup(arguments.path, node, on_progress, TaskOptionsOf(arguments));
  });
}

Answer ShowLog(const Arguments& arguments) {
  const absl::StatusOr<uint32_t> kinds = ParseKinds(arguments.words);
  if (!kinds.ok()) return kinds.status();
  engine::Glob keys(arguments.key.empty() ? "*" : arguments.key, /*text_bytes_max=*/UINT32_MAX);
  const auto range = ReadLogHistory(arguments.path, *kinds, [&](const LoggedChange& change) {
    const bool concerns_all_keys =
        change.kind == ChangeKind::kFlushed || change.kind == ChangeKind::kSwapped;
    if (!concerns_all_keys && !keys.Matches(change.key)) return;
    std::cout << change.index << "\t"
              << std::ranges::find(kLoggedKinds, change.kind, &NamedKind::kind)->name << "\t"
              << change.database << "\t" << Printable(std::string(change.key)) << "\t"
              << Abridged(change.element) << (change.element.empty() ? "" : " ")
              << Abridged(change.value) << "\n";
  });
  if (!range.ok()) return range.status();
  std::cout << "can be restored to any index from " << range->oldest << " to " << range->newest
            << "\n";
  return true;
}

Answer Import(Client& client, const Arguments& arguments) {
  ImportOptions options{arguments.dry_run, arguments.skip_unsupported};
  const absl::StatusOr<NodeStatus> master = client.status();
  const bool refuses_quorum = master.ok() && master->failover_mode == FailoverMode::kAvailable;
  options.ack = arguments.ack.value_or(refuses_quorum ? Ack::kMemory : Ack::kDefault);
  if (arguments.timeout) options.timeout = *arguments.timeout;
  options.on_unsupported = [](const RdbUnsupported& part) {
    std::cout << "unsupported: " << part.ToString() << std::endl;
  };
  return WithRdbProgress(options.dry_run ? "checked" : "imported", [&](const OnRdbProgress& show) {
    options.on_progress = show;
    return ImportRdb(client, arguments.path, options);
  });
}

Answer Export(Client& client, const Arguments& arguments) {
  return WithRdbProgress("exported", [&](const OnRdbProgress& show) {
    return ExportRdb(client, arguments.path,
                     {arguments.rdb_version, arguments.other, show, arguments.skip_unsupported});
  });
}

Answer CountDropped(Client& client, const Arguments&) {
  std::vector<Row> rows = {{"NAME", "WRITES", "BYTES", "UNREAD", "FILE"}};
  for (const TopologyNode& node : client.topology().nodes) {
    const auto dropped = DroppedBy(client, node.name);
    if (dropped.ok()) {
      rows.insert(rows.end(), dropped->begin(), dropped->end());
    } else {
      rows.push_back({node.name, "?", "?", "?", std::string(dropped.status().message())});
    }
  }
  std::cout << Table(rows);
  return true;
}

Answer ShowDropped(const Arguments& arguments) {
  const auto print = [](const DroppedWrite& write) {
    std::cout << write.position.epoch << "/" << write.position.index << "\t" << NameOf(write.kind)
              << (write.kind == DroppedWrite::Kind::kPatched ? "@" + std::to_string(write.offset)
                                                             : "")
              << (write.forwarded ? ",forwarded\t" : "\t") << write.database << "\t"
              << Printable(write.key) << "\t"
              << (write.kind == DroppedWrite::Kind::kElement ? TextOf(write.element) : "")
              << Printable(write.value) << "\n";
  };
  return Yes(ReadDroppedWrites(arguments.path, print, TaskOptionsOf(arguments)));
}

}  // namespace vigil::cli
