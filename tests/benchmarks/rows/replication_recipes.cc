// Rows about the queue and the lock, beside the same steps as Lua scripts with WAITAOF; and about a
// lock with many waiters, beside one with few.
#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/peers/redis_group.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/replication_rows.h"

namespace vigil::bench {
namespace {

constexpr char kJobsRow[] = "recipe_jobs";
constexpr char kLocksRow[] = "recipe_locks";
constexpr char kLineOnMasterRow[] = "lock_500_waiters_on_master";
constexpr char kLineOnReplicaRow[] = "lock_500_waiters_on_replica";
constexpr int kUsers = 16;

// In thousands a second. Each thread calls round(its number, a name of this round).
double RoundsRate(int users, int seconds,
                  const std::function<void(int, const std::string&)>& round) {
  std::atomic<uint64_t> rounds{0};
  std::vector<std::jthread> threads;
  const Stopwatch watch;
  for (int user = 0; user < users; ++user) {
    threads.emplace_back([&, user] {
      while (watch.seconds() < seconds) round(user, absl::StrCat(++rounds));
    });
  }
  threads.clear();
  return static_cast<double>(rounds) / watch.seconds() / 1e3;
}

void Recipes(const Settings& settings, Report& report) {
  if (!PeerHasWaitAof()) {
    for (const char* row : {kJobsRow, kLocksRow}) report.LeaveOut(row, kNoWaitAof);
    return;
  }
  constexpr Ack kAck = Ack::kInSyncDurable;  // the default of such a group
  Replicated group(2, settings.dir, /*on_disk=*/true);
  Node& replica = group.master();
  Must(replica.admin().Failover(group.replica(0).options().name()));
  RedisGroup redis(settings.dir, kUsers, {}, {"--appendfsync", "always"});
  const auto add = [&](const char* row, auto ours, auto peer) {
    if (!report.Wanted(row)) return;
    const int seconds = 1;
    const Medians rates = Alternate(
        settings.Choose(3, 1), [&] { return RoundsRate(kUsers, seconds, ours); },
        [&] { return RoundsRate(kUsers, seconds, peer); });
    report.Add(row, {.ours = rates.ours, .peer = rates.peer});
  };

  const std::string data(100, 'j');
  const Queue queue(replica, "q", {.ack = kAck});
  const std::string push = redis.Load(
      "redis.call('hset', 'jobs', ARGV[1], ARGV[2]) redis.call('rpush', "
      "'ready', ARGV[1])");
  const std::string pop = redis.Load(
      "local id = redis.call('lpop', 'ready') redis.call('hset', 'attempts', "
      "ARGV[1], id) "
      "redis.call('zadd', 'leases', redis.call('time')[1] + 30, id) return "
      "redis.call('hget', 'jobs', id)");
  const std::string done = redis.Load(
      "local id = redis.call('hget', 'attempts', ARGV[1]) redis.call('hdel', "
      "'attempts', ARGV[1]) "
      "redis.call('zrem', 'leases', id) redis.call('hdel', 'jobs', id)");
  add(
      kJobsRow,
      [&](int, const std::string&) {
        Must(queue.Push(data));
        Must(queue.Done(Must(queue.Pop(absl::Minutes(1)))));
      },
      [&](int user, const std::string& name) {
        redis.Run(user, push, name + " " + data);
        for (const std::string& script : {pop, done}) redis.Run(user, script, name);
      });

  const std::string lock = redis.Load(
      "if redis.call('set', ARGV[1], ARGV[2], 'nx', 'px', 10000) then return "
      "redis.call('incr', 'tokens') end");
  const std::string unlock = redis.Load(
      "if redis.call('get', ARGV[1]) == ARGV[2] then redis.call('del', "
      "ARGV[1]) end");
  add(
      kLocksRow,
      [&](int user, const std::string&) {
        Must(Must(Lock(replica, absl::StrCat(user), {.ack = kAck}).TryAcquire()).Release());
      },
      [&](int user, const std::string& name) {
        for (const std::string& script : {lock, unlock})
          redis.Run(user, script, absl::StrCat(user, " ", name));
      });
}

void LockLine(const Settings& settings, Report& report) {
  Replicated group(2, settings.dir, /*on_disk=*/true);
  Node& node = group.master();
  const Lock lock(node, "line");
  const auto turns = [&](int waiters) {
    return RoundsRate(waiters, settings.Choose(3, 1), [&](int, const auto&) {
      Must(Must(lock.Acquire(absl::Minutes(10))).Release());
    });
  };
  const auto add = [&](const char* row) {
    if (!report.Wanted(row)) return;
    const Medians rates = Alternate(
        settings.Choose(3, 1), [&] { return turns(500); }, [&] { return turns(25); });
    report.Add(row, {.ours = rates.ours, .peer = rates.peer});
  };
  add(kLineOnMasterRow);
  Must(node.admin().Failover(group.replica(0).options().name()));
  add(kLineOnReplicaRow);
}

}  // namespace

std::vector<Measurement> RecipeRows() {
  const auto row = [](const char* name, const char* unit, const std::string& what) {
    return RowSpec{
        name,
        unit,
        what + ", 16 threads on a replica of three, the default Ack; peer: Lua and WAITAOF",
        {Bound::kRatioAtLeast, 1}};
  };
  const auto line = [](const char* name) {
    return RowSpec{name,
                   "k turns/s",
                   "500 threads take turns at one lock, in a group of three; "
                   "peer: 25 threads",
                   {Bound::kRatioAtLeast, 0.7}};
  };
  return {{.rows = {row(kJobsRow, "k jobs/s", "Push, Pop and Done"),
                    row(kLocksRow, "k locks/s", "Acquire and Release, a lock each")},
           .measure = Recipes},
          {.rows = {line(kLineOnMasterRow), line(kLineOnReplicaRow)}, .measure = LockLine}};
}

}  // namespace vigil::bench
