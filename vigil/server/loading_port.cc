#include "vigil/server/loading_port.h"

#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/net/server.h"
#include "vigil/server/modes.h"

namespace vigil::redis {

struct LoadingPort::Progress {
  // Returns the reply to INFO, regardless of the requested sections. The reply has no role, so that
  // sentinels do not act on it.
  std::string Info() {
    const MutexLock lock(mutex);
    const uint64_t total = std::max({step.total_bytes, step.bytes, uint64_t{1}});
    return absl::StrFormat(
        "# Server\r\nredis_version:%s\r\nredis_mode:standalone\r\n"
        "process_id:%d\r\n\r\n# Persistence\r\nloading:1\r\nasync_loading:0\r\n"
        "loading_start_time:%d\r\nloading_total_bytes:%d\r\n"
        "loading_loaded_bytes:%d\r\nloading_loaded_perc:%.2f\r\n"
        "loading_eta_seconds:%d\r\n",
        std::string(kRedisVersion), getpid(), absl::ToUnixSeconds(began), total, step.bytes,
        100 * static_cast<double>(step.bytes) / static_cast<double>(total),
        // As in Redis, an unknown ETA is reported as 1.
        step.eta == absl::InfiniteDuration() ? 1 : absl::ToInt64Seconds(step.eta));
  }

  const absl::Time began = absl::Now();
  Mutex mutex;
  TaskStatus step ABSL_GUARDED_BY(mutex);
};

absl::Status LoadingPort::OpenFor(uint64_t bytes) {
  // Keep the port closed while loading less data than this. Other servers then see immediately that
  // this server is down, and clients that wait for the port to open get no LOADING error.
  constexpr uint64_t kBytesMin = 4 << 20;
  return bytes < kBytesMin ? absl::OkStatus() : Open(bytes);
}

absl::Status LoadingPort::Open(uint64_t bytes) {
  if (server_) return absl::OkStatus();
  const auto sockets = port_.DuplicateSockets();
  if (!sockets.ok()) return sockets.status();
  progress_ = std::make_shared<Progress>();
  TaskStatus first;
  first.total_bytes = bytes;
  on_progress()(first);

  RedisServerOptions options = PortOptionsOf(config_, process_);
  options.threads = 1;
  options.ack = Ack::kMemory;
  auto service = std::make_unique<Service>(nullptr, options);
  static constexpr char kError[] = "LOADING Redis is loading the dataset in memory";
  const auto refuse = [](Call& call) { call.reply.Error(kError); };
  const auto info = [progress = progress_](Call& call) { call.reply.Verbatim(progress->Info()); };
  const auto shutdown = [end = host_.shutdown](Call& call) {
    end();
    call.reply.Ok();
  };
  CommandTable& table = service->commands();
  AddConnectionCommands(table);
  table.Add("connection",
            {{"ping", -1, kFast, refuse}, {"hello", -1, kNoAuth | kSensitive, refuse}});
  table.Add("", {{"info", -1, kDangerous, info}, {"shutdown", -1, kAdmin, shutdown}});
  table.RefuseAll(kError);
  if (absl::Status s = Restrict(*service, config_); !s.ok()) return s;
  auto server = Serve(std::move(service), *sockets, /*moved=*/nullptr, LoginLimit::kMaxClients);
  if (!server.ok()) return server.status();
  server_ = *std::move(server);
  return absl::OkStatus();
}

OnProgress LoadingPort::on_progress() const {
  if (!progress_) return nullptr;
  return [progress = progress_](const TaskStatus& step) {
    const MutexLock lock(progress->mutex);
    progress->step = step;
  };
}

}  // namespace vigil::redis
