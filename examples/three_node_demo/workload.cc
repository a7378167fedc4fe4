#include "examples/three_node_demo/workload.h"

#include <optional>
#include <random>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "examples/three_node_demo/reported_write.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/mono_ns.h"
#include "tests/support/process/parent.h"

namespace vigil::demo {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr absl::Duration kStatePeriod = absl::Milliseconds(100);

// The latency of Get() is measured with values of this size.
constexpr size_t kValueBytes = 100;
constexpr int kHotSlots = 64;  // per writer

// Reads come in bursts, because waking up for each would cost more than the read.
constexpr int kReadsPerBurst = 100;
constexpr auto kReadPeriod = std::chrono::milliseconds(5);

// The pages of the cache expire so soon that some requests miss during each failover.
constexpr int kPages = 200;
constexpr absl::Duration kPageTtl = absl::Seconds(1);
constexpr int kPagesPerBurst = 20;
constexpr auto kPagePeriod = std::chrono::milliseconds(10);

// The pause after a refusal: long enough not to spin, but much shorter than a failover.
constexpr auto kRefusedPause = std::chrono::milliseconds(5);

std::string HotKey(const std::string& node, int thread, uint64_t slot) {
  return absl::StrCat("h:", node, ":", thread, ":", slot);
}

// A unique value of kValueBytes that names its key, so that a value under the wrong key is noticed.
std::string ValueFor(const std::string& key, int incarnation, uint64_t n) {
  std::string value = absl::StrCat(key, " = ", incarnation, ":", n, " ");
  if (value.size() < kValueBytes) value.resize(kValueBytes, '.');
  return value;
}

}  // namespace

int RunNodeProcess(const process::NodeConfig& config, const WorkloadOptions& options) {
  Options o = process::ToOptions(config, "demo");
  o.sentinel.down_after = options.down_after;
  if (options.memory_only) o.data_dir.clear();
  o.on_event = [](const Event& event) {
    // The status has the same, in a form that is easier to read: see OnTick().
    if (event.name == "+failover-explanation") return;
    process::SendReport(SentinelEvent{event.name, event.text});
  };
  const int nodes = static_cast<int>(o.members.size());
  return process::RunNode(o, kStatePeriod, [&](Node& node) {
    return std::make_unique<Workload>(node, nodes, config, options);
  });
}

Workload::Workload(Node& node, int nodes, process::NodeConfig config, WorkloadOptions options)
    : node_(node),
      nodes_(nodes),
      config_(std::move(config)),
      options_(std::move(options)),
      next_(static_cast<size_t>(options_.writers)) {}

void Workload::Start() {
  for (int i = 0; i < options_.writers; ++i) {
    threads_.emplace_back([this, i](const std::stop_token& stop) { Write(stop, i); });
  }
  threads_.emplace_back([this](const std::stop_token& stop) { Read(stop); });
  threads_.emplace_back([this](const std::stop_token& stop) { RequestPages(stop); });
}

void Workload::Stop() {
  for (std::jthread& thread : threads_) thread.request_stop();
  threads_.clear();  // joins
}

absl::Status Workload::Execute(std::string_view command) {
  const auto hand_over = [this](const HandOver&) {
    const absl::Status status = node_.admin().Failover();
    process::SendReport(HandedOver{status.ok() ? "" : status.ToString()});
  };
  return process::Dispatch(command, hand_over, [this](const Load&) {
    absl::StatusOr<std::vector<InputRecord>> records = std::vector<InputRecord>();
    if (!options_.input.empty()) records = ReadInput(options_.input);
    if (!records.ok()) return process::SendReport(LoadFailed{false, records.status().ToString()});
    loader_.reset();  // the previous one ends first
    loader_ = std::make_unique<Loader>(node_, *std::move(records));
  });
}

void Workload::OnRole(const RoleView& view) {
  const bool master = view.role == NodeRole::kMaster;
  process::SendReport(RoleChanged{master, view.epoch, view.reason});
  std::lock_guard lock(mu_);
  master_ = master;
  changed_.notify_all();
}

void Workload::OnTick() {
  process::SendReport(Counters{reads_, writes_, latency_.MedianNs()});
  const std::optional<FailoverReport> last = node_.status().last_failover;
  if (!last || std::exchange(explained_, last->epoch) == last->epoch) return;
  process::SendReport(Explained{last->epoch, ToString(*last)});
}

bool Workload::WaitUntilWriting(const std::stop_token& stop) {
  std::unique_lock lock(mu_);
  return changed_.wait(lock, stop, [&] { return master_ || options_.replicas_write; });
}

bool Workload::SleepUntil(const std::stop_token& stop, SteadyClock::time_point until) {
  std::unique_lock lock(mu_);
  changed_.wait_until(lock, stop, until, [] { return false; });
  return !stop.stop_requested();
}

void Workload::Write(const std::stop_token& stop, int thread) {
  const SteadyClock::duration period =
      std::chrono::nanoseconds(1'000'000'000LL * options_.writers / options_.writes_per_second);
  uint64_t& n = next_[static_cast<size_t>(thread)];
  SteadyClock::time_point due = SteadyClock::now();
  while (WaitUntilWriting(stop) && SleepUntil(stop, due)) {
    const std::string key = n % 2 == 0 ? absl::StrCat("w:", config_.name(), ":",
                                                      config_.incarnation, ":", thread, ":", n)
                                       : HotKey(config_.name(), thread, n / 2 % kHotSlots);
    const absl::Status status = ReportedSet(node_, key, ValueFor(key, config_.incarnation, n));
    // After a stall, do not catch up with a burst: the load should be steady.
    due = std::max(due + period, SteadyClock::now() - period);
    if (status.ok()) {
      ++writes_;
      ++n;
    } else if (OutcomeIsUnknown(status)) {
      ++n;  // perhaps applied, so never written again
    } else {
      due = SteadyClock::now() + kRefusedPause;  // the same write again
    }
  }
}

void Workload::Read(const std::stop_token& stop) {
  std::vector<std::string> keys;
  for (int node = 0; node < nodes_; ++node) {
    for (int thread = 0; thread < options_.writers; ++thread) {
      for (int slot = 0; slot < kHotSlots; ++slot) {
        keys.push_back(HotKey(process::NodeName(node), thread, static_cast<uint64_t>(slot)));
      }
    }
  }
  std::mt19937_64 random(options_.seed + static_cast<uint64_t>(config_.index));
  for (SteadyClock::time_point due = SteadyClock::now(); SleepUntil(stop, due);) {
    for (int i = 0; i < kReadsPerBurst; ++i) {
      const std::string& key = keys[random() % keys.size()];
      const int64_t begin = process::MonoNs();
      const bool found = node_.Get(key).ok();
      const int64_t end = process::MonoNs();
      // Finding that a key does not exist is quicker, and does not count.
      if (found) latency_.Add(static_cast<uint64_t>(end - begin));
    }
    reads_ += kReadsPerBurst;
    due = std::max(due + kReadPeriod, SteadyClock::now());
  }
}

void Workload::RequestPages(const std::stop_token& stop) {
  const Cache<std::string> pages(node_, "pages", {.ttl = kPageTtl, .jitter = 0.5});
  std::mt19937_64 random(options_.seed + static_cast<uint64_t>(config_.index));
  while (SleepUntil(stop, SteadyClock::now() + kPagePeriod)) {
    CacheServed burst;
    for (int i = 0; i < kPagesPerBurst; ++i) {
      const std::string path = absl::StrCat("/page/", random() % kPages);
      const std::string rendered = absl::StrCat("<h1>", path, "</h1>");
      bool loaded = false;
      const int64_t begin = process::MonoNs();
      const absl::StatusOr<std::string> page = pages.Get(path, [&] {
        loaded = true;
        return rendered;
      });
      burst.Add({.requests = 1,
                 .loads = loaded,
                 .failures = !page.ok() || *page != rendered,
                 .longest_wait_ns = process::MonoNs() - begin});
    }
    process::SendReport(burst);
  }
}

}  // namespace vigil::demo
