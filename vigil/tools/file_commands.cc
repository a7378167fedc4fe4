// The commands for backups, and for the files of dropped writes.
#include <chrono>
#include <future>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "vigil/backup.h"
#include "vigil/dropped_writes.h"
#include "vigil/tools/commands.h"
#include "vigil/tools/terminal.h"

namespace vigil::cli {
namespace {

WorkOptions WorkOf(const Arguments& arguments) {
  return {.timeout = arguments.timeout.value_or(WorkOptions{}.timeout)};
}

// Runs `work`, which takes an OnWork, and describes the backup that it returns.
Answer WithProgress(const char* done, const auto& work) {
  const absl::StatusOr<BackupInfo> info = [&] {
    ProgressLine progress;
    return work([&](const WorkStatus& status) { progress.Show(status); });
  }();
  if (!info.ok()) return info.status();
  std::cout << done << ": "
            << (info->group.empty() ? "a private store"
                                    : "group " + info->group)
            << ", epoch " << info->position.epoch << ", index "
            << info->position.index << ", " << info->files << " files, "
            << Bytes(info->bytes) << "\n";
  return true;
}

const char* NameOf(DroppedWrite::Kind kind) {
  switch (kind) {
    case DroppedWrite::Kind::kSet:
      return "set";
    case DroppedWrite::Kind::kDeleted:
      return "deleted";
    case DroppedWrite::Kind::kExpired:
      return "expired";
    case DroppedWrite::Kind::kEvicted:
      return "evicted";
    case DroppedWrite::Kind::kFlushed:
      return "flushed";
    case DroppedWrite::Kind::kSwapped:
      return "swapped";
  }
  return "?";
}

}  // namespace

Answer MakeBackup(Client& client, const Arguments& arguments) {
  const absl::StatusOr<NodeStatus> chosen = client.Status(arguments.node);
  if (!chosen.ok()) return chosen.status();
  const std::string& node = chosen->server.node_id;
  auto made = std::async(std::launch::async, [&] {
    return client.Backup(node, arguments.path, WorkOf(arguments).timeout);
  });
  for (ProgressLine progress; made.wait_for(std::chrono::milliseconds(250)) !=
                              std::future_status::ready;) {
    const NodeStatus status = client.Status(node).value_or(NodeStatus{});
    for (const WorkStatus& work : status.works) {
      if (work.what == "backup") progress.Show(work);
    }
  }
  if (absl::Status status = made.get(); !status.ok()) return status;
  std::cout << "backed up to " << arguments.path << " on the machine of "
            << node << "\n";
  return true;
}

Answer Verify(const Arguments& arguments) {
  return WithProgress("intact", [&](const OnWork& on_work) {
    return VerifyBackup(arguments.path, on_work, WorkOf(arguments));
  });
}

Answer Restore(const Arguments& arguments) {
  Options node{.group = arguments.client.group,
               .node_id = arguments.node,
               .data_dir = arguments.other};
  for (const std::string& member : arguments.words) {
    const size_t equals = member.find('=');
    if (equals == std::string::npos)
      return absl::InvalidArgumentError(
          absl::StrCat("--member is '", member, "'; allowed: NAME=HOST:PORT"));
    node.members.push_back(
        {member.substr(0, equals), member.substr(equals + 1)});
  }
  return WithProgress("restored", [&](const OnWork& on_work) {
    return RestoreBackup(arguments.path, node, on_work, WorkOf(arguments));
  });
}

Answer CountDropped(Client& client, const Arguments&) {
  std::vector<Row> rows = {
      {"NAME", "WRITES", "BYTES", "UNREAD", "LATEST FILE"}};
  for (const TopologyNode& node : client.topology().nodes) {
    const absl::StatusOr<NodeStatus> s = client.Status(node.name);
    rows.push_back(!s.ok() ? Row{node.name, "not in reach"}
                           : Row{node.name, absl::StrCat(s->dropped_writes),
                                 Bytes(s->dropped_bytes),
                                 absl::StrCat(s->dropped_records_unread),
                                 s->dropped_file});
  }
  std::cout << Table(rows);
  return true;
}

Answer ShowDropped(const Arguments& arguments) {
  const auto print = [](const DroppedWrite& write) {
    std::cout << write.position.epoch << "/" << write.position.index << "\t"
              << NameOf(write.kind) << (write.forwarded ? ",forwarded\t" : "\t")
              << write.database << "\t" << Printable(write.key) << "\t"
              << Printable(write.value) << "\n";
  };
  return Yes(ReadDroppedWrites(arguments.path, print, WorkOf(arguments)));
}

}  // namespace vigil::cli
