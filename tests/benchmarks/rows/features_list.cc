#include <latch>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/rows/features.h"
#include "vigil/vigil.h"

namespace vigil::bench {
namespace {

constexpr size_t kKeys = 20'000;
constexpr size_t kLargeKeys = 100;  // The keys that hold large values.
constexpr size_t kSmall = 100;
constexpr size_t kLarge = 100'000;
constexpr size_t kRange = 100;
// The peer's rate limiter.
constexpr char kTake[] =
    "local n = redis.call('incr', KEYS[1]) if n == 1 then redis.call('expire', KEYS[1], 1) end "
    "return n";

// Large values have keys of their own, so that the other features keep finding small ones.
std::string_view KeyFor(size_t bytes, size_t i) {
  static const std::vector<std::string> large = [] {
    std::vector<std::string> keys(kLargeKeys);
    for (size_t n = 0; n < kLargeKeys; ++n) keys[n] = absl::StrCat("large:", n);
    return keys;
  }();
  return bytes == kLarge ? large[i % kLargeKeys] : KeyNumbered(i);
}

std::vector<std::string_view> KeysOf(size_t call, size_t count) {
  std::vector<std::string_view> keys(count);
  for (size_t i = 0; i < count; ++i) keys[i] = KeyNumbered(call * count + i);
  return keys;
}

Commands SetsOf(size_t call, size_t count) {
  Commands sets;
  for (const std::string_view key : KeysOf(call, count))
    sets.push_back({"SET", key, ValueOfSize(kSmall)});
  return sets;
}

Commands InMulti(Commands commands) {
  commands.insert(commands.begin(), {"MULTI"});
  commands.push_back({"EXEC"});
  return commands;
}

void AddStrings(size_t bytes, std::vector<Feature>& to) {
  const std::string size = bytes == kLarge ? "_100kb" : "";
  const std::string what = absl::StrCat(" of ", bytes, " bytes");
  to.push_back({"get" + size, "Get" + what,
                [=](Store& store, size_t i) { Must(store.Get(KeyFor(bytes, i))); },
                [=](size_t i) {
                  return Commands{{"GET", KeyFor(bytes, i)}};
                }});
  to.push_back(
      {"set" + size, "Set" + what,
       [=](Store& store, size_t i) { Must(store.Set(KeyFor(bytes, i), ValueOfSize(bytes))); },
       [=](size_t i) {
         return Commands{{"SET", KeyFor(bytes, i), ValueOfSize(bytes)}};
       }});
}

void SetAsynchronously(Store& store, const std::vector<std::string_view>& keys) {
  const auto left = std::make_shared<std::latch>(std::ssize(keys));
  const auto done = [left](const absl::StatusOr<SetResult>& set) {
    Must(set.status());
    left->count_down();
  };
  for (const std::string_view key : keys)
    Must(store.async().Set(key, std::string(ValueOfSize(kSmall))).Then(done).status());
  left->wait();
}

void SetInUpdate(Store& store, const std::vector<std::string_view>& keys) {
  Must(store.Update(std::vector<KeyName>(keys.begin(), keys.end()), [&](Transaction& transaction) {
    absl::Status status;
    for (const std::string_view key : keys)
      status.Update(transaction.Set(key, ValueOfSize(kSmall)).status());
    return status;
  }));
}

void SetFieldsInUpdate(Store& store, const std::vector<std::string_view>& fields) {
  Must(store.Update({"fields"}, [&](Transaction& transaction) {
    absl::Status status;
    for (const std::string_view field : fields)
      status.Update(transaction.Hash("fields").Set(field, ValueOfSize(kSmall)).status());
    return status;
  }));
}

Commands FieldSetsOf(size_t call, size_t count) {
  Commands sets;
  for (const std::string_view field : KeysOf(call, count))
    sets.push_back({"HSET", "fields", field, ValueOfSize(kSmall)});
  return sets;
}

void AddBulk(size_t count, std::vector<Feature>& to) {
  const auto name = [=](const char* feature) { return absl::StrCat(feature, "_", count); };
  const auto what = [=](const char* call) { return absl::StrCat(call, " of ", count, " keys"); };
  to.push_back({name("get_many"), what("GetMany"),
                [=](Store& store, size_t i) { Must(store.GetMany(KeysOf(i, count))); },
                [=](size_t i) {
                  Commands commands = {KeysOf(i, count)};
                  commands[0].insert(commands[0].begin(), "MGET");
                  return commands;
                }});
  to.push_back({name("batch"), what("a Batch (MULTI)"),
                [=](Store& store, size_t i) {
                  Batch batch;
                  for (const std::string_view key : KeysOf(i, count))
                    batch.Set(key, ValueOfSize(kSmall));
                  Must(store.Write(batch));
                },
                [=](size_t i) { return InMulti(SetsOf(i, count)); }});
  to.push_back({name("batch_sorted_sets"),
                absl::StrCat("a Batch (MULTI) for ", count, " sorted sets"),
                [=](Store& store, size_t i) {
                  Batch batch;
                  for (const std::string_view key : KeysOf(0, count))
                    batch.SortedSet(key.substr(3)).Increment(KeyNumbered(i % kRange), 1);
                  Must(store.Write(batch));
                },
                [=](size_t i) {
                  Commands adds;
                  for (const std::string_view key : KeysOf(0, count))
                    adds.push_back({"ZINCRBY", key.substr(3), "1", KeyNumbered(i % kRange)});
                  return InMulti(adds);
                }});
  to.push_back({name("async"), what("asynchronous Sets (a pipeline)"),
                [=](Store& store, size_t i) { SetAsynchronously(store, KeysOf(i, count)); },
                [=](size_t i) { return SetsOf(i, count); }});
  to.push_back({name("update"), what("an Update (MULTI) with Sets"),
                [=](Store& store, size_t i) { SetInUpdate(store, KeysOf(i, count)); },
                [=](size_t i) { return InMulti(SetsOf(i, count)); },
                /*is_on_port=*/false});
  to.push_back({name("update_hash"),
                absl::StrCat("an Update (MULTI) of ", count, " fields of one hash"),
                [=](Store& store, size_t i) { SetFieldsInUpdate(store, KeysOf(i, count)); },
                [=](size_t i) { return InMulti(FieldSetsOf(i, count)); },
                /*is_on_port=*/false});
}

std::vector<Feature> CollectionFeatures() {
  const auto key = KeyNumbered;
  return {
      {"hash_set", "a field of a large hash",
       [=](Store& store, size_t i) {
         Must(store.Hash("hash").Set(key(i), key(i + i / kKeys + 1)));
       },
       [=](size_t i) {
         return Commands{{"HSET", "hash", key(i), key(i + i / kKeys + 1)}};
       }},
      {"hash_get", "a field of a large hash",
       [=](Store& store, size_t i) { Must(store.Hash("hash").Get(key(i))); },
       [=](size_t i) {
         return Commands{{"HGET", "hash", key(i)}};
       }},
      {"hash_get_all", "a hash of 100 fields",
       [](Store& store, size_t) { Must(store.Hash("record").GetAll()); },
       [](size_t) {
         return Commands{{"HGETALL", "record"}};
       }},
      {"list_push", "an element of a list",
       [=](Store& store, size_t i) { Must(store.List("pushed").PushFront(key(i))); },
       [=](size_t i) {
         return Commands{{"LPUSH", "pushed", key(i)}};
       }},
      {"list_range", "100 elements of a large list",
       [](Store& store, size_t) { Must(store.List("list").Range(1000, 1099)); },
       [](size_t) {
         return Commands{{"LRANGE", "list", "1000", "1099"}};
       }},
      {"set_add", "a member of a set",
       [=](Store& store, size_t i) {
         Must(store.UnorderedSet(key(i / kKeys).substr(1)).Add(key(i)));
       },
       [=](size_t i) {
         return Commands{{"SADD", key(i / kKeys).substr(1), key(i)}};
       }},
      {"sorted_set_add", "a new score in a large sorted set",
       [=](Store& store, size_t i) { Must(store.SortedSet("ranks").Increment(key(i), 7)); },
       [=](size_t i) {
         return Commands{{"ZINCRBY", "ranks", "7", key(i)}};
       }},
      {"stream_add", "an entry of a stream",
       [=](Store& store, size_t i) {
         Must(store.Stream("events").Add({{"field", key(i)}}));
       },
       [=](size_t i) {
         return Commands{{"XADD", "events", "*", "field", key(i)}};
       }},
  };
}

std::vector<Feature> OtherFeatures() {
  return {
      {"increment", "Increment", [](Store& store, size_t) { Must(store.Increment("counter")); },
       [](size_t) {
         return Commands{{"INCR", "counter"}};
       }},
      {"expire", "Expire",
       [](Store& store, size_t i) { Must(store.Expire(KeyNumbered(i), absl::Hours(1))); },
       [](size_t i) {
         return Commands{{"EXPIRE", KeyNumbered(i), "3600"}};
       }},
      {"publish", "Publish",
       [](Store& store, size_t) { Must(store.Publish("news", ValueOfSize(kSmall))); },
       [](size_t) {
         return Commands{{"PUBLISH", "news", ValueOfSize(kSmall)}};
       }},
      {"bitmap_set", "a bit of a bitmap",
       [](Store& store, size_t i) { Must(store.Bitmap("bits").Set(70'000, i % 2 == 0)); },
       [](size_t i) {
         return Commands{{"SETBIT", "bits", "70000", i % 2 == 0 ? "1" : "0"}};
       }},
      {"hyperloglog_add", "an element of a HyperLogLog",
       [](Store& store, size_t i) { Must(store.HyperLogLog("seen").Add(KeyNumbered(i))); },
       [](size_t i) {
         return Commands{{"PFADD", "seen", KeyNumbered(i)}};
       }},
      {"keys", "Keys with a prefix, among 20,000",
       [](Store& store, size_t) { Must(store.Keys("large:")); },
       [](size_t) {
         return Commands{{"KEYS", "large:*"}};
       }},
      {"rate_limiter", "RateLimiter::Take (a script)",
       [](Store& store, size_t i) {
         Must(
             RateLimiter(store, "limit", {.limit = 100, .ack = Ack::kMemory}).Take(KeyNumbered(i)));
       },
       [](size_t i) {
         return Commands{{"EVALSHA", kTakeSha, "1", KeyNumbered(i).substr(2)}};
       }},
  };
}

}  // namespace

std::string_view KeyNumbered(size_t number) {
  static const std::vector<std::string> keys = [] {
    std::vector<std::string> all(kKeys);
    for (size_t i = 0; i < kKeys; ++i)
      all[i] = absl::StrCat("key:", absl::Hex(i * 0x9e3779b97f4a7c15, absl::kZeroPad16));
    return all;
  }();
  return keys[number % kKeys];
}

std::string_view ValueOfSize(size_t bytes) {
  static const std::string value(kLarge, 'v');
  return std::string_view(value).substr(0, bytes);
}

Commands Preparation() {
  Commands commands = SetsOf(0, kKeys);
  commands.push_back({"SCRIPT", "LOAD", kTake});
  for (size_t i = 0; i < kKeys; ++i) {
    const std::string_view key = KeyNumbered(i);
    commands.push_back({"HSET", "hash", key, key});
    commands.push_back({"LPUSH", "list", key});
    commands.push_back({"ZADD", "ranks", "0", key});
    if (i < kRange) commands.push_back({"HSET", "record", key, key});
    if (i < kLargeKeys) commands.push_back({"SET", KeyFor(kLarge, i), ValueOfSize(kLarge)});
  }
  return commands;
}

std::vector<Feature> Features() {
  std::vector<Feature> features;
  for (const size_t bytes : {kSmall, kLarge}) AddStrings(bytes, features);
  for (const size_t count : {100, 1000}) AddBulk(count, features);
  for (const auto& more : {CollectionFeatures(), OtherFeatures()})
    features.insert(features.end(), more.begin(), more.end());
  return features;
}

}  // namespace vigil::bench
