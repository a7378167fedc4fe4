// Implements RedisFollower. The follower keeps a replication link to Redis (MasterLink) running
// while its node is the master of a group that copies that Redis.
#include "vigil/redis/follower.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "engine/base/input_file.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "vigil/internal/hooks.h"
#include "vigil/reason.h"
#include "vigil/redis/client/openssl_resp_client.h"
#include "vigil/redis/client/socket.h"
#include "vigil/redis/replica/command_replayer.h"

namespace vigil {
namespace redis {
namespace {

// The pause between connection attempts, and the longest interval between two acknowledgements.
// Redis uses the same value.
constexpr absl::Duration kFollowPeriod = absl::Seconds(1);
// A full sync costs Redis a fork. So the pause before each further full sync doubles, up to this
// limit.
constexpr absl::Duration kResyncPauseMax = absl::Minutes(10);
// Once a link has lasted this long, the pause before a full sync is reset to kFollowPeriod.
constexpr absl::Duration kStableLinkTime = absl::Hours(1);

bool NeedsFullSync(const absl::Status& end_of_link) {
  return absl::IsOutOfRange(end_of_link) || absl::IsUnimplemented(end_of_link);
}

// One connection to the Redis server that a store follows. MasterLink does the I/O for the protocol
// state machine Psync.
//
//   socket ─▶ Psync ─┬─ snapshot ─▶ a temporary file ─▶ LoadSnapshot ─┬─▶ ExternalReplica
//                    └─ units ───────────────────────▶ CommandReplayer┘
//
// The store keeps its former copy until all of the snapshot has arrived, and has been checked.
//
// Thread-safety: used by one thread only.
// Lifetime: the objects passed to the constructor must outlive the link.
class MasterLink {
 public:
  // Called with a log message when the link enters a new phase. `linked` is true if Redis' writes
  // are now arriving.
  using Report = std::function<void(const std::string& message, bool linked)>;
  using OnUnsupported = std::function<void(const RdbUnsupported&)>;

  MasterLink(RespClient& redis, ExternalReplica& external_replica,
             const RedisFollowerOptions& options, Report report, OnUnsupported on_unsupported)
      : redis_(redis),
        external_replica_(external_replica),
        report_(std::move(report)),
        on_unsupported_(std::move(on_unsupported)),
        psync_(external_replica.source_offset().point, options.announced_host,
               options.announced_port) {}

  // Replicates until the link fails, and returns the reason. Two codes have a special meaning:
  //   kOutOfRange     the command stream cannot be applied any further, but a full sync would help
  //   kUnimplemented  the store cannot load the snapshot, so no further attempt would help
  absl::Status Run() {
    constexpr absl::Duration kReplicationTimeout =
        absl::Minutes(1);  // The default of Redis' repl-timeout.
    absl::Status status = redis_.Send(psync_.FirstRequest());
    for (absl::Duration idle_time; status.ok();) {
      const absl::StatusOr<std::string_view> bytes = redis_.ReadBytes();
      if (!bytes.ok()) return bytes.status();
      idle_time = bytes->empty() ? idle_time + redis_.timeout() : absl::ZeroDuration();
      if (idle_time >= kReplicationTimeout)
        return absl::UnavailableError("Redis has been silent for a minute");
      status = Take(psync_.Receive(*bytes));
    }
    return status;
  }

 private:
  absl::Status Take(Psync::Step step) {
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
    // Acknowledge after every read. This also answers REPLCONF GETACK.
    if (psync_.is_streaming())
      step.request += Psync::Acknowledgement(external_replica_.source_offset().point.offset);
    return redis_.Send(step.request);
  }

  absl::Status Spool(std::string_view bytes) {
    if (bytes.empty()) return absl::OkStatus();
    if (snapshot_ == nullptr) {
      report_("receiving a snapshot", false);
      std::filesystem::path folder = external_replica_.node().admin().GetOptions().data_dir;
      if (std::error_code unused; folder.empty())
        folder = std::filesystem::temp_directory_path(unused);
      std::string path = folder / "redis-snapshot-XXXXXX";
      Descriptor file(mkostemp(path.data(), O_CLOEXEC));
      if (file.get() >= 0 && unlink(path.c_str()) == 0) snapshot_.reset(fdopen(file.get(), "w+"));
      if (snapshot_ == nullptr) return SystemError(path);
      file.Release();
    }
    if (std::fwrite(bytes.data(), bytes.size(), 1, snapshot_.get()) != 1 ||
        std::fflush(snapshot_.get()) != 0)
      return SystemError("cannot store the snapshot");
    return absl::OkStatus();
  }

  absl::Status LoadSnapshot() {
    const InputFile file = std::move(snapshot_);
    if (file == nullptr) return absl::DataLossError("the snapshot is empty");
    ImportOptions options{.dry_run = true, .on_unsupported = on_unsupported_};
    options.on_progress = [this, is_alive = true](const RdbProgress&) mutable {
      // Redis accepts an empty line as a keep-alive. Loading continues if the send fails, because
      // the copy matters even more if Redis has died.
      is_alive = is_alive && redis_.Send("\n").ok();
      return external_replica_.is_cancelled() ? absl::CancelledError("") : absl::OkStatus();
    };
    const absl::Status checked = external_replica_.LoadRdb(*file, options);
    // Do not retry an unusable snapshot, because each attempt costs Redis a fork.
    if (absl::IsFailedPrecondition(checked) || absl::IsDataLoss(checked))
      return absl::UnimplementedError(checked.message());
    if (!checked.ok()) return checked;
    if (absl::Status s = external_replica_.BeginLoading(); !s.ok()) return s;
    const absl::Status loaded =
        external_replica_.LoadRdb(*file, {.on_progress = options.on_progress});
    return absl::IsInvalidArgument(loaded) ? absl::UnimplementedError(loaded.message()) : loaded;
  }

  absl::Status Start(const ReplicationPoint& point, bool is_full) {
    if (is_full) {
      if (absl::Status s = LoadSnapshot(); !s.ok()) return s;
    }
    SourceOffset next = external_replica_.source_offset();
    next.phase = SourceOffset::kFollowing;
    next.point = point;
    const absl::Status moved = external_replica_.MoveTo(next);
    if (moved.ok())
      report_(
          absl::StrCat(is_full ? "loaded the snapshot" : "resumed", " at offset ", point.offset),
          true);
    return moved;
  }

  RespClient& redis_;
  ExternalReplica& external_replica_;
  const Report report_;
  const OnUnsupported on_unsupported_;
  Psync psync_;
  CommandReplayer replayer_{external_replica_};
  InputFile snapshot_;
};

class Follower final : public RedisFollower {
 public:
  Follower(Node& node, const RedisFollowerOptions& options)
      : node_(node),
        options_(options),
        roles_(node.OnRole([this](const RoleView& role) { OnRole(role); })) {}
  ~Follower() override {
    roles_.Cancel();
    CancelRun();
  }

  absl::Status Follow(const std::string& source) override {
    if (!Endpoint::Parse(source))
      return absl::InvalidArgumentError("source is '" + source + "'; allowed: host:port");
    return Change([&](Transaction& data) {
      SourceOffset source_offset = SourceOffset::In(data);
      if (source_offset.phase == SourceOffset::kOff) {
        if (absl::Status s = CheckEmpty(node_, data); !s.ok()) return s;
        source_offset.phase = SourceOffset::kLoading;
      }
      source_offset.source = source;
      return source_offset.StoreIn(data);
    });
  }

  absl::Status Promote() override {
    return Change([](Transaction& data) {
      const SourceOffset source_offset = SourceOffset::In(data);
      if (source_offset.phase != SourceOffset::kLoading && !source_offset.stopped)
        return SourceOffset().StoreIn(data);
      return absl::FailedPreconditionError(
          "the copy of Redis' data is incomplete until a full sync succeeds");
    });
  }

  void SetOptions(const RedisFollowerOptions& options) override {
    const MutexLock lock(mutex_);
    options_ = options;
  }

  RedisFollowerStatus status() const override {
    const SourceOffset source_offset = SourceOffset::Of(node_).value_or(SourceOffset());
    if (source_offset.source.empty()) return {};
    const MutexLock lock(mutex_);
    return {.source = source_offset.source,
            .has_copy = source_offset.phase == SourceOffset::kFollowing,
            .offset = source_offset.point.offset,
            .linked = !unlinked_at_,
            .unlinked_for = unlinked_at_ ? clock_.Mono() - *unlinked_at_ : absl::ZeroDuration(),
            .error = error_,
            .stopped = source_offset.stopped || NeedsFullSync(error_)};
  }

 private:
  absl::Status Change(Transaction::Body body) {
    const Ack ack =
        node_.admin().GetOptions().data_dir.empty() ? Ack::kQuorum : Ack::kQuorumDurable;
    absl::Status changed = Hooks(node_).UpdateFromSource(body, {.ack = ack}).status();
    // Restart the link to Redis unless the change was refused outright. After an error such as a
    // timeout, the change may still have been applied.
    if (!absl::IsFailedPrecondition(changed)) changed.Update(Restart());
    return changed;
  }

  // Cancels the current Run(), and returns the stop token for the next Run().
  std::stop_token CancelRun(const std::optional<RoleView>& role = {}) {
    const std::stop_source next;
    std::stop_source former;
    {
      const MutexLock lock(mutex_);
      former = std::exchange(run_, next);
      role_of_run_ = role;
      SetLink(false, absl::OkStatus());
    }
    former.request_stop();
    cancelled_.Notify();
    return next.get_token();
  }

  // Restarts the link when the node's role changes. The first call only reports the initial role.
  // That call may come late, and must then not interrupt a link that was started in the same role.
  void OnRole(const RoleView& role) {
    if (const MutexLock lock(mutex_);
        !std::exchange(has_initial_role_, true) && role == role_of_run_)
      return;
    Restart().IgnoreError();
  }

  absl::Status Restart() {
    const std::stop_token run = CancelRun(node_.role());
    if (!ToFollow()) return absl::OkStatus();
    return thread_.TryPost([this, run] { Run(run); });
  }

  // Returns the source offset from which this node should follow Redis, or nullopt if the node has
  // nothing to follow. An error means that the source offset cannot be read yet.
  std::optional<absl::StatusOr<SourceOffset>> ToFollow() const {
    if (node_.role().role != NodeRole::kMaster) return std::nullopt;
    absl::StatusOr<SourceOffset> source_offset = SourceOffset::Of(node_);
    if (source_offset.ok() && source_offset->source.empty()) return std::nullopt;
    return source_offset;
  }

  void Run(const std::stop_token& run) {
    absl::Duration resync_pause = kFollowPeriod;
    for (uint64_t seen = cancelled_.Seen(); !run.stop_requested(); seen = cancelled_.Seen()) {
      const auto source_offset = ToFollow();
      if (!source_offset) return;
      const MonoTime began = clock_.Mono();
      const absl::Status ended =
          source_offset->ok() ? RunLink(**source_offset, run) : source_offset->status();
      const auto report = [&](const std::string& next) {
        Report(run, absl::StrCat(ended.message(), "; ", next), false, ended);
      };
      if (absl::IsUnimplemented(ended)) return report("stopped");
      if (clock_.Mono() - began > kStableLinkTime) resync_pause = kFollowPeriod;
      absl::Duration pause = kFollowPeriod;
      if (absl::IsOutOfRange(ended)) {
        pause = std::exchange(resync_pause, std::min(2 * resync_pause, kResyncPauseMax));
        report("a full sync follows in " + absl::FormatDuration(pause));
      } else if (source_offset->ok()) {
        report("trying again");
      }
      cancelled_.WaitPast(seen, clock_.Mono() + pause);
    }
  }

  absl::Status RunLink(const SourceOffset& source_offset, const std::stop_token& run) try {
    const RedisFollowerOptions options = GetOptions();
    auto source = RespClient::Open(Endpoint::Parse(source_offset.source).value_or(Endpoint{}),
                                   {options.user, options.password, options.tls}, {kFollowPeriod});
    if (!source.ok()) return source.status();
    const std::stop_callback interrupt(run, [&] { source->Interrupt(); });
    ExternalReplica external_replica(node_, source_offset, run);
    const auto report = [&](const std::string& message, bool linked) {
      Report(run, source_offset.source + ": " + message, linked, absl::OkStatus());
    };
    const auto warn = [this](const RdbUnsupported& part) {
      Log(LogSeverity::kWarning, "not supported: " + part.ToString());
    };
    const absl::Status ended = MasterLink(*source, external_replica, options, report, warn).Run();
    if (!NeedsFullSync(ended)) return ended;
    SourceOffset last = external_replica.source_offset();
    last.point.id.clear();
    last.stopped = true;
    const absl::Status noted = external_replica.MoveTo(last);
    return noted.ok() ? ended : noted;
  } catch (const std::bad_alloc&) {
    return absl::ResourceExhaustedError("out of memory");
  }

  void Report(const std::stop_token& run, const std::string& message, bool linked,
              const absl::Status& error) {
    {
      const MutexLock lock(mutex_);
      if (run != run_.get_token() || (!error.ok() && error == error_)) return;
      SetLink(linked, error);
    }
    Log(error.ok() ? LogSeverity::kNotice : LogSeverity::kWarning, message);
  }

  void Log(LogSeverity severity, const std::string& message) const {
    try {
      if (const auto logger = GetOptions().logger) logger(severity, "Following Redis: " + message);
    } catch (...) {
      // If the logger throws, the line is dropped, as with Options::logger.
    }
  }

  void SetLink(bool linked, const absl::Status& error) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    unlinked_at_ = linked ? std::nullopt : std::optional(unlinked_at_.value_or(clock_.Mono()));
    error_ = error;
  }

  RedisFollowerOptions GetOptions() const {
    const MutexLock lock(mutex_);
    return options_;
  }

  Node& node_;
  const SystemClock clock_{};
  mutable Mutex mutex_;
  RedisFollowerOptions options_ ABSL_GUARDED_BY(mutex_);
  std::stop_source run_ ABSL_GUARDED_BY(mutex_);
  std::optional<RoleView> role_of_run_ ABSL_GUARDED_BY(mutex_);
  bool has_initial_role_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<MonoTime> unlinked_at_ ABSL_GUARDED_BY(mutex_) = clock_.Mono();
  absl::Status error_ ABSL_GUARDED_BY(mutex_);
  Signal cancelled_;
  // Declared last, because their callbacks use all the other members.
  Executor thread_{{.thread = "vigil-follow"}};
  Subscription roles_;
};

}  // namespace
}  // namespace redis

std::unique_ptr<RedisFollower> RedisFollower::Attach(Node& node,
                                                     const RedisFollowerOptions& options) {
  return std::make_unique<redis::Follower>(node, options);
}

}  // namespace vigil
