#include "vigil/redis/aof.h"

#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "engine/base/input_file.h"
#include "engine/base/text_file.h"
#include "engine/command/acks.h"
#include "vigil/redis/client/socket.h"
#include "vigil/redis/replica/command_replayer.h"

namespace vigil {
namespace redis {
namespace {

absl::StatusOr<std::vector<std::string>> ListAofFiles(const std::string& path) {
  if (!path.ends_with(".manifest")) return std::vector{path};
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  if (!text.ok()) return absl::NotFoundError(text.status().message());
  auto files = ParseAofManifest(*text);
  if (!files.ok()) return files;
  for (std::string& file : *files) file = std::filesystem::path(path).replace_filename(file);
  return files;
}

// Loads Redis' append-only files into a store. The store records the progress (its SourceOffset) as
// a byte offset within the current file.
class AofLoader {
 public:
  AofLoader(ExternalReplica& external_replica, const AofOptions& options)
      : external_replica_(external_replica), options_(options) {}

  absl::StatusOr<AofReport> Load(const std::vector<std::string>& paths) {
    for (const std::string& path : paths) {
      const InputFile file = OpenInputFile(path);
      if (file == nullptr) return absl::NotFoundError(SystemError(path).message());
      if (absl::Status s = LoadPreamble(*file, paths.size() == 1); !s.ok())
        return absl::Status(s.code(), absl::StrCat(path, ": ", s.message()));
      const bool may_be_torn = options_.allow_torn_tail && &path == &paths.back();
      if (absl::Status s = Replay(*file, may_be_torn); !s.ok())
        return absl::Status(s.code(),
                            absl::StrCat(path, ", at offset ", offset(), ": ", s.message()));
    }
    return report_;
  }

 private:
  uint64_t offset() const { return external_replica_.source_offset().point.offset; }

  // Loads the RDB data at the start of `file`, if there is any. A single file is taken to be from
  // Redis 6, because Redis 7 and later write at least two files.
  absl::Status LoadPreamble(std::FILE& file, bool is_only_file) {
    const int first = std::ungetc(std::fgetc(&file), &file);
    if (first == 'R' || first == 'V') {  // RDB data begins with "REDIS" or "VALKEY".
      const absl::Status loaded = external_replica_.LoadRdb(
          file, {.on_unsupported = options_.on_unsupported, .on_progress = options_.on_progress});
      if (!loaded.ok()) return loaded;
    }
    return external_replica_.MoveTo({.phase = SourceOffset::kLoading,
                                     .point = {.offset = static_cast<uint64_t>(std::ftell(&file))},
                                     .from_redis_6 = is_only_file});
  }

  absl::Status Replay(std::FILE& file, bool may_be_torn) {
    CommandStream stream;
    std::vector<char> block(1 << 20);
    while (const size_t size = std::fread(block.data(), 1, block.size(), &file)) {
      stream.Append({block.data(), size});
      absl::Status status = ApplyWholeUnits(stream);
      if (status.ok() && options_.on_progress) status = options_.on_progress({.bytes = offset()});
      if (!status.ok()) return status;
    }
    if (std::ferror(&file)) return absl::DataLossError("it cannot be read");
    if (!stream.is_within_unit()) return absl::OkStatus();
    if (!may_be_torn) return absl::DataLossError("it ends within a command or a transaction");
    report_.torn_bytes = std::ftell(&file) - offset();
    return absl::OkStatus();
  }

  absl::Status ApplyWholeUnits(CommandStream& stream) {
    std::vector<Unit> singles;
    auto unit = stream.Next();
    for (; unit.ok() && *unit; unit = stream.Next()) {
      // Apply each command separately. Nobody reads the store yet, so a MULTI block need not be
      // atomic, and need not fit into one log record.
      for (CommandWords& words : (*unit)->commands)
        singles.emplace_back().commands.push_back(std::move(words));
      if ((*unit)->commands.empty()) singles.emplace_back();
      singles.back().bytes = (*unit)->bytes;
      report_.commands += (*unit)->commands.size();
    }
    const absl::Status applied = replayer_.Apply(std::move(singles));
    if (absl::IsUnimplemented(applied))
      return absl::UnimplementedError(absl::StrCat(
          applied.message(),
          ". Send Redis BGREWRITEAOF, so that its files hold data in place of commands"));
    return applied.ok() ? unit.status() : applied;
  }

  ExternalReplica& external_replica_;
  const AofOptions& options_;
  CommandReplayer replayer_{external_replica_};
  AofReport report_;
};

}  // namespace
}  // namespace redis

absl::StatusOr<AofReport> LoadAof(Node& node, const std::string& path, const AofOptions& options) {
  const auto files = redis::ListAofFiles(path);
  if (!files.ok()) return files.status();
  const auto present = redis::SourceOffset::Of(node);
  if (!present.ok()) return present.status();
  if (present->phase == redis::SourceOffset::kFollowing || !present->source.empty())
    return absl::FailedPreconditionError("the store follows another system");
  redis::ExternalReplica external_replica(node, *present, {});
  if (absl::Status s = external_replica.BeginLoading(); !s.ok()) return s;
  const auto report = redis::AofLoader(external_replica, options).Load(*files);
  const absl::Status ended = external_replica.Write(
      [&](Transaction& data, redis::SourceOffset& next) {
        next = {};
        return report.ok() ? absl::OkStatus() : redis::DeleteCopy(data);
      },
      internal::AckForBoth(Ack::kQuorum, internal::kOfferedAck));
  if (report.ok() && !ended.ok()) return ended;
  return report;
}

}  // namespace vigil
