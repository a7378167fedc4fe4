#include "tests/cluster/chaos/writers.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "tests/cluster/chaos/lock_users.h"
#include "tests/cluster/chaos/plain_readers.h"
#include "tests/cluster/chaos/queue_users.h"
#include "tests/cluster/chaos/read_checker.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/parent.h"

namespace vigil::chaos {
namespace {

// Much shorter than a full sync over a slow link, so that the supervisor sees it.
constexpr absl::Duration kStatePeriod = absl::Milliseconds(20);

constexpr size_t kSlots = 16;  // keys of one thread that are overwritten

// Shorter than most faults, so that writes time out during a fault.
constexpr absl::Duration kTimeout = absl::Seconds(2);
// The pause after an error: long enough not to spin, but short compared to a failover.
constexpr absl::Duration kErrorPause = absl::Milliseconds(10);

Ack AckOf(Promise promise) {
  switch (promise) {
    case Promise::kMemory:
      return Ack::kMemory;
    case Promise::kDisk:
      return Ack::kDisk;
    case Promise::kDefault:
      return SetOptions().ack;  // what a write gets that names none
    case Promise::kQuorum:
    case Promise::kCount:
    case Promise::kTransaction:
      return Ack::kQuorum;
  }
  return Ack::kMemory;
}

// The outcome that node.h documents for each error.
Outcome OutcomeOf(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return Outcome::kAcknowledged;
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
      return Outcome::kUnknown;
    case absl::StatusCode::kInternal:
      return ReceiptOf(status) ? Outcome::kUnknown : Outcome::kRefused;
    default:
      return Outcome::kRefused;
  }
}

const Receipt& ReceiptIn(const Receipt& receipt) { return receipt; }
template <typename Result>
const Receipt& ReceiptIn(const Result& result) {
  return result.receipt;
}

// Reports the result of a write, and returns its outcome.
template <typename Result>
Outcome Complete(const Invoked& write, const absl::StatusOr<Result>& result) {
  const Outcome outcome = OutcomeOf(result.status());
  const Receipt receipt =
      result.ok() ? ReceiptIn(*result) : ReceiptOf(result.status()).value_or(Receipt{});
  process::SendReport(
      Completed{write.key, write.number, write.promise, outcome, receipt.epoch, receipt.index});
  return outcome;
}

uint64_t CountIn(std::string_view text) {
  uint64_t count = 0;
  return process::ParseField(text, count) ? count : 0;
}

// The body of Promise::kTransaction. It does not use Increment, so that a stale read loses an
// update.
absl::Status AddToBoth(Transaction& t, std::string_view own) {
  std::string count;
  for (const std::string_view key : {own, std::string_view(kTotalKey)}) {
    count = absl::StrCat(CountIn(t.Get(key).value_or(ValueView{}).data) + 1);
    const auto set = t.Set(key, count, {.ack = AckOf(Promise::kTransaction)});
    if (!set.ok()) return set.status();
  }
  return t.Publish(kTotalKey, count).status();
}

// Together more than a value, a part of a forwarded write, or a blob of the log may have.
constexpr KeyName kBallast[] = {
    {"a", {.database = 1}}, {"b", {.database = 1}}, {"c", {.database = 1}}};

// Makes the transaction's record large. It must find the last such record whole.
absl::Status ReplaceBallast(Transaction& t, uint64_t number) {
  const std::string value(400 << 10, static_cast<char>(number));
  std::set<std::string> found;
  for (const KeyName& key : kBallast) {
    found.emplace(t.Get(key.name, {key.database}).value_or(ValueView{}).data);
    const auto set = t.Set(key.name, value, {.database = key.database});
    if (!set.ok()) return set.status();
  }
  if (found.size() > 1) process::SendReport(StaleRead{"a part of a large record was read"});
  return absl::OkStatus();
}

Subscription ReportTotals(Node& node) {
  auto report = [previous = uint64_t{0}](const ChangeBatch& batch) mutable {
    if (batch.gap) previous = 0;
    for (const Change& message : batch.changes) {
      const uint64_t total = CountIn(message.value);
      process::SendReport(Heard{std::exchange(previous, total), total});
    }
  };
  return node.Watch({.prefix = kTotalKey, .kinds = ChangeKind::kPublished}, report).value();
}

void OnLog(LogSeverity severity, std::string_view line) {
  process::LogToStderr(severity, line);
  // No other log line contains these words.
  constexpr std::string_view kLoaded = "data loaded: log ends at ";
  const size_t at = line.find(kLoaded);
  if (at == std::string_view::npos) return;
  line.remove_prefix(at + kLoaded.size());
  Loaded loaded;
  if (process::ParseField(line.substr(0, line.find_first_not_of("0123456789")), loaded.log_end))
    process::SendReport(loaded);
}

void OnDropped(const DroppedWrites& dropped) {
  if (dropped.unread_records > 0) process::SendReport(UnreadableDrops{dropped.unread_records});
  for (const DroppedWrite& write : dropped.writes) {
    if (write.database != 0) continue;
    process::SendReport(
        HandedBack{write.key, write.value, write.position.epoch, write.position.index});
  }
}

std::string WhatIsWrong(const absl::StatusOr<CheckReport>& report) {
  if (!report.ok()) return report.status().ToString();
  const bool equal = std::ranges::all_of(report->copies, &CopyReport::compared) &&
                     DifferingCopies(*report).empty();
  return equal ? "" : ToString(*report);
}

}  // namespace

int RunNodeProcess(const process::NodeConfig& config, const WriterOptions& options) {
  Options o = process::ToOptions(config, "chaos");
  o.sentinel.down_after = absl::Milliseconds(500);
  o.max_staleness = kMaxStaleness;
  o.max_value_bytes = 1 << 20;
  o.log_memory_bytes = kLogBytes;
  o.log_disk_bytes = kLogBytes;
  if (options.memory_limit) {
    o.max_memory = kFirstMemoryLimitBytes;
    o.eviction = Eviction::kNoEviction;
  }
  // One node is often killed in a checkpoint. The others can still rewind after a cut, which a node
  // cannot if its snapshot has the writes that are to be dropped.
  o.checkpoint_period = config.index == 0 ? absl::Milliseconds(500) : absl::Seconds(10);
  o.check_period = absl::Seconds(1);
  o.on_event = [](const Event& event) {
    if (event.name == "+copies-differ") process::SendReport(CopiesCompared{event.text});
  };
  o.close_timeout = absl::Seconds(5);
  o.logger = OnLog;
  o.on_dropped_writes = OnDropped;
  return process::RunNode(o, kStatePeriod, [&](Node& node) {
    return std::make_unique<Writers>(node, config, options);
  });
}

Writers::Writers(Node& node, process::NodeConfig config, WriterOptions options)
    : node_(node),
      config_(std::move(config)),
      // Five threads share the rate.
      period_(absl::Seconds(5) / options.writes_per_second),
      memory_limit_(options.memory_limit),
      totals_(ReportTotals(node)) {
  for (ThreadState* state : {&memory_, &quorum_, &default_, &flood_}) state->hot.resize(kSlots);
}

void Writers::Start() {
  constexpr Plan kMemoryPlan{"m", "n", Promise::kMemory};
  constexpr Plan kQuorumPlan{"q", "h", Promise::kQuorum};
  constexpr Plan kDefaultPlan{"d", "e", Promise::kDefault};
  threads_.emplace_back(
      [this, kMemoryPlan](const std::stop_token& stop) { Write(stop, kMemoryPlan, memory_); });
  threads_.emplace_back(
      [this, kQuorumPlan](const std::stop_token& stop) { Write(stop, kQuorumPlan, quorum_); });
  threads_.emplace_back(
      [this, kDefaultPlan](const std::stop_token& stop) { Write(stop, kDefaultPlan, default_); });
  threads_.emplace_back(RaiseCounter, &node_);
  threads_.emplace_back(ReadCounter, &node_);
  threads_.emplace_back(ReportNodesInSync, &node_);
  threads_.emplace_back([this](const std::stop_token& stop) { Count(stop); });
  threads_.emplace_back([this](const std::stop_token& stop) {
    while (Pause(stop, 2 * period_)) jobs_.Step();
  });
  threads_.emplace_back([this](const std::stop_token& stop) { Transact(stop); });
  // Most faults end the shortest lease. The others outlast a failover, so that a takeover could
  // come too early.
  for (const int ttl : {1, 2, 3}) threads_.emplace_back(CompeteForLock, &node_, absl::Seconds(ttl));
  threads_.emplace_back(CompeteForLead, &node_);
  threads_.emplace_back(PushJobs, &node_);
  threads_.emplace_back(WorkOffJobs, &node_);
  if (!memory_limit_) return;
  threads_.emplace_back([this](const std::stop_token& stop) { KeepNearlyFull(stop); });
}

absl::Status Writers::Execute(std::string_view command) {
  return process::Dispatch(
      command,
      [this](const Flood& flood) {
        threads_.emplace_back(
            [this, flood](const std::stop_token& stop) { WriteFlood(stop, flood.writes); });
      },
      [this](const Pad& pad) {
        threads_.emplace_back(
            [this, pad](const std::stop_token& stop) { WritePadding(stop, pad); });
      },
      [this](const HandOver& handover) {
        threads_.emplace_back([this, handover] {
          node_.admin().Failover(handover.successor).IgnoreError();
          process::SendReport(HandoverEnded{});
        });
      },
      [this](const CompareCopies&) {
        process::SendReport(CopiesCompared{WhatIsWrong(node_.admin().Check())});
      });
}

void Writers::Stop() {
  for (std::jthread& thread : threads_) thread.request_stop();
  threads_.clear();  // joins
}

bool Writers::Pause(const std::stop_token& stop, absl::Duration time) {
  std::unique_lock lock(mu_);
  stopped_.wait_for(lock, stop, absl::ToChronoNanoseconds(time), [] { return false; });
  return !stop.stop_requested();
}

std::string Writers::Own(const char* prefix) const {
  return absl::StrCat(prefix, ":", config_.name(), ":", config_.incarnation);
}

void Writers::Write(const std::stop_token& stop, const Plan& plan, ThreadState& state) {
  absl::Duration pause = period_;
  while (Pause(stop, pause)) {
    const uint64_t n = state.fresh++;
    Outcome outcome;
    if (n % 2 == 0) {
      const bool disk = plan.promise == Promise::kMemory && n % 16 == 0;
      const std::string key = absl::StrCat(Own(plan.fresh), ":", n);
      outcome = Set(key, n, disk ? Promise::kDisk : plan.promise);
    } else {
      outcome = WriteHot(plan.hot, plan.promise, n / 2 % kSlots, state);
    }
    pause = outcome == Outcome::kAcknowledged ? period_ : kErrorPause;
  }
}

void Writers::WriteFlood(const std::stop_token& stop, uint64_t writes) {
  const std::string prefix(kFloodPrefix, sizeof(kFloodPrefix) - 2);
  for (uint64_t i = 0; i < writes && !stop.stop_requested(); ++i) {
    const Outcome outcome = WriteHot(prefix.c_str(), Promise::kQuorum, i % kSlots, flood_);
    if (outcome != Outcome::kAcknowledged && !Pause(stop, kErrorPause)) break;
  }
  // The log on disk is only cut after a checkpoint. Without one, there is just no full sync.
  node_.admin().Checkpoint().IgnoreError();
  process::SendReport(Flooded{});
}

void Writers::WritePadding(const std::stop_token& stop, const Pad& pad) {
  for (uint64_t i = 0; i < pad.writes && !stop.stop_requested(); ++i) {
    const std::string key = absl::StrCat(kFloodPrefix, i % kPaddingKeys);
    node_
        .Set(key, ValueOf(key, i),
             {.ack = Ack::kMemory, .timeout = kTimeout, .database = kPaddingDatabase})
        .IgnoreError();
  }
  if (pad.checkpoint) node_.admin().Checkpoint().IgnoreError();
  process::SendReport(Flooded{});
}

// The checker needs every key, so nothing may be evicted, and the data grow as long as the run
// lasts. The master raises the limit with them, so that they take between 75 and 90 % of it.
void Writers::KeepNearlyFull(const std::stop_token& stop) {
  while (Pause(stop, absl::Milliseconds(250))) {
    if (node_.role().role != NodeRole::kMaster) continue;
    const MemoryStatus memory = node_.status().memory;
    if (memory.used_bytes < memory.limit_bytes / 10 * 9) continue;
    node_.admin().SetOptions({.max_memory = memory.used_bytes / 3 * 4}).IgnoreError();
  }
}

Outcome Writers::WriteHot(const char* prefix, Promise promise, size_t slot, ThreadState& state) {
  HotKey& hot = state.hot[slot];
  const std::string key = absl::StrCat(Own(prefix), ":", slot, ":", hot.generation);
  const Outcome outcome = Set(key, ++hot.number, promise);
  if (outcome == Outcome::kUnknown) hot = {.generation = hot.generation + 1};
  return outcome;
}

Outcome Writers::Set(const std::string& key, uint64_t number, Promise promise) {
  const Invoked write{key, number, promise};
  process::SendReport(write);
  const Outcome outcome = Complete(
      write, node_.Set(key, ValueOf(key, number), {.ack = AckOf(promise), .timeout = kTimeout}));
  const bool reads =
      promise == Promise::kDefault || (promise == Promise::kQuorum && number % 8 == 1);
  if (outcome == Outcome::kAcknowledged && reads) ReadBack(key, number, promise);
  return outcome;
}

void Writers::ReadBack(const std::string& key, uint64_t number, Promise promise) {
  absl::StatusOr<Value> value;
  if (promise == Promise::kDefault) {
    value = node_.Get(key);
  } else {
    value = node_.Get(key, Freshness::Linearizable(), ReadOptions{}, kTimeout);
  }
  if (value.ok() && value->data == ValueOf(key, number)) {
    process::SendReport(CorrectRead{});
  } else if (value.ok() || absl::IsNotFound(value.status())) {
    process::SendReport(StaleRead{
        absl::StrCat(key, " was read after the acknowledgement of its write ", number, ": ",
                     value.ok() ? value->data.substr(0, 80) : value.status().ToString())});
  }  // other errors: the read did not take place
}

void Writers::Count(const std::stop_token& stop) {
  const std::string key = Own("c");
  absl::Duration pause = period_;
  while (Pause(stop, pause)) {
    const Invoked write{key, ++counted_, Promise::kCount};
    process::SendReport(write);
    const Outcome outcome =
        Complete(write, node_.Increment(key, 1, {.ack = Ack::kQuorum, .timeout = kTimeout}));
    pause = outcome == Outcome::kAcknowledged ? period_ : kErrorPause;
  }
}

void Writers::Transact(const std::stop_token& stop) {
  const std::string key = Own("t");
  const std::vector<KeyName> keys = {key, kTotalKey, kBallast[0], kBallast[1], kBallast[2]};
  const auto body = [&](Transaction& t) {
    absl::Status status = AddToBoth(t, key);
    if (transacted_ % 97 == 0) status.Update(ReplaceBallast(t, transacted_));
    return status;
  };
  absl::Duration pause = period_;
  while (Pause(stop, pause)) {
    const Invoked write{key, ++transacted_, Promise::kTransaction};
    process::SendReport(write);
    // The writes in the body raise the Ack to kQuorum.
    const Outcome outcome =
        Complete(write, node_.Update(keys, body, {.ack = Ack::kMemory, .timeout = kTimeout}));
    pause = outcome == Outcome::kAcknowledged ? period_ : kErrorPause;
  }
}

}  // namespace vigil::chaos
