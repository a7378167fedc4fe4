// Runs each common operation, for counts.py, which starts this program under callgrind.
// Each row ends with a dump of the profile, named "ROW CALLS".
#include <array>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "engine/command/requests.h"
#include "engine/engine.h"
#include "tests/counts/counting.h"
#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/socket_client.h"
#include "vigil/redis.h"
#include "vigil/vigil.h"

namespace vigil {
namespace {

constexpr size_t kPipeline = 32;
constexpr size_t kSmall = 10;  // elements

// Adds kPresent names, and counts the next.
void Grow(const std::string& row, Call add) {
  Repeat(0, kPresent, add);
  Count(row, [&] { Repeat(kPresent, kPresent + kCalls, add); });
}

std::unique_ptr<Node> OpenMaster(const TempDir& dir) {
  Options options;
  options.data_dir = dir.path();
  options.default_ack = Ack::kMemory;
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

void StoredObjects(const char* row, size_t bytes) {
  const auto node = CacheNode::Open().value();
  const SharedStrings cache = SharedStringsOf(*node);
  Repeat(0, kSharedKeys,
         [&](size_t i) { return cache.Set(kNames[i], std::string(bytes, 'x')).ok(); });
  HitSharedObjects(row, cache);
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
  vigil::OtherHits();
  vigil::Replica();
}
