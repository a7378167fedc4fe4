#include "vigil/redis/replica/master_link.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "vigil/reason.h"
#include "vigil/redis/client/socket.h"

namespace vigil::redis {

MasterLink::MasterLink(RespClient& redis, ExternalReplica& external_replica,
                       const RedisFollowerOptions& options, Report report,
                       OnUnsupported on_unsupported)
    : redis_(redis),
      external_replica_(external_replica),
      report_(std::move(report)),
      on_unsupported_(std::move(on_unsupported)),
      psync_(external_replica.source_offset().point, options.announced_host,
             options.announced_port) {}

absl::Status MasterLink::Run() {
  constexpr absl::Duration kSilenceMax =
      absl::Minutes(1);  // Redis' repl-timeout
  absl::Status status = redis_.Send(psync_.FirstRequest());
  for (absl::Duration silence; status.ok();) {
    const absl::StatusOr<std::string_view> bytes = redis_.ReadBytes();
    if (!bytes.ok()) return bytes.status();
    silence =
        bytes->empty() ? silence + redis_.timeout() : absl::ZeroDuration();
    if (silence >= kSilenceMax)
      return absl::UnavailableError("Redis has been silent for a minute");
    status = Take(psync_.Receive(*bytes));
  }
  return status;
}

absl::Status MasterLink::Take(Psync::Step step) {
  if (absl::Status s = Spool(step.snapshot); !s.ok()) return s;
  if (step.start) {
    if (absl::Status s = Start(*step.start, step.is_full); !s.ok()) return s;
  }
  const absl::Status applied = replayer_.Apply(std::move(step.units));
  if (absl::IsUnimplemented(applied) || ReasonOf(applied) == Reason::kTooLarge)
    return absl::OutOfRangeError(applied.message());
  if (!applied.ok()) return applied;
  if (!step.status.ok() && psync_.is_streaming())
    return absl::OutOfRangeError(step.status.message());
  if (!step.status.ok()) return step.status;
  // After each read, which also answers REPLCONF GETACK.
  if (psync_.is_streaming())
    step.request +=
        Psync::Acknowledgement(external_replica_.source_offset().point.offset);
  return redis_.Send(step.request);
}

absl::Status MasterLink::Spool(std::string_view bytes) {
  if (bytes.empty()) return absl::OkStatus();
  if (snapshot_ == nullptr) {
    report_("receiving a snapshot", false);
    std::filesystem::path folder =
        external_replica_.node().admin().GetOptions().data_dir;
    if (std::error_code unused; folder.empty())
      folder = std::filesystem::temp_directory_path(unused);
    std::string path = folder / "redis-snapshot-XXXXXX";
    Descriptor file(mkostemp(path.data(), O_CLOEXEC));
    if (file.get() >= 0 && unlink(path.c_str()) == 0)
      snapshot_.reset(fdopen(file.get(), "w+"));
    if (snapshot_ == nullptr) return SystemError(path);
    file.Release();
  }
  if (std::fwrite(bytes.data(), bytes.size(), 1, snapshot_.get()) != 1 ||
      std::fflush(snapshot_.get()) != 0)
    return SystemError("cannot store the snapshot");
  return absl::OkStatus();
}

absl::Status MasterLink::LoadSnapshot() {
  const InputFile file = std::move(snapshot_);
  if (file == nullptr) return absl::DataLossError("the snapshot is empty");
  ImportOptions options{.dry_run = true, .on_unsupported = on_unsupported_};
  options.on_progress = [this, is_alive = true](const RdbProgress&) mutable {
    // Redis takes an empty line for a sign of life. If it has died, the copy matters all the more.
    is_alive = is_alive && redis_.Send("\n").ok();
    return external_replica_.is_cancelled() ? absl::CancelledError("")
                                            : absl::OkStatus();
  };
  const absl::Status checked = external_replica_.LoadRdb(*file, options);
  // Each attempt costs Redis a fork.
  if (absl::IsFailedPrecondition(checked) || absl::IsDataLoss(checked))
    return absl::UnimplementedError(checked.message());
  if (!checked.ok()) return checked;
  if (absl::Status s = external_replica_.BeginLoading(); !s.ok()) return s;
  const absl::Status loaded =
      external_replica_.LoadRdb(*file, {.on_progress = options.on_progress});
  return absl::IsInvalidArgument(loaded)
             ? absl::UnimplementedError(loaded.message())
             : loaded;
}

absl::Status MasterLink::Start(const ReplicationPoint& point, bool is_full) {
  if (is_full) {
    if (absl::Status s = LoadSnapshot(); !s.ok()) return s;
  }
  SourceOffset next = external_replica_.source_offset();
  next.phase = SourceOffset::kFollowing;
  next.point = point;
  const absl::Status moved = external_replica_.MoveTo(next);
  if (moved.ok())
    report_(absl::StrCat(is_full ? "loaded the snapshot" : "resumed",
                         " at offset ", point.offset),
            true);
  return moved;
}

}  // namespace vigil::redis
