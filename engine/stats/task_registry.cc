#include "engine/stats/task_registry.h"

#include <utility>

#include "absl/time/time.h"
#include "engine/base/out_of_memory.h"

namespace vigil::engine {
namespace {

constexpr int64_t kPeriodNs = 100'000'000;
// The clock is read only after this many keys or bytes. Reading it costs as much as counting ten
// keys, or copying a small key.
constexpr uint64_t kCheckEachKeys = 256;
constexpr uint64_t kCheckEachBytes = 256 << 10;

bool Crosses(uint64_t before, uint64_t added, uint64_t each) {
  return before / each != (before + added) / each;
}

}  // namespace

TaskRegistry::Task::Task(TaskRegistry& registry, std::string what, uint64_t total_keys,
                         uint64_t total_bytes)
    : registry_(registry),
      what_(std::move(what)),
      total_keys_(total_keys),
      total_bytes_(total_bytes),
      began_(registry.clock_.Mono()),
      report_at_ns_(began_.ns + kPeriodNs) {
  MutexLock lock(registry_.mu_);
  registry_.tasks_.insert(this);
}

TaskRegistry::Task::~Task() {
  {
    MutexLock lock(registry_.mu_);
    registry_.tasks_.erase(this);
  }
  if (registry_.listener_) CatchBadAlloc([this] { registry_.listener_(status()); });
}

void TaskRegistry::Task::Add(uint64_t keys, uint64_t bytes) {
  const uint64_t bytes_before = bytes_.fetch_add(bytes, std::memory_order_relaxed);
  const uint64_t keys_before = keys_.fetch_add(keys, std::memory_order_relaxed);
  if (!registry_.listener_ || (!Crosses(keys_before, keys, kCheckEachKeys) &&
                               !Crosses(bytes_before, bytes, kCheckEachBytes))) {
    return;
  }
  int64_t due = report_at_ns_.load(std::memory_order_relaxed);
  const int64_t now = registry_.clock_.Mono().ns;
  if (now < due || !report_at_ns_.compare_exchange_strong(due, now + kPeriodNs)) return;
  registry_.listener_(status());
}

void TaskRegistry::Task::AddFileBytes(uint64_t bytes) {
  const auto done = static_cast<double>(bytes_ + bytes);
  const auto all = static_cast<double>(total_bytes_);
  const double share = done < all ? done / all : 1;
  const double keys = share * static_cast<double>(total_keys_);
  Add(static_cast<uint64_t>(keys) - keys_, bytes);
}

TaskStatus TaskRegistry::Task::status() const {
  TaskStatus work{.what = what_,
                  .keys = keys_,
                  .total = total_keys_,
                  .bytes = bytes_,
                  .total_bytes = total_bytes_};
  const absl::Duration elapsed = registry_.clock_.Mono() - began_;
  if (const double seconds = absl::ToDoubleSeconds(elapsed); seconds > 0) {
    work.keys_per_second = static_cast<double>(work.keys) / seconds;
    work.bytes_per_second = static_cast<double>(work.bytes) / seconds;
  }
  // Estimate by keys if their total is known, else by bytes.
  const bool by_keys = work.total > 0;
  const auto done = static_cast<double>(by_keys ? work.keys : work.bytes);
  const auto all = static_cast<double>(by_keys ? work.total : work.total_bytes);
  if (done > 0 && all >= done) work.eta = elapsed * ((all - done) / done);
  return work;
}

std::vector<TaskStatus> TaskRegistry::list() const {
  MutexLock lock(mu_);
  std::vector<TaskStatus> tasks;
  for (const Task* task : tasks_) tasks.push_back(task->status());
  return tasks;
}

}  // namespace vigil::engine
