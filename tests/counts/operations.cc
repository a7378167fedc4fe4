// Runs each common operation, for counts.py, which starts this program under callgrind.
// Each row ends with a dump of the profile, named "ROW CALLS".
#include <valgrind/callgrind.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "engine/command/requests.h"
#include "engine/concurrency/signal.h"
#include "engine/engine.h"
#include "tests/support/process/free_port.h"
#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/socket_client.h"
#include "vigil/redis.h"
#include "vigil/vigil.h"

namespace vigil {
namespace {

constexpr size_t kPresent = 20'000;  // keys or elements, before the count begins
constexpr size_t kCalls = 4'096;
constexpr size_t kPipeline = 32;
constexpr size_t kSmall = 10;  // elements

const std::string kValue(100, 'x');

// Sixteen bytes each, in no order.
const std::vector<std::string> kNames = [] {
  std::vector<std::string> names;
  for (uint64_t i = 0; i < kPresent + kCalls; ++i)
    names.push_back(absl::StrCat(absl::Hex(i * 0x9e3779b97f4a7c15, absl::kZeroPad16)));
  return names;
}();

std::set<std::string> wanted;  // empty: all rows

using Call = absl::FunctionRef<bool(size_t i)>;

void Repeat(size_t from, size_t to, Call call) {
  for (size_t i = from; i < to; ++i) {
    if (!call(i)) std::fputs("a call has failed\n", stderr), std::abort();
  }
}

void Count(const std::string& row, absl::FunctionRef<void()> calls) {
  if (!wanted.empty() && !wanted.contains(row)) return;
  const std::string dump = absl::StrCat("dump ", row, ":", kCalls);
  CALLGRIND_START_INSTRUMENTATION;
  calls();
  VALGRIND_MONITOR_COMMAND(dump.c_str());
  CALLGRIND_STOP_INSTRUMENTATION;
}

// Calls it for names that are present.
void Use(const std::string& row, Call call) {
  Count(row, [&] { Repeat(0, kCalls, call); });
}
// Adds kPresent names, and counts the next.
void Grow(const std::string& row, Call add) {
  Repeat(0, kPresent, add);
  Count(row, [&] { Repeat(kPresent, kPresent + kCalls, add); });
}

std::unique_ptr<Node> OpenMaster(const TempDir& dir) {
  Options options;
  options.data_dir = dir.path();
  options.checkpoint_period = absl::Hours(1);
  options.logger = [](LogSeverity, std::string_view) {};
  return Node::Open(options).value();
}

void Strings(Node& node) {
  const auto set = [&](size_t i) { return node.Set(kNames[i], kValue).ok(); };
  Repeat(0, kPresent, set);
  Use("set", set);
  Use("get", [&](size_t i) { return node.Get(kNames[i]).ok(); });
}

// A hit without tags. Set stores each entry before it returns, so no hit is that of a pending fill.
void Caches(const char* row, auto& node) {
  const Cache<std::string> cache(node, "cache", {.ttl = absl::Hours(1)});
  Repeat(0, kCalls, [&](size_t i) { return cache.Set(kNames[i], kValue).ok(); });
  const auto miss = [] { return absl::InternalError("a miss"); };
  Use(row, [&](size_t i) { return cache.Get(kNames[i], miss).ok(); });
}

using SharedStrings = Cache<std::shared_ptr<const std::string>>;
constexpr size_t kSharedKeys = 64;  // Few, so that large values fit, too.

SharedStrings SharedStringsOf(CacheNode& node) {
  return {node, "cache", {.ttl = absl::Hours(1), .max_staleness = absl::Hours(1)}};
}

// Counts a repeated hit on a shared object.
void HitSharedObjects(const char* row, const SharedStrings& cache) {
  const auto miss = [] { return absl::InternalError("a miss"); };
  const auto get = [&](size_t i) { return cache.Get(kNames[i % kSharedKeys], miss).ok(); };
  Repeat(0, kSharedKeys, get);
  Use(row, get);
}

void StoredObjects(const char* row, size_t bytes) {
  const auto node = CacheNode::Open().value();
  const SharedStrings cache = SharedStringsOf(*node);
  Repeat(0, kSharedKeys,
         [&](size_t i) { return cache.Set(kNames[i], std::string(bytes, 'x')).ok(); });
  HitSharedObjects(row, cache);
}

// The invalidation of another tag stays in flight, because the callback thread is busy.
void ObjectsBesideAnInvalidation() {
  Signal released;
  const auto node = CacheNode::Open().value();
  const SharedStrings cache = SharedStringsOf(*node);
  Repeat(0, kSharedKeys, [&](size_t i) {
    return cache.Set(kNames[i], std::string(100'000, 'x'), {.tags = {"a", "b"}}).ok();
  });
  const auto block = [&](const auto&) { released.WaitPast(0, MonoTime::InfiniteFuture()); };
  Repeat(0, 2, [&](size_t) { return cache.async().InvalidateTag("c").Then(block).accepted(); });
  HitSharedObjects("shared_get_tagged", cache);
  released.Notify();
}

// `peers` does not list this node. So it has no group, and all its values are pending fills.
void PendingObjects() {
  const std::string listen = absl::StrCat("127.0.0.1:", process::FreePorts(1).value()[0]);
  const auto node = CacheNode::Open({.group = "g",
                                     .peers = {"127.0.0.1:1"},
                                     .listen = listen,
                                     .logger = [](LogSeverity, std::string_view) {}})
                        .value();
  const SharedStrings cache = SharedStringsOf(*node);
  const auto load = [](CacheEntryOptions& entry) {
    entry.tags = {"a", "b"};
    return std::string(100'000, 'x');
  };
  Repeat(0, kSharedKeys, [&](size_t i) { return cache.Get(kNames[i], load).ok(); });
  HitSharedObjects("shared_get_pending", cache);
}

void Hashes(Node& node) {
  const auto hash = node.Hash("hash"), small = node.Hash("small");
  Grow("hash_set", [&](size_t i) { return hash.Set(kNames[i], kNames[i]).ok(); });
  Use("hash_get", [&](size_t i) { return hash.Get(kNames[i]).ok(); });
  Repeat(0, kSmall, [&](size_t i) { return small.Set(kNames[i], kNames[i]).ok(); });
  Use("small_hash_set",
      [&](size_t i) { return small.Set(kNames[i % kSmall], kNames[i + kSmall]).ok(); });
  Use("small_hash_get", [&](size_t i) { return small.Get(kNames[i % kSmall]).ok(); });
}

void OtherCollections(Node& node) {
  const auto list = node.List("list");
  Grow("list_push", [&](size_t i) { return list.PushFront(kNames[i]).ok(); });
  Use("list_pop", [&](size_t) { return list.PopBack().ok(); });

  const auto set = node.UnorderedSet("set");
  Grow("set_add", [&](size_t i) { return set.Add(kNames[i]).ok(); });
  Use("set_contains", [&](size_t i) { return *set.Contains(kNames[i]); });

  const auto sorted = node.SortedSet("sorted");
  Grow("sorted_set_add", [&](size_t i) {
    const uint64_t score = i * 0xd1342543de82ef95 >> 40;
    return sorted.Add(kNames[i], static_cast<double>(score)).ok();
  });
  Use("sorted_set_score", [&](size_t i) { return sorted.Score(kNames[i]).ok(); });

  const auto stream = node.Stream("stream");
  Grow("stream_add", [&](size_t i) { return stream.Add({{"field", kNames[i]}}).ok(); });
}

void Port(Node& node, const TempDir& dir) {
  RedisServerOptions options;
  options.port = std::nullopt;
  options.unix_socket = dir.path() + "/socket";
  const auto server = RedisServer::Start(node, options).value();
  redis::SocketClient client(options.unix_socket);
  const auto row = [&](const std::string& name, auto words, bool grows) {
    const auto pipeline = [&](size_t number) {
      std::string bytes;
      for (size_t i = 0; i < kPipeline; ++i)
        bytes += redis::EncodeCommand(words(kNames[number * kPipeline + i]));
      client.Send(bytes);
      Repeat(0, kPipeline, [&](size_t) { return client.Next()[0] != '-'; });
      return true;
    };
    const size_t first = grows ? kPresent / kPipeline : 1;
    Repeat(0, first, pipeline);
    Count(name, [&] { Repeat(first, first + kCalls / kPipeline, pipeline); });
  };
  using Words = std::vector<std::string>;
  row(
      "port_get",
      [](auto& name) {
        return Words{"get", name};
      },
      false);
  row(
      "port_set",
      [](auto& name) {
        return Words{"set", name, kValue};
      },
      false);
  row(
      "port_hset",
      [](auto& name) {
        return Words{"hset", "h", name, name};
      },
      true);
  row(
      "port_lpush",
      [](auto& name) {
        return Words{"lpush", "l", name};
      },
      true);
}

// What a replica spends on the records of write().
void Apply(const std::string& row, absl::FunctionRef<internal::Request(size_t i)> write) {
  const SystemClock clock;
  const auto open = [&] { return engine::Engine::Open({}, nullptr, clock, nullptr).value(); };
  const auto master = open(), replica = open();
  master->OpenGate({});
  const auto records = [&](size_t from, size_t to) {
    Repeat(from, to, [&](size_t i) {
      internal::Outcome outcome;
      return master->Execute(write(i).command(), outcome).ok();
    });
    return master->ReadLog(replica->last_index() + 1, SIZE_MAX).value().records.ToString();
  };
  const auto apply = [&](const std::string& bytes) {
    Repeat(0, 1, [&](size_t) { return replica->Apply(bytes).ok(); });
  };
  apply(records(0, kPresent));
  const std::string counted = records(kPresent, kPresent + kCalls);
  Count(row, [&] { apply(counted); });
}

void Replica() {
  Apply("apply_set",
        [](size_t i) { return internal::SetRequest(kNames[i % kPresent], kValue, {}); });
  Apply("apply_hash_set", [](size_t i) {
    const std::string_view name = kNames[i];
    return internal::Request({.rule = "hash.set", .key = "hash"},
                             /*has options*/ false, std::array{std::pair(name, name)});
  });
}

}  // namespace
}  // namespace vigil

// In place of vigil::RandomFromSystem, so that each key is in the same place in each run.
extern "C" uint64_t __wrap__ZN5vigil16RandomFromSystemEv() { return 0x9e3779b97f4a7c15; }

int main(int argc, char** argv) {
  vigil::wanted.insert(argv + 1, argv + argc);
  const vigil::TempDir dir(vigil::TempDir::FastParent());
  const auto node = vigil::OpenMaster(dir);
  vigil::Strings(*node);
  vigil::Hashes(*node);
  vigil::OtherCollections(*node);
  vigil::Port(*node, dir);
  vigil::Caches("cache_get", *node);
  vigil::Caches("cache_node_get", *vigil::CacheNode::Open().value());
  vigil::StoredObjects("shared_get", 100);
  vigil::StoredObjects("shared_get_100kb", 100'000);
  vigil::ObjectsBesideAnInvalidation();
  vigil::PendingObjects();
  vigil::Replica();
}
