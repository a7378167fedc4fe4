// Cache<std::shared_ptr<const T>>, and hits in coroutines, on real nodes and clients.
#include <array>
#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/group.h"
#include "tests/vigil/promised.h"
#include "tests/vigil/recipes/begun.h"
#include "vigil/cache.h"
#include "vigil/coroutine.h"
#include "vigil/internal/cache_node/cache_node_parts.h"

namespace vigil::test::shared_objects {
namespace {

using Text = std::shared_ptr<const std::string>;
using Texts = Cache<Text>;
using Keys = std::vector<std::string>;

// Imitates a message, and counts its instances.
struct Counted {
  // The memory that an instance counts with: its SpaceUsedLong(), and half as much for the allocator.
  static constexpr size_t kBytes = 12'000;
  static inline std::atomic<int> alive{0};

  explicit Counted(std::string its_text = "") : text(std::move(its_text)) { ++alive; }
  Counted(const Counted& other) : Counted(other.text) {}
  Counted& operator=(const Counted&) = default;
  ~Counted() { --alive; }

  bool IsInitialized() const { return true; }
  bool SerializeToString(std::string* bytes) const {
    *bytes = text;
    return true;
  }
  bool ParseFromString(const std::string&) { return false; }  // This form would need a copy.
  bool ParseFromArray(const void* bytes, int size) {
    text.assign(static_cast<const char*>(bytes), static_cast<size_t>(size));
    if (text == "throws") throw std::runtime_error("cannot parse");
    return text != "unparsable";
  }
  size_t SpaceUsedLong() const { return kBytes * 2 / 3; }

  std::string text;
};
using Messages = Cache<std::shared_ptr<const Counted>>;

struct ExclaimingCodec {
  static std::string Encode(const std::string& text) { return text; }
  static std::optional<std::string> Decode(std::string_view bytes) {
    return std::string(bytes) + "!";
  }
  static size_t SpaceUsed(const std::string&) { return 50'000; }
};

class SharedObjects : public testing::Test {
 protected:
  static constexpr size_t kBound = 1 << 20;

  std::unique_ptr<Node> node_ = Node::Open({.max_object_memory = kBound}).value();
  const Texts texts_{*node_, "c"};
  const Messages messages_{*node_, "c"};
};

TEST_F(SharedObjects, HitsOfAllCallsAndHandlesShareOneObject) {
  ASSERT_TRUE(texts_.Set("k", "v").ok());
  const Text text = texts_.GetIfPresent("k").value();
  EXPECT_EQ(*text, "v");
  EXPECT_EQ(Texts(*node_, "c").Get("k", [] { return "unused"; }).value(), text);
  EXPECT_EQ(texts_.GetMany({"k"}, [](const Keys&) { return Texts::Loaded(); }).value()[0], text);
  EXPECT_EQ(ResultOf(texts_.async().GetIfPresent("k")).value(), text);
  EXPECT_EQ(texts_.status().decodes, 1u);
  EXPECT_EQ(texts_.status().hits, 4u);
}

TEST_F(SharedObjects, EachKindOfWriteEndsAnObject) {
  const auto load = [&](const char* value) {
    const auto loader = [&](CacheEntryOptions& entry) {
      entry.tags = {"t"};
      return value;
    };
    texts_.Get("k", loader).value();
    return *texts_.Get("k", loader).value();
  };
  EXPECT_EQ(load("1"), "1");
  ASSERT_TRUE(texts_.Invalidate("k").ok());
  EXPECT_EQ(load("2"), "2");
  ASSERT_TRUE(texts_.InvalidateTag("t").ok());
  EXPECT_EQ(load("3"), "3");
  ASSERT_TRUE(texts_.Clear().ok());
  EXPECT_EQ(load("4"), "4");
  ASSERT_TRUE(Cache<int>(*node_, "c").Set("k", 5).ok());  // This overwrites the bytes in place.
  EXPECT_EQ(load("unused"), "5");
}

TEST_F(SharedObjects, EachCallGetsACachedNotFoundUntilTheKeyHasAValue) {
  const Texts texts(*node_, "c", {.not_found_ttl = absl::Hours(1)});
  const absl::Status missing = absl::NotFoundError("no such row");
  const auto load_none = [](const Keys&, auto loaded) { loaded(absl::InternalError("a load")); };
  for (const std::string& key : {std::string("k"), std::string(2000, 'k')}) {
    EXPECT_EQ(texts.Get(key, [&] { return missing; }).status(), missing);
    EXPECT_EQ(texts.Get(key, [] { return "unused"; }).status(), missing);
    EXPECT_EQ(texts.GetIfPresent(key).status(), missing);
    EXPECT_EQ(Cache<std::string>(*node_, "c").GetIfPresent(key).status(), missing);
    EXPECT_EQ(ResultOf(texts.async().GetIfPresent(key)).status(), missing);
    EXPECT_EQ(ResultOf(texts.async().GetMany({key}, load_none)).value()[0], std::nullopt);
    ASSERT_TRUE(texts.Set(key, "v").ok());
    for (int hit = 0; hit < 2; ++hit) EXPECT_EQ(*texts.GetIfPresent(key).value(), "v");
  }
  EXPECT_EQ(texts.status().loads, 2u);
  EXPECT_EQ(texts.status().decodes, 2u);
}

TEST_F(SharedObjects, TypesAndCodecsUnderOneNameHaveTheirOwnObjectsAndSizes) {
  const Cache<Text, ExclaimingCodec> exclaiming(*node_, "c");
  ASSERT_TRUE(texts_.Set("k", std::string(1000, 'v')).ok());
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(texts_.GetIfPresent("k").value()->back(), 'v');
    EXPECT_EQ(exclaiming.GetIfPresent("k").value()->back(), '!');
    EXPECT_EQ(messages_.GetIfPresent("k").value()->text.size(), 1000u);
  }
  EXPECT_EQ(texts_.status().decodes, 3u);
  EXPECT_GT(texts_.status().object_bytes, 1000 + 50'000 + Counted::kBytes);
  EXPECT_LT(texts_.status().object_bytes, 2500 + 50'000 + Counted::kBytes);
}

TEST_F(SharedObjects, ALoaderOrASetPassesAnObjectOrAPointer) {
  const auto text = std::make_shared<std::string>("v");
  int keys = 0;
  const auto get = [&](auto loader) { return texts_.Get(absl::StrCat(++keys), loader); };
  EXPECT_EQ(*get([] { return absl::StatusOr<std::string>("v"); }).value(), "v");
  EXPECT_EQ(*get([&] { return text; }).value(), "v");
  EXPECT_EQ(*get([&] { return absl::StatusOr<Text>(text); }).value(), "v");
  EXPECT_EQ(*get([] { return std::make_unique<std::string>("v"); }).value(), "v");
  EXPECT_TRUE(absl::IsAborted(get([] { return absl::AbortedError(""); }).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(get([] { return nullptr; }).status()));

  const auto objects = [](const Keys&) { return std::map<std::string, std::string>{{"a", "v"}}; };
  const auto null = [](const Keys&) {
    return absl::StatusOr<Texts::Loaded>(Texts::Loaded{{"b", nullptr}});
  };
  const Texts::Values values = texts_.GetMany({"a", "b"}, objects).value();
  EXPECT_EQ(*values[0].value(), "v");
  EXPECT_EQ(values[1], std::nullopt);
  EXPECT_TRUE(absl::IsInvalidArgument(texts_.GetMany({"b"}, null).status()));

  EXPECT_TRUE(texts_.Set("k", text).ok());
  EXPECT_TRUE(ResultOf(texts_.async().Set("k", text)).ok());
  EXPECT_TRUE(ResultOf(texts_.async().Set("k", "v")).ok());
  EXPECT_TRUE(absl::IsInvalidArgument(texts_.Set("k", Text()).status()));
}

TEST_F(SharedObjects, AnAsynchronousLoaderPassesAnObjectOrAPointer) {
  int keys = 0;
  const auto get = [&](auto loader) {
    return *ResultOf(texts_.async().Get(absl::StrCat(++keys), loader)).value();
  };
  EXPECT_EQ(get([](Done<std::string> loaded) { loaded("v"); }), "v");
  EXPECT_EQ(get([](Done<Text> loaded) { loaded(std::make_shared<std::string>("v")); }), "v");
  EXPECT_EQ(get([](CacheEntryOptions&, auto loaded) { loaded("v"); }), "v");
  using Objects = std::map<std::string, std::string>;
  const auto many = [](const Keys&, Done<Objects> loaded) { loaded(Objects{{"a", "v"}}); };
  EXPECT_EQ(*ResultOf(texts_.async().GetMany({"a"}, many)).value()[0].value(), "v");
  const auto in_braces = [](const Keys&, auto loaded) { loaded({}); };
  EXPECT_FALSE(ResultOf(texts_.async().GetMany({"b"}, in_braces)).value()[0].has_value());
}

TEST_F(SharedObjects, ACodecOfThePointerTypeStillWorks) {
  struct PointerCodec {
    static std::string Encode(const Text& text) { return text ? *text : ""; }
    static std::optional<Text> Decode(std::string_view) { return Text(); }
  };
  const Cache<Text, PointerCodec> pointers(*node_, "c");
  EXPECT_EQ(pointers.Get("k", [] { return Text(); }).value(), nullptr);
}

TEST_F(SharedObjects, AValueThatDoesNotParseIsAMiss) {
  for (const char* bytes : {"unparsable", "throws"}) {
    ASSERT_TRUE(texts_.Set("k", bytes).ok());
    EXPECT_EQ(messages_.Get("k", [] { return Counted("v"); }).value()->text, "v");
    EXPECT_TRUE(absl::IsDataLoss(messages_.Get(bytes, [&] { return Counted(bytes); }).status()));
  }
}

TEST_F(SharedObjects, AScanStaysWithinTheBoundAndSparesPopularObjects) {
  constexpr int kFitting = kBound / Counted::kBytes;
  for (int i = 0; i < 10 * kFitting; ++i) ASSERT_TRUE(texts_.Set(absl::StrCat(i), "v").ok());
  const auto scan = [&](int keys) {
    for (int i = 0; i < keys; ++i) {
      messages_.GetIfPresent(absl::StrCat(i)).value();
      ASSERT_LE(Counted::alive, kFitting);
      ASSERT_LE(messages_.status().object_bytes, kBound);
    }
  };
  scan(kFitting / 2);
  scan(10 * kFitting);
  EXPECT_GT(Counted::alive, kFitting * 9 / 10);
  const uint64_t decodes = messages_.status().decodes;
  scan(kFitting / 2);
  EXPECT_EQ(messages_.status().decodes, decodes);
}

TEST_F(SharedObjects, OnlyAnObjectThatACallerHoldsOutlivesTheNode) {
  for (const char* key : {"held", "other"}) {
    ASSERT_TRUE(texts_.Set(key, key).ok());
    messages_.GetIfPresent(key).value();
  }
  const auto held = messages_.GetIfPresent("held").value();
  ASSERT_TRUE(messages_.Clear().ok());
  node_.reset();
  EXPECT_EQ(Counted::alive, 1);
  EXPECT_EQ(held->text, "held");
}

// Destroys `node` while it has an object whose destructor calls the cache.
void DestroyWithAnObjectThatCallsTheCache(auto node) {
  static std::function<void()> on_release;
  struct Calling {
    std::shared_ptr<void> hook;
  };
  struct CallingCodec {
    static std::string Encode(const Calling&) { return ""; }
    static std::optional<Calling> Decode(std::string_view) {
      return Calling{{nullptr, [](void*) { on_release(); }}};
    }
  };
  const Cache<std::shared_ptr<const Calling>, CallingCodec> calling(*node, "calling");
  const Messages messages(*node, "messages");
  int releases = 0;
  on_release = [&] {
    ++releases;
    messages.GetIfPresent("k").IgnoreError();
    EXPECT_TRUE(absl::IsCancelled(messages.Get("new", [] { return Counted(); }).status()));
    EXPECT_FALSE(messages.Invalidate("k").ok());
  };
  ASSERT_TRUE(messages.Set("k", Counted()).ok());
  ASSERT_TRUE(calling.Set("k", Calling()).ok());
  ASSERT_TRUE(calling.GetIfPresent("k").ok());
  node.reset();
  EXPECT_EQ(releases, 1);
  EXPECT_EQ(Counted::alive, 0);
}

TEST(SharedObjectsAtTheEnd, AnObjectsDestructorMayCallTheCacheOfANodeThatIsDestroyed) {
  DestroyWithAnObjectThatCallsTheCache(Node::Open({}).value());
  DestroyWithAnObjectThatCallsTheCache(CacheNode::Open().value());
}

// The writer publishes each version after its write has returned, so no later read may be older.
TEST_F(SharedObjects, ThreadsHitDuringInvalidationsAndEvictions) {
  constexpr int kKeys = 3 * kBound / Counted::kBytes, kPopular = 4, kVersions = 300;
  std::atomic<int> source{0}, published{0};
  const auto read = [&](int key) {
    const int oldest = key < kPopular ? published.load() : 0;
    const auto load = [&] { return Counted(absl::StrCat(source.load())); };
    EXPECT_GE(std::stoi(messages_.Get(absl::StrCat(key), load).value()->text), oldest);
  };
  std::vector<std::jthread> readers;
  for (int reader = 0; reader < 3; ++reader) {
    readers.emplace_back([&, reader] {
      for (int i = 0; i < 2 * kKeys || published < kVersions; ++i) {
        read(i % kPopular);
        read((i + 100 * reader) % kKeys);
      }
    });
  }
  for (int version = 1; version <= kVersions; published = version++) {
    source = version;
    for (int key = 0; key < kPopular; ++key) {
      const std::string name = absl::StrCat(key);
      EXPECT_TRUE(key % 2 == 0 ? messages_.Invalidate(name).ok()
                               : messages_.Set(name, Counted(absl::StrCat(version))).ok());
    }
  }
  readers.clear();
  EXPECT_LE(Counted::alive * Counted::kBytes, kBound);
}

TEST(SharedObjectsBound, IsAQuarterOfMaxMemoryUnlessItIsSet) {
  const auto bound = [](const CacheNodeOptions& options) {
    const auto node = CacheNode::Open(options).value();
    CacheNodeParts& parts = CacheNodeParts::Of(*node);
    const size_t attached = parts.backend.limits().object_bytes_max;
    parts.supervisor.inner().Leave();
    EXPECT_EQ(parts.backend.limits().object_bytes_max, attached);
    return attached;
  };
  EXPECT_EQ(bound({.max_memory = 8 << 20}), 2u << 20);
  EXPECT_EQ(bound({.max_object_memory = 1000}), 1000u);
  EXPECT_EQ(CacheLimits::OfNode({}, 0, 0).object_bytes_max, 64u << 20);
}

TEST(SharedObjectsOfACacheNode, ANewInnerNodeReusesAnIndexButNoObject) {
  const auto node = CacheNode::Open().value();
  InnerNode& inner = CacheNodeParts::Of(*node).supervisor.inner();
  const Texts texts(*node, "c");
  std::vector<uint64_t> indexes;
  for (const char* value : {"1", "2"}) {
    inner.Leave();
    ASSERT_EQ(inner.Open({}), absl::OkStatus());
    inner.Attach();
    indexes.push_back(texts.Set("k", value).value().index);
    EXPECT_EQ(*texts.GetIfPresent("k").value(), value);
  }
  EXPECT_EQ(indexes[0], indexes[1]);
}

TEST(SharedObjectsOfACacheNode, EachPendingFillHasItsOwnObject) {
  const auto node = CacheNode::Open({.logger = [](auto...) {}}).value();
  CacheNodeParts::Of(*node).supervisor.inner().Leave();
  const Texts texts(*node, "c");
  for (const char* value : {"1", "2"}) {
    const Text loaded = texts.Get("k", [&] { return value; }).value();
    EXPECT_EQ(*loaded, value);
    EXPECT_EQ(texts.GetIfPresent("k").value(), loaded);
    texts.Invalidate("k").IgnoreError();
  }
  CacheNodeParts::Of(*node).backend.caches()->Stop();  // Or Close() would wait for a group.
}

// --- Coroutines

// Stores the thread on which the coroutine continues.
template <typename T>
Begun NoteThread(Deferred<T> call, std::thread::id& thread, ResumeOn resume = {}) {
  Awaiter<T> awaiter(std::move(call), {}, std::move(resume));
  const absl::StatusOr<T> result = co_await awaiter;
  EXPECT_EQ(result.status(), absl::OkStatus());
  thread = std::this_thread::get_id();
}

// Returns true if `call` completes while the callback thread of `texts` is blocked.
template <typename T>
bool CompletesAtOnce(const Texts& texts, const Deferred<T>& call, ResumeOn resume = {}) {
  const auto gate = std::make_shared<std::promise<void>>();
  const auto is_blocked = std::make_shared<std::promise<void>>();
  const auto block = [is_blocked, gate](const auto&) {
    is_blocked->set_value();
    gate->get_future().wait();
  };
  EXPECT_TRUE(texts.async().GetIfPresent("missing").Then(block).accepted());
  is_blocked->get_future().wait();
  std::thread::id thread;
  Begun begun = NoteThread(call, thread, std::move(resume));
  gate->set_value();
  begun.ended.get();
  return thread == std::this_thread::get_id();
}

TEST(AwaitedHit, ContinuesOnTheCallersThreadUnlessItHasAnEventLoop) {
  const auto node = CacheNode::Open().value();
  const Texts texts(*node, "c");
  const auto load = [](auto loaded) { loaded("v"); };
  const auto load_none = [](const Keys&, auto loaded) { loaded(Texts::Loaded()); };
  ASSERT_TRUE(texts.Set("k", "v").ok());
  EXPECT_TRUE(CompletesAtOnce(texts, texts.async().Get("k", load)));
  EXPECT_TRUE(CompletesAtOnce(texts, Cache<std::string>(*node, "c").async().GetIfPresent("k")));
  EXPECT_TRUE(CompletesAtOnce(texts, texts.async().GetMany({"k", "k", "k"}, load_none)));
  EXPECT_FALSE(CompletesAtOnce(texts, texts.async().GetMany({"k", "a", "b"}, load_none)));
  EXPECT_FALSE(CompletesAtOnce(texts, texts.async().Get("k", load), [](auto go) { go.resume(); }));
  EXPECT_EQ(texts.status().hits, 7u);

  CacheNodeParts::Of(*node).supervisor.inner().Leave();
  EXPECT_FALSE(CompletesAtOnce(texts, texts.async().Get("pending", load)));
  EXPECT_TRUE(CompletesAtOnce(texts, texts.async().Get("pending", load)));
}

// Reads a key until a callback that waits for the callback thread has run.
Begun PollUntilACallbackHasRun(const Texts& texts) {
  const auto has_run = std::make_shared<std::atomic<bool>>(false);
  const auto note = [has_run](const auto&) { *has_run = true; };
  EXPECT_TRUE(texts.async().GetIfPresent("k").Then(note).accepted());
  for (int hits = 0; hits < 1000 && !*has_run; ++hits) {
    const absl::StatusOr<Text> text = co_await texts.async().GetIfPresent("k");
    EXPECT_TRUE(text.ok());
    // A hit with a callback cannot yield, and so must not use up the turn.
    EXPECT_TRUE(texts.async().GetIfPresent("k").Then({}).accepted());
  }
  EXPECT_TRUE(*has_run);
}

TEST(AwaitedHit, ALoopOfHitsOnTheCallbackThreadLetsOtherCallbacksRun) {
  const auto node = Node::Open({}).value();
  const auto cache_node = CacheNode::Open().value();
  for (const Texts& texts : {Texts(*node, "c"), Texts(*cache_node, "c")}) {
    ASSERT_TRUE(texts.Set("k", "v").ok());
    std::promise<Begun> polling;
    const auto poll = [&](const auto&) { polling.set_value(PollUntilACallbackHasRun(texts)); };
    ASSERT_TRUE(texts.async().GetIfPresent("k").Then(poll).accepted());
    polling.get_future().get().ended.get();
  }
}

TEST(AwaitedHit, ReadsWhenItIsAwaitedAndOwnsItsKeyAndItsLoader) {
  const auto node = CacheNode::Open().value();
  const Texts texts(*node, "c");
  // The key and the loader of the first call are stored inline, and those of the second are not.
  const auto small = [text = std::string(100, 's')](auto loaded) { loaded(text); };
  const auto large = [small, padding = std::array<char, 500>()](auto loaded) {
    EXPECT_EQ(padding.back(), 0);
    small(std::move(loaded));
  };
  const Keys keys = {"k", std::string(500, 'k')};
  std::vector<Deferred<Text>> calls;
  calls.push_back(texts.async().Get(std::string(keys[0]), small));
  calls.push_back(texts.async().Get(std::string(keys[1]), large));
  for (size_t i = 0; i < keys.size(); ++i) {
    Deferred<Text> call = calls[1 - i];
    call = calls[i];
    ASSERT_TRUE(texts.Set(keys[i], "v").ok());
    EXPECT_TRUE(CompletesAtOnce(texts, call));
    ASSERT_TRUE(texts.Invalidate(keys[i]).ok());
    EXPECT_FALSE(CompletesAtOnce(texts, call));
    EXPECT_EQ(*ResultOf(calls[i]).value(), std::string(100, 's'));
  }
}

TEST(SharedObjectsInAGroup, AReplicaSharesItsObjectsAndAClientDecodesEachTime) {
  Group group(3, InMemory([](Options& o) { o.sentinel.down_after = absl::Seconds(10); }));
  const CacheOptions patient{.timeout = absl::Seconds(30)};
  const Texts on_replica(Replica(group), "c", patient), on_client(group.Connect(), "c", patient);
  for (const char* value : {"1", "2"}) {
    ASSERT_TRUE(on_client.Set("k", value).ok());
    for (const Texts* texts : {&on_replica, &on_client}) {
      EXPECT_TRUE(Eventually([&] {
        const auto text = texts->GetIfPresent("k");
        return text.ok() && **text == value;
      }));
    }
  }
  EXPECT_EQ(on_replica.GetIfPresent("k").value(), on_replica.GetIfPresent("k").value());
  EXPECT_GT(on_replica.status().object_bytes, 0u);
  EXPECT_EQ(on_client.status().object_bytes, 0u);
}

}  // namespace
}  // namespace vigil::test::shared_objects
