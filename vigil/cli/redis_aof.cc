// `vigil-cli import` for Redis' append-only files. The commands in such files expect an empty
// store, so they are replayed in a private store in this process.
//
//   files ─▶ a private store ─▶ a temporary RDB file ─▶ the group
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <string>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/aof.h"

namespace vigil::cli {
namespace {

absl::Status ConvertToRdb(const std::string& aof, const std::string& rdb, OptionTexts group) {
  Options alone;
  if (!absl::SimpleAtoi(group["databases"], &alone.databases) ||
      !absl::SimpleAtoi(group["max_value_bytes"], &alone.max_value_bytes))
    return absl::InternalError("the node did not report its databases and max_value_bytes");
  const auto store = Node::Open(alone);
  if (!store.ok()) return store.status();
  ProgressLine progress;
  AofOptions options;
  options.on_unsupported = [](const RdbUnsupported& part) {
    std::cout << "unsupported: " << part.ToString() << std::endl;
  };
  options.on_progress = [&](const RdbProgress& so_far) {
    progress.Show({.what = "replaying", .bytes = so_far.bytes});
    return absl::OkStatus();
  };
  const absl::StatusOr<AofReport> report = LoadAof(**store, aof, options);
  if (!report.ok()) return report.status();
  if (report->torn_bytes > 0)
    std::cout << "left out: an unfinished command of " << Bytes(report->torn_bytes)
              << " at the end\n";
  // An export fails if expired keys are deleted while it runs. So mark the store as an external
  // replica, which never deletes expired keys.
  const auto freeze = [](Transaction& data) {
    return SetExternalReplica(data, {ExternalReplicaState::Phase::kFollowing});
  };
  const auto frozen = Hooks(**store).UpdateFromSource(freeze, {});
  return frozen.ok() ? ExportRdb(**store, rdb).status() : frozen.status();
}

}  // namespace

Answer ImportAof(Client& client, const Arguments& arguments) {
  if (arguments.skip_unsupported)
    return absl::InvalidArgumentError(
        "--skip-unsupported needs an RDB file, because later commands may depend on any key");
  const absl::StatusOr<OptionTexts> group = client.admin().ConfigGet();
  if (!group.ok()) return group.status();
  std::error_code ignored;
  std::string folder = std::filesystem::temp_directory_path(ignored) / "vigil-import-XXXXXX";
  if (mkdtemp(folder.data()) == nullptr) return absl::InternalError("cannot create " + folder);
  const absl::Cleanup remove = [&] { std::filesystem::remove_all(folder, ignored); };
  Arguments converted = arguments;
  converted.path = folder + "/dump.rdb";
  if (auto s = ConvertToRdb(arguments.path, converted.path, *group); !s.ok()) return s;
  return Import(client, converted);
}

}  // namespace vigil::cli
