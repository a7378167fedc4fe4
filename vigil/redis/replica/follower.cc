// RedisFollower: keeps a MasterLink running while its node is the master of an external replica.
#include "vigil/redis/follower.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/base/signal.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/replica/master_link.h"

namespace vigil {
namespace redis {
namespace {

// Between two attempts to connect, and at most between two acknowledgements. As in Redis.
constexpr absl::Duration kFollowPeriod = absl::Seconds(1);
// A full sync costs Redis a fork. So the pause before one doubles each time, up to this.
constexpr absl::Duration kResyncPauseMax = absl::Minutes(10);
// After a link that has lasted so long, the pause is short again.
constexpr absl::Duration kStableLinkTime = absl::Hours(1);

bool NeedsFullSync(const absl::Status& end_of_link) {
  return absl::IsOutOfRange(end_of_link) || absl::IsUnimplemented(end_of_link);
}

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
      return absl::InvalidArgumentError("source is '" + source +
                                        "'; allowed: host:port");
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
      if (source_offset.phase != SourceOffset::kLoading &&
          !source_offset.stopped)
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
    const SourceOffset source_offset =
        SourceOffset::Of(node_).value_or(SourceOffset());
    if (source_offset.source.empty()) return {};
    const MutexLock lock(mutex_);
    return {.source = source_offset.source,
            .has_copy = source_offset.phase == SourceOffset::kFollowing,
            .offset = source_offset.point.offset,
            .linked = !unlinked_at_,
            .unlinked_for = unlinked_at_ ? clock_.Mono() - *unlinked_at_
                                         : absl::ZeroDuration(),
            .error = error_,
            .stopped = source_offset.stopped || NeedsFullSync(error_)};
  }

 private:
  absl::Status Change(Transaction::Body body) {
    const Ack ack = node_.admin().GetOptions().data_dir.empty()
                        ? Ack::kQuorum
                        : Ack::kQuorumDurable;
    absl::Status changed =
        Hooks(node_).UpdateFromSource(body, {.ack = ack}).status();
    // After a time-out it may be applied, too.
    if (!absl::IsFailedPrecondition(changed)) changed.Update(Restart());
    return changed;
  }

  // Returns the token of the next run.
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

  // The first call only tells the present role. If it comes late, it must not break a link.
  void OnRole(const RoleView& role) {
    if (const MutexLock lock(mutex_);
        !std::exchange(told_role_, true) && role == role_of_run_)
      return;
    Restart().IgnoreError();
  }

  absl::Status Restart() {
    const std::stop_token run = CancelRun(node_.role());
    if (!ToFollow()) return absl::OkStatus();
    return thread_.TryPost([this, run] { Run(run); });
  }

  // nullopt: this node has nothing to do. An error: that is not known yet.
  std::optional<absl::StatusOr<SourceOffset>> ToFollow() const {
    if (node_.role().role != NodeRole::kMaster) return std::nullopt;
    absl::StatusOr<SourceOffset> source_offset = SourceOffset::Of(node_);
    if (source_offset.ok() && source_offset->source.empty())
      return std::nullopt;
    return source_offset;
  }

  void Run(const std::stop_token& run) {
    absl::Duration resync_pause = kFollowPeriod;
    for (uint64_t seen = cancelled_.Seen(); !run.stop_requested();
         seen = cancelled_.Seen()) {
      const auto source_offset = ToFollow();
      if (!source_offset) return;
      const MonoTime began = clock_.Mono();
      const absl::Status ended = source_offset->ok()
                                     ? RunLink(**source_offset, run)
                                     : source_offset->status();
      const auto report = [&](const std::string& next) {
        Report(run, absl::StrCat(ended.message(), "; ", next), false, ended);
      };
      if (absl::IsUnimplemented(ended)) return report("stopped");
      if (clock_.Mono() - began > kStableLinkTime) resync_pause = kFollowPeriod;
      absl::Duration pause = kFollowPeriod;
      if (absl::IsOutOfRange(ended)) {
        pause = std::exchange(resync_pause,
                              std::min(2 * resync_pause, kResyncPauseMax));
        report("a full sync follows in " + absl::FormatDuration(pause));
      } else if (source_offset->ok()) {
        report("trying again");
      }
      cancelled_.WaitPast(seen, clock_.Mono() + pause);
    }
  }

  absl::Status RunLink(const SourceOffset& source_offset,
                       const std::stop_token& run) try {
    const RedisFollowerOptions options = GetOptions();
    auto source = RespClient::Open(
        Endpoint::Parse(source_offset.source).value_or(Endpoint{}),
        {options.user, options.password, options.tls}, {kFollowPeriod});
    if (!source.ok()) return source.status();
    const std::stop_callback interrupt(run, [&] { source->Interrupt(); });
    ExternalReplica external_replica(node_, source_offset, run);
    const auto report = [&](const std::string& news, bool linked) {
      Report(run, source_offset.source + ": " + news, linked, absl::OkStatus());
    };
    const auto warn = [this](const RdbUnsupported& part) {
      Log(LogSeverity::kWarning, "not supported: " + part.ToString());
    };
    const absl::Status ended =
        MasterLink(*source, external_replica, options, report, warn).Run();
    if (!NeedsFullSync(ended)) return ended;
    SourceOffset last = external_replica.source_offset();
    last.point.id.clear();
    last.stopped = true;
    const absl::Status noted = external_replica.MoveTo(last);
    return noted.ok() ? ended : noted;
  } catch (const std::bad_alloc&) {
    return absl::ResourceExhaustedError("out of memory");
  }

  void Report(const std::stop_token& run, const std::string& news, bool linked,
              const absl::Status& error) {
    {
      const MutexLock lock(mutex_);
      if (run != run_.get_token() || (!error.ok() && error == error_)) return;
      SetLink(linked, error);
    }
    Log(error.ok() ? LogSeverity::kNotice : LogSeverity::kWarning, news);
  }

  void Log(LogSeverity severity, const std::string& news) const {
    try {
      if (const auto logger = GetOptions().logger)
        logger(severity, "Following Redis: " + news);
    } catch (...) {
      // As with Options::logger, the line is dropped.
    }
  }

  void SetLink(bool linked, const absl::Status& error)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    unlinked_at_ = linked ? std::nullopt
                          : std::optional(unlinked_at_.value_or(clock_.Mono()));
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
  bool told_role_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<MonoTime> unlinked_at_ ABSL_GUARDED_BY(mutex_) = clock_.Mono();
  absl::Status error_ ABSL_GUARDED_BY(mutex_);
  Signal cancelled_;
  // These two use all the others.
  Executor thread_{{.thread = "vigil-follow"}};
  Subscription roles_;
};

}  // namespace
}  // namespace redis

std::unique_ptr<RedisFollower> RedisFollower::Attach(
    Node& node, const RedisFollowerOptions& options) {
  return std::make_unique<redis::Follower>(node, options);
}

}  // namespace vigil
