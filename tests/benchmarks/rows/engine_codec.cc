// The rows about what a cache's codec adds to a hit, with and without shared objects.
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/descriptor.pb.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/ours.h"
#include "tests/benchmarks/rows/engine_rows.h"

namespace vigil::bench {
namespace {

constexpr char kMessageHit[] = "cache_hit_100kb_message";

// Returns the time of a hit on `value`, in microseconds.
template <typename T>
double HitMicroseconds(Node& node, const char* name, const T& value) {
  constexpr int kHits = 200;
  const Cache<T> cache(node, name);
  Must(cache.Set("key", value).status());
  const Stopwatch watch;
  for (int i = 0; i < kHits; ++i) Must(cache.GetIfPresent("key").status());
  return watch.seconds() * 1e6 / kHits;
}

void MessageHit(const Settings& settings, Report& report) {
  // Any message with many small records would do.
  google::protobuf::DescriptorProto message;
  for (int i = 0; message.ByteSizeLong() < 100'000; ++i) {
    google::protobuf::FieldDescriptorProto& record = *message.add_field();
    record.set_number(i);
    record.set_name(absl::StrCat("the name of record ", i));
  }
  const std::unique_ptr<Node> node = OpenMaster(OneMember());
  const std::string bytes = message.SerializeAsString();
  const Medians us = Alternate(
      settings.Choose(3, 1), [&] { return HitMicroseconds(*node, "messages", message); },
      [&] { return HitMicroseconds(*node, "strings", bytes); });
  report.Add(
      kMessageHit,
      {.ours = us.ours, .peer = us.peer, .note = absl::StrCat(message.field_size(), " records")});
}

// --- Shared objects

// What an application would write for itself: a sharded map of shared objects with a time to live.
template <typename T>
class MapOfObjects {
 public:
  std::shared_ptr<const T> Get(const std::string& key, const T& loaded) {
    Shard& shard = shards_[std::hash<std::string>()(key) >> 58];
    const auto now = std::chrono::steady_clock::now();
    const std::lock_guard lock(shard.mu);
    Entry& entry = shard.entries[key];
    if (entry.expires < now)
      entry = {std::make_shared<const T>(loaded), now + std::chrono::hours(1)};
    return entry.value;
  }

 private:
  struct Entry {
    std::shared_ptr<const T> value;
    std::chrono::steady_clock::time_point expires;
  };
  struct alignas(64) Shard {
    std::mutex mu;
    std::unordered_map<std::string, Entry> entries;
  };
  Shard shards_[64];
};

// Returns the time of hit(key) on each of `threads` threads.
double HitNanoseconds(int threads, size_t hits, const std::vector<std::string>& keys,
                      const auto& hit) {
  const Stopwatch watch;
  std::vector<std::jthread> running;
  for (int thread = 0; thread < threads; ++thread) {
    running.emplace_back([&, thread] {
      for (size_t i = 0; i < hits; ++i) hit(keys[(i * 7 + thread * 101) % keys.size()]);
    });
  }
  running.clear();
  return watch.seconds() * 1e9 / hits;
}

template <typename T>
Measurement SharedHit(const std::string& name, const std::string& what, std::function<T()> make) {
  Measurement measurement;
  for (const char* threads : {"1thread", "2threads"}) {
    measurement.rows.push_back(
        {.name = absl::StrCat("shared_hit_", name, "_", threads),
         .unit = "ns",
         .what = absl::StrCat("a hit on ", what, ", shared; peer: a local map of shared objects"),
         .target = {Bound::kRatioAtMost, 2.5}});
  }
  measurement.measure = [make, rows = measurement.rows](const Settings& settings, Report& report) {
    const T value = make();
    const std::unique_ptr<Node> node = OpenMaster(OneMember());
    const Cache<std::shared_ptr<const T>> cache(*node, "objects", {.ttl = absl::Hours(1)});
    MapOfObjects<T> map;
    std::vector<std::string> keys;
    for (int i = 0; i < 256; ++i)
      Must(cache.Set(keys.emplace_back(absl::StrCat("product:", i)), value).status());
    const auto ours = [&](const std::string& key) {
      Must(cache.Get(key, [] { return absl::InternalError("a miss"); }).status());
    };
    const auto peer = [&](const std::string& key) { map.Get(key, value); };
    const size_t hits = settings.Choose(1'000'000, 10'000);
    for (int threads = 1; threads <= 2; ++threads) {
      const Medians ns = Alternate(
          settings.Choose(5, 1), [&] { return HitNanoseconds(threads, hits, keys, ours); },
          [&] { return HitNanoseconds(threads, hits, keys, peer); });
      report.Add(rows[threads - 1].name, {.ours = ns.ours, .peer = ns.peer});
    }
  };
  return measurement;
}

using Message = google::protobuf::FileDescriptorProto;

// The description of descriptor.proto, which has several KB.
Message LargeMessage() {
  Message message;
  Message::descriptor()->file()->CopyTo(&message);
  return message;
}
Message SmallMessage() {
  Message message;
  *message.add_message_type() = LargeMessage().message_type(1);
  return message;
}

}  // namespace

std::vector<Measurement> CodecRows() {
  const RowSpec hit = {.name = kMessageHit,
                       .unit = "us",
                       .what = "a hit on a Protocol Buffers message; peer: its bytes as a string",
                       .target = {}};
  const auto text = [](size_t bytes) { return [bytes] { return std::string(bytes, 'v'); }; };
  return {{.rows = {hit}, .measure = MessageHit},
          SharedHit<std::string>("20b", "a string of 20 bytes", text(20)),
          SharedHit<std::string>("1kb", "a string of 1 KB", text(1000)),
          SharedHit<std::string>("100kb", "a string of 100 KB", text(100'000)),
          SharedHit<Message>("small_message", "a message of about 500 bytes", SmallMessage),
          SharedHit<Message>("large_message", "a message of several KB", LargeMessage)};
}

}  // namespace vigil::bench
