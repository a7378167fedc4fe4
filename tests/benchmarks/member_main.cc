// benchmark_member: a process with one member of the measured group. It takes commands on stdin and
// reports on stdout (member_message.h).
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <latch>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "tests/benchmarks/application.h"
#include "tests/benchmarks/harness/latency.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/harness/workload.h"
#include "tests/benchmarks/member_message.h"
#include "tests/benchmarks/member_writer.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/node_process.h"
#include "tests/support/process/parent.h"
#include "vigil/vigil.h"

namespace vigil::bench::member {
namespace {

// Each sample takes CPU time from the group that is being measured. At 2,000 samples a second that
// is one percent of a core.
constexpr absl::Duration kAgePeriod = absl::Microseconds(500);

class AgeWatch {
 public:
  AgeWatch(const Node& node, std::string key)
      : node_(node), key_(std::move(key)), thread_([this] { Run(); }) {}

  Age Stop() {
    stopped_ = true;
    thread_.join();
    return {.p50_ns = latency_.QuantileNs(0.5),
            .p99_ns = latency_.QuantileNs(0.99),
            .max_ns = latency_.max_ns(),
            .samples = latency_.count()};
  }

 private:
  void Run() {
    while (!stopped_) {
      int64_t written = 0;
      const auto value = node_.Get(key_);
      if (value.ok() && absl::SimpleAtoi(value->data, &written)) latency_.Add(MonoNs() - written);
      std::this_thread::sleep_for(absl::ToChronoMicroseconds(kAgePeriod));
    }
  }

  const Node& node_;
  const std::string key_;
  Latency latency_;
  std::atomic<bool> stopped_{false};
  std::thread thread_;  // last: it uses the other members
};

// Measures full syncs and rewinds by the lines that they log.
class SyncTimer {
 public:
  void OnLog(std::string_view line) {
    const auto has = [&](std::string_view text) {
      return line.find(text) != std::string_view::npos;
    };
    if (!has("full sync from '") && !has("rewind from '")) return;
    if (has("' at index ")) began_ns_ = MonoNs();
    if (has("' is exact at ")) last_ns_ = MonoNs() - began_ns_;
  }

  int64_t last_ns() const { return last_ns_; }

 private:
  int64_t began_ns_ = 0;  // used by the replicator's thread only
  std::atomic<int64_t> last_ns_{0};
};

void Fill(Node& node, const FillKeys& fill) {
  const Values values(fill.bytes);
  char key[kKeyBytes];
  for (uint64_t i = fill.first; i < fill.first + fill.count; ++i) {
    WriteKey(i, key, sizeof(key));
    Must(node.Set({key, sizeof(key)}, values[i]).status());
  }
}

Worked ReadThroughCache(Node& node, const Work& work) {
  const Cache<std::string> cache(node, kCacheName, {.ttl = absl::Seconds(kCacheTtlSeconds)});
  return RunCacheWork(work, [&](int, const std::string& key) {
    bool loaded = false;
    Must(cache.Get(key, [&] {
      loaded = true;
      return CacheValue();
    }));
    return loaded;
  });
}

Worked DoWork(Node& node, const Work& work) {
  if (work.cache) return ReadThroughCache(node, work);
  const std::string value = ApplicationValue();
  const SetOptions options{.ack = work.safe     ? Ack::kInSyncDurable
                                  : work.quorum ? Ack::kQuorum
                                                : Ack::kMemory};
  const auto read = [&](int, const std::string& key) { Must(node.Get(key)); };
  return RunWork(work, read, [&](int, const std::string& key) {
    if (work.in_flight == 0) {
      Must(node.Set(key, value, options));
    } else {
      const auto left = std::make_shared<std::latch>(work.in_flight);
      for (int i = 0; i < work.in_flight; ++i) {
        Must(node.async()
                 .Set(key, value, options)
                 .Then([left](absl::StatusOr<SetResult> set) {
                   Must(set.status());
                   left->count_down();
                 })
                 .status());
      }
      left->wait();
    }
  });
}

[[noreturn]] void Serve(const MemberOptions& member) {
  using process::SendReport;
  std::signal(SIGPIPE, SIG_IGN);  // report a closed pipe as a failed write
  SyncTimer syncs;
  MemberWriter writer;
  Options options = ToOptions(member);
  options.default_ack = Ack::kMemory;  // as in the peers. A row names any other Ack.
  options.logger = [&](LogSeverity severity, std::string_view line) {
    process::LogToStderr(severity, line);
    if (severity != LogSeverity::kDebug) syncs.OnLog(line);
  };
  options.on_dropped_writes = [&](const DroppedWrites& dropped) { writer.OnDropped(dropped); };
  const std::unique_ptr<Node> node = Must(Node::Open(options));
  std::unique_ptr<AgeWatch> age;

  const auto execute = [&](std::string_view line) {
    Must(process::Dispatch(
        line,
        [&](const GetState&) {
          SendReport(MemberState{process::StateOf(*node), syncs.last_ns()});
        },
        [&](const WatchAge& watch) { age = std::make_unique<AgeWatch>(*node, watch.key); },
        [&](const GetAge&) { SendReport(age->Stop()); },
        [&](const Write& write) { writer.Start(*node, write.pause_us); },
        [&](const GetWritten& get) { SendReport(writer.Account(*node, get.after_ns)); },
        [&](const Work& work) { SendReport(DoWork(*node, work)); },
        [&](const FillKeys& fill) {
          Fill(*node, fill);
          SendReport(Filled{});
        }));
    return true;
  };
  process::ServeCommands(absl::InfiniteDuration(), execute, [] {});
  // No clean shutdown is needed: the measurement deletes the directory.
  _exit(EXIT_SUCCESS);
}

}  // namespace
}  // namespace vigil::bench::member

int main(int argc, char** argv) {
  namespace member = vigil::bench::member;
  if (argc != 2) return 2;
  member::Serve(vigil::bench::Must(vigil::process::Decode<member::MemberOptions>(argv[1])));
}
