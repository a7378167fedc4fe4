// benchmark_replica: one replica of a service that reads pages through a cache. It takes commands
// on stdin, and reports on stdout (messages.h). The requests are the same for every kind of cache.
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <memory>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/benchmarks/harness/latency.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/harness/zipf.h"
#include "tests/benchmarks/service/messages.h"
#include "tests/benchmarks/service/page_cache.h"
#include "tests/support/process/parent.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::bench::service {
namespace {

constexpr int kKeysPerRequest = 5;  // A thread sleeps after so many reads.
constexpr int kChangingKeys = 100;
constexpr absl::Duration kQueryTime = absl::Milliseconds(5);  // Only for the changing keys.
constexpr int64_t kLateNs = 100'000'000;

// The state of a changing key in the database, which all replicas share through a mapped file.
struct SourceRow {
  std::atomic<int64_t> version;
  std::atomic<int64_t> invalidated_version;  // The last version whose invalidation has returned.
  std::atomic<int64_t> invalidated_ns;
};
using Source = std::span<SourceRow>;

Source MapSource(const std::string& path) {
  constexpr size_t kBytes = kChangingKeys * sizeof(SourceRow);
  const process::UniqueFd file(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  void* const rows = ftruncate(file.get(), kBytes) == 0
                         ? mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0)
                         : MAP_FAILED;
  if (rows == MAP_FAILED) Must(absl::InternalError("cannot map " + path));
  return {static_cast<SourceRow*>(rows), kChangingKeys};
}

std::string ChangingKey(size_t number) { return absl::StrCat("changing:", number); }

// The page's name is its version.
SharedPage RenderPage(int64_t version) {
  static const Page prototype = [] {
    Page page;
    while (page.ByteSizeLong() < kValueBytes) {
      google::protobuf::FieldDescriptorProto& record = *page.add_field();
      record.set_number(page.field_size());
      record.set_name(absl::StrCat("the name of record ", page.field_size()));
    }
    return page;
  }();
  const auto page = std::make_shared<Page>(prototype);
  page->set_name(absl::StrCat(version));
  return page;
}

// The database reads the row in the middle of the query's time.
SharedPage Query(const SourceRow& row) {
  absl::SleepFor(kQueryTime / 2);
  const int64_t version = row.version;
  absl::SleepFor(kQueryTime / 2);
  return RenderPage(version);
}

void SleepUntil(const Stopwatch& watch, double seconds) {
  absl::SleepFor(absl::Seconds(seconds - watch.seconds()));
}

// The share of one thread in `serve`.
Served Read(PageCache& cache, int thread, Source source, const Serve& serve) {
  std::mt19937_64 random{std::random_device()()};
  Zipf ranks(kKeys, 1.0, random());
  const double period = PageCache::kReaders / serve.per_second;
  // The threads of a fleet must not all wake up at the same moments.
  const double offset = std::uniform_real_distribution(0.0, kKeysPerRequest * period)(random);
  Served served;
  Latency hits, misses;
  const Stopwatch watch;
  for (int i = 0; i < serve.requests / PageCache::kReaders; ++i) {
    if (i % kKeysPerRequest == 0) SleepUntil(watch, offset + i * period);
    const size_t number = random() % kChangingKeys;
    const SourceRow& row = source[number];
    const std::string key =
        serve.changing ? ChangingKey(number) : absl::StrCat("page:", ranks.Next());
    const int64_t invalidated = row.invalidated_version;
    const bool late = MonoNs() - row.invalidated_ns > kLateNs;
    bool loaded = false;
    const Stopwatch call;
    const PageCache::Answer answer = cache.Get(thread, key, [&] {
      loaded = true;
      return serve.changing ? Query(row) : RenderPage(0);
    });
    (loaded ? misses : hits).Add(call.ns());
    const bool old = serve.changing && std::stoll(answer.page->name()) < invalidated;
    ++served.requests;
    served.local_hits += !loaded && !answer.asked_redis;
    served.loads += loaded;
    served.old_answers += old;
    served.late_old_answers += old && late;
  }
  served.hit_ns = hits.QuantileNs(0.5);
  served.miss_ns = misses.QuantileNs(0.5);
  return served;
}

// Changes random keys in the database, and invalidates each after its change.
void Change(PageCache& cache, Source source, double per_second, const std::stop_token& stop) {
  std::mt19937_64 random{std::random_device()()};
  const Stopwatch watch;
  for (int i = 0; !stop.stop_requested(); SleepUntil(watch, ++i / per_second)) {
    const size_t number = random() % kChangingKeys;
    const int64_t version = ++source[number].version;
    cache.Invalidate(PageCache::kReaders, ChangingKey(number));
    source[number].invalidated_ns = MonoNs();
    source[number].invalidated_version = version;
  }
}

Served ServeRequests(PageCache& cache, Source source, const Serve& serve) {
  std::jthread changer;
  if (serve.changes_per_second > 0) {
    changer = std::jthread(
        [&](std::stop_token stop) { Change(cache, source, serve.changes_per_second, stop); });
  }
  std::vector<Served> shares(PageCache::kReaders);
  std::vector<std::jthread> readers;
  for (int i = 0; i < PageCache::kReaders; ++i)
    readers.emplace_back([&, i] { shares[i] = Read(cache, i, source, serve); });
  readers.clear();
  return Total(shares);
}

void RunReplica(const ReplicaOptions& options) {
  using process::SendReport;
  std::signal(SIGPIPE, SIG_IGN);  // A write to a dead Redis must only fail.
  const Source source = MapSource(options.source);
  const std::unique_ptr<PageCache> cache =
      options.kind == Kind::kVigil ? OpenVigilCache(options) : OpenRedisCache(options);
  SendReport(Started{});
  bool stays = true;
  const auto execute = [&](std::string_view line) {
    Must(process::Dispatch(
        line, [&](const AwaitGroup&) { SendReport(cache->AwaitGroup()); },
        [&](const Serve& serve) { SendReport(ServeRequests(*cache, source, serve)); },
        [&](const Leave&) { stays = false; }));
    return stays;
  };
  process::ServeCommands(absl::InfiniteDuration(), execute, [] {});
}

}  // namespace
}  // namespace vigil::bench::service

int main(int argc, char** argv) {
  namespace service = vigil::bench::service;
  if (argc != 2) return 2;
  service::RunReplica(vigil::bench::Must(vigil::process::Decode<service::ReplicaOptions>(argv[1])));
}
