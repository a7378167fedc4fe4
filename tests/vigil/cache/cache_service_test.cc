// The caches of one node in virtual time. The test decides whether and when a message is answered.
#include "vigil/internal/cache/cache_service.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ctime>
#include <deque>
#include <map>
#include <memory>
#include <new>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/engine.h"
#include "tests/support/fakes/manual_clock.h"
#include "vigil/internal/cache/bulk_invalidation.h"
#include "vigil/internal/cache/cache_call.h"
#include "vigil/internal/cache/hit_path.h"
#include "vigil/internal/cache/invalidating_write.h"
#include "vigil/internal/kept_invalidations.h"
#include "vigil/internal/write/log_position.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil::cache_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Its engine stands for the data of both this node and the master.
class VirtualNode final : public CacheBackend {
 public:
  struct Message {
    SharedCommand command;
    Done<Outcome> done;
  };

  VirtualNode() { engine_->OpenGate({}); }

  void Pass(absl::Duration time) {
    const MonoTime end = clock_.Mono() + time;
    while (!tasks_.empty() && tasks_.begin()->first <= end) {
      auto task = tasks_.extract(tasks_.begin());
      clock_.Advance(std::max(task.key() - clock_.Mono(), absl::ZeroDuration()));
      task.mapped()();
    }
    clock_.Advance(end - clock_.Mono());
  }
  void KeepMarkTablesSmall() { engine_->SetLimits(16, 1000, 1000, {.group_protocol = 8}); }
  void AnswerAll() {
    for (; !messages.empty(); Pass({})) {
      Message message = std::move(messages.front());
      messages.pop_front();
      message.done(Execute(*message.command));
    }
  }
  Outcome Execute(const Command& command) {
    Outcome outcome;
    if (command.kind == Command::Kind::kCacheFills) {
      ExecuteFills(command.value, outcome);
    } else {
      EXPECT_EQ(engine_->Execute(command, outcome).status(), absl::OkStatus());
    }
    outcome.receipt = {ToLogPosition({epoch, engine_->last_index()}), command.ack};
    return outcome;
  }
  // Runs `work` in the body of a transaction, and returns the status of that transaction.
  absl::Status InTransaction(const std::function<void()>& work) {
    const auto body = [&](engine::Transaction* transaction) -> absl::Status {
      const TransactionImpl running(*transaction);
      work();
      return running.misuse();
    };
    return engine_->Transact({.all_keys = true}, body).status();
  }

  const Clock& clock() const override { return clock_; }
  CacheLimits limits() const override { return allowed; }
  void Warn(const std::string& text) override { warnings.push_back(text); }
  void Post(absl::Duration delay, std::function<void()> task) override {
    if (std::exchange(next_post_fails, false)) throw std::bad_alloc();
    tasks_.emplace(clock_.Mono() + delay, std::move(task));
  }
  const engine::CacheReader* data() const override { return &engine_->caches(); }
  std::optional<LogEnd> log_end() const override {
    return LogEnd{Lineage{1}, epoch, engine_->last_index()};
  }
  MonoTime confirmed_at() const override { return confirmed; }
  void NoteHit(std::string_view) override {}
  void Observe(absl::Span<const CacheQuery> queries, bool, Observed done) override {
    CacheBackend::Observe(queries, false, [&](std::vector<Observation> seen) {
      if (is_unloaded) seen.assign(seen.size(), {.end = *log_end(), .confirmed_at = confirmed});
      if (after_observing) std::exchange(after_observing, nullptr)();
      if (!observes_late) return done(std::move(seen));
      answer_observation = [answer = std::move(done), seen]() mutable { answer(std::move(seen)); };
    });
  }
  bool reaches_master() const override { return is_connected; }
  bool fills_need_messages() const override { return delays_fills; }
  absl::Status CheckDeliverable() const override {
    return is_connected ? absl::OkStatus() : NoQuorumError();
  }
  bool keeps_quorum_acks() const override { return true; }
  void Send(const Command& command, Done<Outcome> done) override {
    messages.push_back({CopyCommand(command), std::move(done)});
  }
  AsyncOperation Begin(const Command& command, Done<Outcome> done) override {
    Send(command, std::move(done));
    return {};
  }

  Epoch epoch{1, NodeId{7}};
  MonoTime confirmed = MonoTime::InfiniteFuture();
  bool is_connected = true;
  bool is_unloaded = false;
  bool delays_fills = false;
  bool next_post_fails = false;
  uint64_t entry_bytes_max = 0;  // See FillsAnswer.
  size_t uploaded_bytes = 0;     // Of all fills that have reached the master.
  // If true, a lookup is answered only when the test calls `answer_observation`, as on a client.
  bool observes_late = false;
  absl::AnyInvocable<void()> answer_observation;
  CacheLimits allowed;
  std::function<void()> after_observing;
  std::deque<Message> messages;
  std::vector<std::string> warnings;

 private:
  void ExecuteFills(std::string_view bytes, Outcome& results) {
    FillsAnswer answer{.entry_bytes_max = entry_bytes_max};
    uploaded_bytes += bytes.size();
    for (internal::TupleReader in(bytes); !in.done();) {
      const auto fill = in.Read<EncodedFill>();
      FillResult& result = answer.results.emplace_back(FillResult::kRefused);
      if (answer.IsOversized(fill.entry.size())) continue;
      result = Execute(FillRequest(fill).command()).As<bool>() ? FillResult::kStored
                                                               : FillResult::kOutdated;
    }
    internal::TupleWriter<>(results.tuple).Add(answer);
  }

  ManualClock clock_;
  const std::unique_ptr<engine::Engine> engine_ =
      engine::Engine::Open({.shards = 2, .background = false}, nullptr, clock_, {}).value();
  std::multimap<MonoTime, std::function<void()>> tasks_;
};

class CacheInVirtualTime : public testing::Test {
 protected:
  // "(waiting)", the value, or the name of the error's code.
  using Result = std::shared_ptr<std::string>;

  ~CacheInVirtualTime() override {
    service_->Stop();
    node_.Pass({});
  }

  CacheRef Ref() { return {service_, cache_, options_, decoder_}; }
  // The loader ends when the test calls EndLoad.
  Result BeginGet(const std::string& key = "k") { return BeginGetMany({key}); }
  Result BeginGetMany(const std::vector<std::string>& keys) {
    const auto result = std::make_shared<std::string>("(waiting)");
    const auto call = std::make_shared<CacheCall>(
        std::make_shared<CacheRef>(Ref()),
        CacheCall::Request{[this, result](size_t, internal::FoundValue& value) {
                             if (parses_ && !parses_(value.bytes)) return false;
                             const auto* object =
                                 static_cast<const std::string*>(value.object.get());
                             *result = object != nullptr ? *object : value.bytes;
                             return true;
                           },
                           [this](const auto&, Done<internal::LoadedEntries> loaded) {
                             loads_.push_back(std::move(loaded));
                           },
                           /*many=*/false, call_timeout_});
    for (size_t i = 0; i < keys.size(); ++i) EXPECT_TRUE(call->AddKey(i, keys[i]).ok());
    call->Begin([result](absl::Status status) {
      if (!status.ok()) *result = absl::StatusCodeToString(status.code());
    });
    node_.Pass({});
    return result;
  }
  void EndLoad(size_t number, absl::StatusOr<std::string> value, CacheEntryOptions entry = {}) {
    loads_.at(number)(internal::LoadedEntries{{std::move(value), std::move(entry)}});
    node_.Pass({});
  }
  // With a loader that takes no time, and returns the number of its run. No time passes.
  std::string Get(const std::string& key = "k", CacheEntryOptions entry = {}) {
    const size_t before = loads_.size();
    const Result result = BeginGet(key);
    if (loads_.size() > before)
      EndLoad(before, absl::StrCat("load ", before + 1), std::move(entry));
    return *result;
  }

  void InvalidateOnAnotherNode(const CacheKey& key) {
    node_.Execute({.rule = "cache.invalidate", .key = key});
  }
  void InvalidateInVain(const CacheKey& key) {
    InvalidatingWrite write(Ref(), KeyName(key).name);
    EXPECT_FALSE(write.End(absl::UnavailableError("no master")).ok());
  }
  void SetInVain(const std::string& key, const std::string& value) {
    const auto entry = service_->MakeEntry(*cache_, options_, {value}, node_.clock().Wall());
    InvalidatingWrite write(Ref(), cache_->entry_prefix + key,
                            std::make_shared<engine::CacheEntry>(entry.value()));
    EXPECT_FALSE(write.End(absl::UnavailableError("no master")).ok());
  }
  Outcome ClaimOnAnotherNode() {
    const CacheKey entry = CacheKey::OfEntry("c", "k");
    const std::string claim = ClaimKeyOf(KeyName(entry).name);
    internal::Request request({.rule = "cache.claim", .key = {claim, {engine::kCacheDatabase}}},
                              /*owner=*/2, node_.log_end()->index, absl::Seconds(2), false);
    request.AddKey(entry);
    return node_.Execute(request.command());
  }
  CacheStatus status() const { return service_->StatusOf(*cache_); }

  CacheOptions options_{.ttl = absl::Minutes(1), .timeout = absl::Seconds(5)};
  std::optional<Duration> call_timeout_;
  std::function<bool(const std::string&)> parses_;
  internal::ObjectDecoder decoder_ = nullptr;
  VirtualNode node_;
  const std::shared_ptr<CacheService> service_ = std::make_shared<CacheService>(node_, 1);
  const std::shared_ptr<NamedCache> cache_ = service_->Register("c").value();
  std::deque<Done<internal::LoadedEntries>> loads_;
};

// --- Shared objects

class ObjectsInVirtualTime : public CacheInVirtualTime {
 protected:
  ObjectsInVirtualTime() {
    decoder_ = [](std::string& bytes) -> internal::DecodedObject {
      return {std::make_shared<std::string>(bytes), [] { return size_t{1}; }};
    };
    node_.allowed.object_bytes_max = 1 << 20;
    EXPECT_EQ(Get(), "load 1");
    node_.AnswerAll();
    EXPECT_EQ(Get(), "load 1");  // Decodes the stored value.
  }

  // Returns the value that the fast path serves, the name of its error's code, or "(miss)".
  std::string Hit(const std::string& key = "k", bool may_load = true) {
    std::string text;
    const auto parse = [&](size_t, internal::FoundValue& value) {
      text = *static_cast<const std::string*>(value.object.get());
      return true;
    };
    absl::Status status;
    if (!TryHit(Ref(), node_, *node_.data(), {key, parse, 0, may_load}, status)) return "(miss)";
    return status.ok() ? text : absl::StatusCodeToString(status.code());
  }
};

TEST_F(ObjectsInVirtualTime, AHitBesideTheInvalidationOfAnotherKeyDoesNotNeedTheLockOfTheCore) {
  InvalidateInVain(CacheKey::OfEntry("c", "other"));
  EXPECT_EQ(service_->WithCore([&](CacheCore&) { return Hit(); }), "load 1");
}

TEST_F(ObjectsInVirtualTime, TheWaitersOfALoadShareOneObjectThatTheTableHasNoRoomFor) {
  node_.allowed.object_bytes_max = 0;
  for (const CacheEntryOptions& entry : {CacheEntryOptions{}, CacheEntryOptions{.tags = {"t"}}}) {
    const uint64_t before = status().decodes;
    const std::string key = absl::StrCat("v", loads_.size());
    std::vector<Result> results(64);
    for (Result& result : results) result = BeginGet(key);
    EndLoad(loads_.size() - 1, "large", entry);
    for (const Result& result : results) EXPECT_EQ(*result, "large");
    EXPECT_EQ(status().decodes, before + 1);
  }
}

TEST_F(ObjectsInVirtualTime, ConcurrentHitsDecodeALargeValueOnce) {
  node_.allowed.object_bytes_max = 0;
  const std::string large(64 << 10, 'v');
  BeginGet("v");
  EndLoad(1, large);
  node_.AnswerAll();
  const uint64_t before = status().decodes;
  const auto held_by_another_hit = service_->decodes().Join(*cache_, "v", decoder_);
  std::thread other([&] { EXPECT_EQ(Hit("v"), large); });
  EXPECT_EQ(Hit("v"), large);
  other.join();
  EXPECT_EQ(status().decodes, before + 1);
}

TEST_F(ObjectsInVirtualTime, TheWaitersOfAnotherNodesLoadShareOneObject) {
  node_.allowed.object_bytes_max = 0;
  options_.once_per_group = true;
  const CacheKey key = CacheKey::OfEntry("c", "k");
  InvalidateOnAnotherNode(key);
  ASSERT_TRUE(ClaimOnAnotherNode().As<bool>());
  const uint64_t before = status().decodes;
  const Result first = BeginGet(), second = BeginGet();
  const engine::CacheEntry entry{.load_index = node_.log_end()->index,
                                 .fresh_until = engine::CacheEntry::kNever,
                                 .value = "theirs"};
  node_.Execute(FillRequest({KeyName(key).name, entry.Encode(), 0, /*ends_claim=*/true}).command());
  node_.AnswerAll();
  node_.Pass(absl::Milliseconds(50));
  EXPECT_EQ(*first + *second, "theirstheirs");
  EXPECT_EQ(status().decodes, before + 1);
}

TEST_F(ObjectsInVirtualTime, TheFastPathServesAValueUntilItIsInvalidated) {
  for (const bool is_stored : {false, true}) {
    for (const bool is_local : {false, true}) {
      for (const CacheKey& key :
           {CacheKey::OfEntry("c", "v"), CacheKey::OfTag("c", "t"), CacheKey::OfCache("c")}) {
        SCOPED_TRACE(testing::Message() << is_stored << is_local << KeyName(key).name);
        const std::string value = Get("v", {.tags = {"t"}});
        if (is_stored) node_.AnswerAll();
        InvalidateInVain(CacheKey::OfTag("c", "other"));
        EXPECT_EQ(Hit("v"), value);
        is_local ? InvalidateInVain(key) : InvalidateOnAnotherNode(key);
        EXPECT_EQ(Hit("v"), "(miss)");
        node_.Pass(absl::Seconds(1));
        node_.AnswerAll();
      }
    }
  }
}

TEST_F(ObjectsInVirtualTime, TheFastPathOfAnUnconfirmedNodeServesItsOwnLoadForMaxStaleness) {
  node_.confirmed = {};
  EXPECT_EQ(Hit(), "(miss)");
  EXPECT_EQ(Get(), "load 2");
  node_.Pass(options_.max_staleness - absl::Milliseconds(1));
  EXPECT_EQ(Hit(), "load 2");
  node_.Pass(absl::Milliseconds(1));
  EXPECT_EQ(Hit(), "(miss)");
}

TEST_F(ObjectsInVirtualTime, TheFastPathServesNoPendingFillAfterItsTtlItsEpochOrClose) {
  options_.stale_if_error = absl::Hours(1);
  EXPECT_EQ(Get("v"), "load 2");
  node_.Pass(options_.ttl);
  EXPECT_EQ(Hit("v"), "(miss)");

  EXPECT_EQ(Get("v"), "load 3");
  ++node_.epoch.number;
  EXPECT_EQ(Hit("v"), "(miss)");

  EXPECT_EQ(Get("v"), "load 4");
  EXPECT_EQ(Hit("v"), "load 4");
  service_->Stop();
  EXPECT_EQ(Hit("v"), "(miss)");
}

TEST_F(ObjectsInVirtualTime, TheFastPathServesAStaleValueOnlyToAReadThatWouldStartNoLoad) {
  options_.stale_while_revalidate = absl::Hours(1);
  EXPECT_EQ(Get("v"), "load 2");
  node_.AnswerAll();
  node_.Pass(options_.ttl);
  EXPECT_EQ(Hit("v"), "(miss)");
  EXPECT_EQ(*BeginGet("v"), "load 2");  // Starts the reload.
  EXPECT_EQ(Hit("v"), "load 2");
  EXPECT_EQ(Hit("v", /*may_load=*/false), "(miss)");
  EXPECT_EQ(status().stale_hits, 2u);
}

// After each random step, the fast path must give the answer of a CacheCall if that call needs no
// load, and must otherwise miss.
TEST_F(ObjectsInVirtualTime, TheFastPathAnswersLikeACacheCall) {
  options_ = {.ttl = absl::Seconds(1),
              .stale_while_revalidate = absl::Seconds(1),
              .stale_if_error = absl::Seconds(8),
              .not_found_ttl = absl::Seconds(1),
              .timeout = absl::Seconds(2),
              .abandon_load_after = absl::Seconds(2),
              .max_staleness = absl::Seconds(3)};
  const CacheKey covering[] = {CacheKey::OfEntry("c", "v"), CacheKey::OfTag("c", "t"),
                               CacheKey::OfCache("c")};
  const absl::Status errors[] = {absl::NotFoundError("gone"), absl::InternalError("down")};
  Random random(1);
  size_t ended = loads_.size();
  std::map<std::string, int> answers;
  for (int step = 0; step < 20'000; ++step) {
    const uint64_t choice = random.Uniform(100);
    if (choice < 40) {
      node_.Pass(absl::Milliseconds(random.Uniform(600)));
    } else if (choice < 70 && ended < loads_.size()) {
      const uint64_t result = random.Uniform(4);
      EndLoad(ended++,
              result < 2 ? errors[result] : absl::StatusOr<std::string>(absl::StrCat(step)),
              {.tags = {"t"}});
    } else if (choice < 85) {
      node_.AnswerAll();
    } else if (choice < 95) {
      node_.confirmed = node_.clock().Mono();
    } else if (choice < 97) {
      InvalidateOnAnotherNode(covering[random.Uniform(3)]);
    } else if (choice < 99) {
      InvalidateInVain(covering[random.Uniform(3)]);
    } else {
      ++node_.epoch.number;
    }
    node_.Pass({});
    const uint64_t stale_hits = status().stale_hits;
    const std::string fast = Hit("v");
    ++answers[status().stale_hits > stale_hits ? "stale"
              : absl::ascii_isdigit(fast[0])   ? "fresh"
                                               : fast];
    const size_t loads = loads_.size();
    const std::string slow = *BeginGet("v");
    ASSERT_EQ(fast, loads_.size() > loads || slow == "(waiting)" ? "(miss)" : slow) << step;
  }
  for (const char* kind : {"fresh", "stale", "NOT_FOUND", "(miss)"})
    EXPECT_GT(answers[kind], 200) << kind;
}

// --- Loaders that give up

TEST_F(CacheInVirtualTime, TheWaitersOfAnImpatientCallerShareOneNewLoad) {
  for (const absl::Status& error : {absl::CancelledError(""), absl::DeadlineExceededError("")}) {
    const std::string code = absl::StatusCodeToString(error.code());
    loads_.clear();
    const Result impatient = BeginGet(code), second = BeginGet(code), third = BeginGet(code);
    EndLoad(0, error);
    EXPECT_EQ(*impatient, code);
    ASSERT_EQ(loads_.size(), 2u);
    EndLoad(1, "value");
    EXPECT_EQ(*second, "value");
    EXPECT_EQ(*third, "value");
  }
}

TEST_F(CacheInVirtualTime, ASourceThatAlwaysTimesOutGetsOneLoadAtATimeAndNoCallerWaitsLonger) {
  std::vector<Result> results;
  for (int i = 0; i < 10; ++i) results.push_back(BeginGet());
  for (size_t load = 0; load < 2; ++load) {
    node_.Pass(absl::Seconds(2));
    ASSERT_EQ(loads_.size(), load + 1);
    EndLoad(load, absl::DeadlineExceededError(""));
  }
  EXPECT_EQ(std::ranges::count_if(results, [](const Result& r) { return *r == "(waiting)"; }), 8);
  node_.Pass(absl::Seconds(1));
  for (const Result& result : results) EXPECT_EQ(*result, "DEADLINE_EXCEEDED");
  EXPECT_EQ(loads_.size(), 3u);
}

TEST_F(CacheInVirtualTime, ACallThatNamesAKeyTwiceDoesNotRepeatItsOwnCancelledLoad) {
  const Result result = BeginGetMany({"k", "k"});
  EndLoad(0, absl::CancelledError(""));
  EXPECT_EQ(*result, "CANCELLED");
  EXPECT_EQ(loads_.size(), 1u);
}

// --- Outages

struct Outage {
  const char* name;
  void (*begin)(VirtualNode&);
};
const Outage kOutages[] = {
    {"TheMasterHangs", [](VirtualNode&) {}},
    {"ThereIsNoMaster", [](VirtualNode& node) { node.is_connected = false; }},
    {"AFullSyncHasUnloadedTheData",
     [](VirtualNode& node) {
       node.is_connected = false;
       node.is_unloaded = true;
     }},
    {"BeforeTheFirstContact",
     [](VirtualNode& node) {
       node.is_connected = false;
       node.epoch = {};
     }},
};

class CacheInAnOutage : public CacheInVirtualTime, public testing::WithParamInterface<Outage> {};

// No message is ever answered.
TEST_P(CacheInAnOutage, NoGetWaitsAndAKeyIsLoadedOncePerTtlEpochAndInvalidation) {
  GetParam().begin(node_);
  for (int second = 0; second < 180; ++second) {
    ASSERT_EQ(Get(), absl::StrCat("load ", second / 60 + 1));
    node_.Pass(absl::Seconds(1));
  }
  EXPECT_EQ(Get(), "load 4");
  InvalidateInVain(CacheKey::OfEntry("c", "k"));
  EXPECT_EQ(Get(), "load 5");
  EXPECT_EQ(Get(), "load 5");
  ++node_.epoch.number;
  EXPECT_EQ(Get(), "load 6");
  EXPECT_EQ(Get(), "load 6");
}

TEST_P(CacheInAnOutage, AnUnconfirmedNodeLoadsAKeyOncePerMaxStaleness) {
  GetParam().begin(node_);
  node_.confirmed = {};
  for (int second = 0; second < 30; ++second) {
    ASSERT_EQ(Get(), absl::StrCat("load ", second / 10 + 1));
    node_.Pass(absl::Seconds(1));
  }
}

INSTANTIATE_TEST_SUITE_P(, CacheInAnOutage, testing::ValuesIn(kOutages),
                         [](const auto& outage) { return outage.param.name; });

TEST_F(CacheInVirtualTime, AReadFindsTheFillThatHasJustReplacedAnUnparsableValue) {
  Get();
  node_.Pass(absl::Milliseconds(50));
  node_.AnswerAll();
  parses_ = [](const std::string& value) { return value != "load 1"; };
  EXPECT_EQ(Get(), "load 2");
  node_.Pass(absl::Milliseconds(50));
  ASSERT_EQ(node_.messages.size(), 1u);
  parses_ = [this](const std::string& value) {
    node_.AnswerAll();
    return value != "load 1";
  };
  EXPECT_EQ(Get(), "load 2");
}

TEST_F(CacheInVirtualTime, PendingFillsKeepTheirBoundAndAreSentAfterTheOutage) {
  node_.is_connected = false;
  node_.allowed.pending_bytes_max = 10'000;
  for (int i = 0; i < 100; ++i) {
    Get(absl::StrCat(i));
    ASSERT_EQ(Get("0"), "load 1");  // the one in use stays
    ASSERT_LE(status().pending_bytes, 10'000u);
  }
  const uint64_t pending = status().pending_fills;
  EXPECT_EQ(status().dropped_fills, 100 - pending);
  node_.is_connected = true;
  node_.Pass(absl::Seconds(1));
  EXPECT_EQ(node_.messages.size(), 1u);
  node_.AnswerAll();
  EXPECT_EQ(status().pending_bytes, 0u);
  EXPECT_EQ(status().dropped_fills, 100 - pending);
  EXPECT_EQ(Get("99"), "load 100");
}

TEST_F(CacheInVirtualTime, TheFirstFillLeavesAtOnceAndLaterFillsShareABatch) {
  node_.delays_fills = true;
  Get("first");
  EXPECT_EQ(node_.messages.size(), 1u);
  node_.AnswerAll();
  for (int i = 0; i < 124; ++i) {
    Get(absl::StrCat(i));
    node_.Pass(absl::Milliseconds(1));
  }
  EXPECT_TRUE(node_.messages.empty());
  node_.Pass(absl::Milliseconds(1));
  EXPECT_EQ(node_.messages.size(), 1u);
  node_.AnswerAll();
  EXPECT_EQ(status().pending_fills, 0u);
}

TEST_F(CacheInVirtualTime, ABatchLeavesEarlyIfItIsFullOrEndsAClaim) {
  node_.delays_fills = true;
  node_.allowed.batch_bytes_max = 1000;
  Get("first");
  node_.AnswerAll();
  Get(std::string(1000, 'k'));
  node_.AnswerAll();
  EXPECT_EQ(status().pending_fills, 0u);
  options_.once_per_group = true;
  BeginGet();
  node_.AnswerAll();
  EndLoad(2, "claimed");
  EXPECT_EQ(node_.messages.size(), 1u);
}

TEST_F(CacheInVirtualTime, RefusedFillsAreServedAndBackOffInSmallBatches) {
  const std::string large(40'000, 'v');
  node_.is_connected = false;
  for (size_t i = 0; i < 20; ++i) {
    BeginGet(absl::StrCat(i));
    EndLoad(i, large);
  }
  node_.is_connected = true;
  service_->FlushFills();
  const auto end_batch = [&](bool is_stored, int pause_ms) {
    ASSERT_EQ(node_.messages.size(), 1u) << pause_ms;
    auto batch = std::move(node_.messages.front());
    node_.messages.pop_front();
    batch.done(is_stored ? absl::StatusOr<Outcome>(node_.Execute(*batch.command))
                         : absl::UnavailableError("the group is behind"));
    node_.Pass(absl::Milliseconds(pause_ms - 1));
    EXPECT_TRUE(node_.messages.empty()) << pause_ms;
    node_.Pass(absl::Milliseconds(1));
  };
  for (const int pause_ms : {20, 40, 80, 160, 320, 640, 1280, 2000, 2000})
    end_batch(false, pause_ms);
  EXPECT_EQ(Get("19"), large);
  for (const int pause_ms : {1000, 500, 250}) end_batch(true, pause_ms);
  EXPECT_EQ(status().pending_fills, 20u - (1 + 2 + 4));
}

TEST_F(CacheInVirtualTime, ABatchThatTheMasterCutsShortShortensThePause) {
  node_.is_connected = false;
  for (int i = 0; i < 10; ++i) Get(absl::StrCat(i));
  node_.is_connected = true;
  service_->FlushFills();
  const auto end_batch = [&](const absl::StatusOr<Outcome>& answer, int pause_ms) {
    ASSERT_EQ(node_.messages.size(), 1u) << pause_ms;
    std::exchange(node_.messages, {}).front().done(answer);
    node_.Pass(absl::Milliseconds(pause_ms - 1));
    EXPECT_TRUE(node_.messages.empty()) << pause_ms;
    node_.Pass(absl::Milliseconds(1));
  };
  for (const int pause_ms : {20, 40, 80, 160}) end_batch(absl::UnavailableError(""), pause_ms);
  Outcome first_only;
  internal::TupleWriter<> results(first_only.tuple);
  results.Item(FillResult::kOutdated);
  results.End();
  for (const int pause_ms : {120, 90}) end_batch(first_only, pause_ms);
}

class BackedOffFills : public CacheInVirtualTime {
 protected:
  // Ends 100 ms into a pause of 1,280 ms, with three large fills that are unsent.
  void SetUp() override {
    node_.is_connected = false;
    for (; load_ < 3; ++load_) {
      BeginGet(absl::StrCat(load_));
      EndLoad(load_, std::string(40'000, 'v'));
    }
    node_.is_connected = true;
    service_->FlushFills();
    for (const int pause_ms : {20, 40, 80, 160, 320, 640}) {
      Refuse();
      node_.Pass(absl::Milliseconds(pause_ms));
    }
    Refuse();
    node_.Pass(absl::Milliseconds(100));
  }
  void Refuse() {
    ASSERT_EQ(node_.messages.size(), 1u);
    auto batch = std::move(node_.messages.front());
    node_.messages.pop_front();
    batch.done(absl::UnavailableError("the group is behind"));
  }
  void LoadWithClaim(const std::string& value) {
    options_.once_per_group = true;
    BeginGet(absl::StrCat(load_));
    node_.AnswerAll();
    EndLoad(load_++, value);
  }

  size_t load_ = 0;
};

TEST_F(BackedOffFills, AFillThatEndsAClaimLeavesAtOnceAndDoesNotEndThePause) {
  LoadWithClaim("claimed");
  Refuse();
  node_.Pass(absl::Milliseconds(99));
  EXPECT_TRUE(node_.messages.empty());
  node_.Pass(absl::Milliseconds(1));
  node_.AnswerAll();
  EXPECT_EQ(status().pending_fills, 3u);
  node_.Pass(absl::Milliseconds(1079));
  EXPECT_TRUE(node_.messages.empty());
  node_.Pass(absl::Milliseconds(1));
  EXPECT_EQ(node_.messages.size(), 1u);
}

TEST_F(BackedOffFills, FillsThatEndClaimsCannotFloodTheLink) {
  for (int i = 0; i < 5; ++i) LoadWithClaim(std::string(40'000, 'v'));
  node_.Pass(absl::Seconds(1));
  node_.AnswerAll();
  EXPECT_EQ(status().pending_fills, 6u);
}

TEST_F(BackedOffFills, AnUpdateSendsTheFillOfItsKeyAndCloseSendsABatch) {
  service_->FlushFill(cache_->entry_prefix + "2");
  EXPECT_EQ(node_.messages.size(), 1u);
  node_.AnswerAll();
  EXPECT_TRUE(node_.messages.empty());
  service_->FlushFills();
  EXPECT_EQ(node_.messages.size(), 1u);
}

TEST_F(CacheInVirtualTime, BatchesOfFillsBeginSmallAndDoubleWithEachSuccess) {
  for (size_t load = 0; load < 16; ++load) {
    BeginGet(absl::StrCat(10 + load));
    EndLoad(load, std::string(8000, 'v'));
  }
  std::vector<size_t> fills;
  for (; !node_.messages.empty(); node_.messages.pop_front()) {
    VirtualNode::Message& batch = node_.messages.front();
    fills.push_back(batch.command->value.size() / 8000);
    batch.done(node_.Execute(*batch.command));
  }
  EXPECT_THAT(fills, ElementsAre(1, 2, 4, 8, 1));
}

TEST_F(CacheInVirtualTime, TheFillOfAnUpdateWaitsNeitherForABatchInFlightNorBehindOthers) {
  node_.delays_fills = true;
  Get("in flight");
  Get("other");
  Get("updated");
  service_->FlushFill(cache_->entry_prefix + "in flight");
  service_->FlushFill(cache_->entry_prefix + "updated");
  ASSERT_EQ(node_.messages.size(), 2u);
  const std::string batch(node_.messages[1].command->value);
  EXPECT_THAT(batch, HasSubstr("updated"));
  EXPECT_THAT(batch, testing::Not(HasSubstr("other")));
}

TEST_F(CacheInVirtualTime, AValueThatIsTooLargeCountsAsDroppedOnce) {
  options_.once_per_group = true;
  node_.allowed.max_value_bytes = 100;
  BeginGet();
  node_.AnswerAll();
  node_.is_connected = false;
  EndLoad(0, std::string(200, 'v'));
  node_.Pass(absl::Seconds(2));
  EXPECT_EQ(status().pending_fills, 0u);
  EXPECT_EQ(status().dropped_fills, 1u);
}

class OversizedFills : public CacheInVirtualTime {
 protected:
  OversizedFills() {
    node_.delays_fills = true;
    node_.entry_bytes_max = FillBytesMax(100);
  }
  void Load(const std::string& key, size_t bytes) {
    BeginGet(key);
    node_.AnswerAll();
    EndLoad(loads_.size() - 1, std::string(bytes, 'v'));
    for (int i = 0; i < 5; ++i) {
      node_.AnswerAll();
      node_.Pass(absl::Seconds(1));
    }
  }
  bool IsStored(const std::string& key) {
    const auto entry =
        node_.data()->Find(cache_->entry_prefix + key, cache_->hash, node_.clock().Wall());
    return entry && entry->kind == engine::CacheEntry::Kind::kValue;
  }
};

TEST_F(OversizedFills, ALargeValueIsNotEvenUploadedAndIsServedUntilItsInvalidation) {
  Load("k", 300'000);
  EXPECT_EQ(node_.uploaded_bytes, 0u);
  EXPECT_EQ(status().oversized_fills, 1u);
  EXPECT_EQ(Get().size(), 300'000u);
  InvalidateOnAnotherNode(CacheKey::OfEntry("c", "k"));
  EXPECT_EQ(Get(), "load 2");
}

TEST_F(OversizedFills, AValueThatTheMasterRefusesForItsSizeCountsOnce) {
  Load("k", 200'000);
  EXPECT_LT(node_.uploaded_bytes, 2 * 200'000u);
  EXPECT_EQ(status().oversized_fills, 1u);
  EXPECT_EQ(Get().size(), 200'000u);
}

TEST_F(OversizedFills, AGroupThatHasShrunkSharesLargeValuesAgain) {
  Load("before", 300'000);
  node_.entry_bytes_max = FillBytesMax(2);
  Load("after", 300'000);
  EXPECT_FALSE(IsStored("before"));
  EXPECT_TRUE(IsStored("after"));
}

TEST_F(OversizedFills, TheQuestionForTheLimitBacksOffLikeABatch) {
  BeginGet();
  EndLoad(0, std::string(300'000, 'v'));
  ASSERT_EQ(node_.messages.size(), 1u);
  auto question = std::move(node_.messages.front());
  node_.messages.pop_front();
  question.done(absl::UnavailableError("the group is behind"));
  EXPECT_TRUE(node_.messages.empty());
  node_.Pass(absl::Seconds(1));
  EXPECT_EQ(node_.messages.size(), 1u);
}

TEST_F(OversizedFills, AnOversizedValueEndsItsClaimAndLaterLoadsTakeNone) {
  options_.once_per_group = true;
  for (const size_t bytes : {200'000, 300'000}) {
    InvalidateOnAnotherNode(CacheKey::OfEntry("c", "k"));
    BeginGet();
    node_.AnswerAll();
    EndLoad(loads_.size() - 1, std::string(bytes, 'v'));
    node_.AnswerAll();
    EXPECT_TRUE(ClaimOnAnotherNode().As<bool>());
    node_.Pass(absl::Seconds(5));
    EXPECT_EQ(Get().size(), bytes);
  }
  EXPECT_EQ(status().oversized_fills, 2u);

  // Like any other process, this one now has only the stored data.
  service_->WithCore(std::mem_fn(&CacheCore::OnDataReplaced));
  node_.Pass(absl::Seconds(1));
  ASSERT_TRUE(ClaimOnAnotherNode().As<bool>());
  EXPECT_EQ(Get(), "load 3");
}

TEST_F(CacheInVirtualTime, AFillThatIsEvictedInFlightCountsAsDroppedOnlyIfItIsNotStored) {
  node_.allowed.pending_bytes_max = 1;
  for (const bool is_outdated : {false, true}) {
    const std::string key = absl::StrCat("sent", is_outdated);
    Get(key);
    Get(absl::StrCat("evicting", is_outdated));
    if (is_outdated) InvalidateOnAnotherNode(CacheKey::OfEntry("c", key));
    node_.AnswerAll();
    EXPECT_EQ(status().pending_fills, 0u);
    EXPECT_EQ(status().dropped_fills, is_outdated ? 1u : 0u);
  }
}

TEST_F(CacheInVirtualTime, AStoredFillWhoseAnswerIsLostDoesNotCountAsDropped) {
  Get();
  VirtualNode::Message lost = std::move(node_.messages.at(0));
  node_.messages.clear();
  node_.Execute(*lost.command);
  lost.done(engine::WithUnknownOutcome(absl::DeadlineExceededError("")));
  node_.Pass(absl::Seconds(1));
  ASSERT_EQ(node_.messages.size(), 1u);
  node_.AnswerAll();
  EXPECT_EQ(status().pending_fills, 0u);
  EXPECT_EQ(status().dropped_fills, 0u);
}

TEST_F(CacheInVirtualTime, UnloadingTheMarksBringsNoInvalidatedFillBack) {
  Get();
  InvalidateOnAnotherNode(CacheKey::OfEntry("c", "k"));
  node_.is_unloaded = true;
  EXPECT_EQ(Get(), "load 2");
}

// --- The bound on staleness

// The node has stored "load 1", and gets no further confirmation.
class UnconfirmedCache : public CacheInVirtualTime {
 protected:
  UnconfirmedCache() {
    Get();
    node_.AnswerAll();
    node_.confirmed = node_.clock().Mono();
    node_.Pass(absl::Seconds(9));
    EXPECT_EQ(Get(), "load 1");
    node_.Pass(absl::Seconds(1));
  }
};

TEST_F(UnconfirmedCache, ReloadsWithoutAMessageUntilItsEntriesCountAgain) {
  options_.once_per_group = true;
  EXPECT_EQ(Get(), "load 2");
  node_.Pass(absl::Seconds(1));
  EXPECT_EQ(Get(), "load 2");
  EXPECT_TRUE(node_.messages.empty());
  node_.confirmed = node_.clock().Mono();
  EXPECT_EQ(Get(), "load 1");
  node_.Pass(absl::Seconds(1));
  EXPECT_EQ(status().pending_fills + status().dropped_fills, 0u);
}

TEST_F(UnconfirmedCache, StillSendsTheValueOfAMissingKey) {
  Get("other");
  EXPECT_EQ(node_.messages.size(), 1u);
}

TEST_F(UnconfirmedCache, OnlyStaleIfErrorCoversAnEntry) {
  options_.stale_while_revalidate = absl::Hours(1);
  const Result loading = BeginGet(), waiting = BeginGet();
  EndLoad(1, absl::InternalError(""));
  EXPECT_EQ(*loading, "INTERNAL");
  EXPECT_EQ(*waiting, "INTERNAL");
  options_.stale_if_error = absl::Seconds(1);
  const Result covered = BeginGet();
  EXPECT_EQ(*covered, "(waiting)");
  EndLoad(2, absl::InternalError(""));
  EXPECT_EQ(*covered, "load 1");
}

TEST_F(UnconfirmedCache, AfterARestartOnlyAnInfiniteBoundTrustsTheEntries) {
  node_.confirmed = {};
  options_.max_staleness = absl::InfiniteDuration();
  EXPECT_EQ(Get(), "load 1");
  options_.max_staleness = absl::Hours(1);
  EXPECT_EQ(Get(), "load 2");
}

TEST_F(UnconfirmedCache, TellsAClientTheAgeOfItsData) {
  const MonoTime asked_at{5};
  const auto told = [&] {
    Outcome outcome;
    uint64_t age_ms = 0;
    EXPECT_TRUE(service_->ObserveForClient({.value = EncodeQueries({})}, outcome, age_ms).ok());
    return FromAgeMs(age_ms, asked_at);
  };
  EXPECT_EQ(asked_at - told(), absl::Milliseconds(10'001));
  node_.confirmed = {};
  EXPECT_EQ(told(), MonoTime{});
  node_.confirmed = MonoTime::InfiniteFuture();
  EXPECT_EQ(told(), asked_at);
}

// --- The causes of misses

TEST_F(UnconfirmedCache, MissesAreCountedByTheirCause) {
  node_.allowed.pending_bytes_max = 1;
  Get();
  Get("other");
  Get();
  InvalidateOnAnotherNode(CacheKey::OfCache("c"));
  Get();
  EXPECT_EQ(status().misses, 5u);
  EXPECT_EQ(status().misses_unconfirmed, 1u);
  EXPECT_EQ(status().misses_no_room, 1u);
  EXPECT_EQ(status().misses_cleared, 1u);
}

TEST_F(CacheInVirtualTime, AMissIsBlamedOnOtherInvalidationsOnlyIfTheirMarksWereMerged) {
  node_.KeepMarkTablesSmall();
  const auto overflow_bucket = [&](auto key_of, const char* name) {
    const auto bucket_of = [](const CacheKey& key) {
      return std::string(engine::BucketKey(engine::MarkId::Of(KeyName(key).name)));
    };
    const std::string bucket = bucket_of(key_of("c", name));
    for (int i = 0, marks = 0; marks < 20; ++i) {
      const CacheKey other = key_of("other", absl::StrCat(i));
      if (bucket_of(other) != bucket) continue;
      InvalidateOnAnotherNode(other);
      ++marks;
    }
  };
  for (const uint64_t merged : {0, 1}) {
    Get("tagged", {.tags = {"t"}});
    node_.Pass(absl::Seconds(1));
    node_.AnswerAll();
    BeginGet("slow");
    if (merged) {
      overflow_bucket(CacheKey::OfTag, "t");
      overflow_bucket(CacheKey::OfEntry, "slow");
    } else {
      InvalidateOnAnotherNode(CacheKey::OfTag("c", "t"));
      InvalidateOnAnotherNode(CacheKey::OfEntry("c", "slow"));
    }
    EndLoad(loads_.size() - 1, "late");
    for (const char* key : {"tagged", "slow"}) Get(key, {.ttl = absl::ZeroDuration()});
    EXPECT_EQ(status().misses_other_tags, merged);
    EXPECT_EQ(status().misses_slow_load, merged);
    node_.AnswerAll();
  }
}

// --- Invalidations

class CacheInvalidation : public CacheInVirtualTime, public testing::WithParamInterface<int> {
 protected:
  CacheKey key() const {
    return (std::array{CacheKey::OfEntry("c", "k"), CacheKey::OfTag("c", "t"),
                       CacheKey::OfCache("c")})[GetParam()];
  }
  const CacheEntryOptions tagged_{.tags = {"t"}};
};

TEST_P(CacheInvalidation, AnInvalidationFromAnotherNodeOutdatesAPendingFill) {
  Get("k", tagged_);
  InvalidateOnAnotherNode(key());
  node_.AnswerAll();
  EXPECT_EQ(Get("k", tagged_), "load 2");
  node_.AnswerAll();
  EXPECT_EQ(Get(), "load 2");
}

TEST_P(CacheInvalidation, ALaterCallerDoesNotGetTheValueOfAnEarlierLoad) {
  for (const bool is_own : {false, true}) {
    node_.Pass(absl::Minutes(2));
    const size_t load = loads_.size();
    const Result earlier = BeginGet();
    if (is_own) {
      InvalidateInVain(key());
    } else {
      InvalidateOnAnotherNode(key());
    }
    const Result later = BeginGet(), last = BeginGet();
    EndLoad(load, "old", tagged_);
    EXPECT_EQ(*earlier, "old");
    EndLoad(load + 1, "new", tagged_);
    EXPECT_EQ(*later, "new");
    EXPECT_EQ(*last, "new");
    EXPECT_EQ(Get(), "new");
  }
}

TEST_P(CacheInvalidation, AnUndeliveredInvalidationHidesTheStoredEntryUntilDelivery) {
  options_.stale_while_revalidate = absl::Hours(1);
  Get("k", tagged_);
  node_.AnswerAll();
  node_.is_connected = false;
  InvalidateInVain(key());
  EXPECT_EQ(Get("k", tagged_), "load 2");
  node_.Pass(absl::Seconds(10));
  EXPECT_TRUE(node_.messages.empty());
  EXPECT_EQ(status().undelivered_invalidations, 1u);

  node_.is_connected = true;
  node_.Pass(absl::Seconds(1));
  node_.AnswerAll();
  EXPECT_EQ(status().undelivered_invalidations, 0u);
  EXPECT_EQ(cache_->local_invalidations.size(), 0u);
  EXPECT_EQ(Get(), "load 3");
}

TEST_P(CacheInvalidation, AnInvalidationDeliveredRightAfterAnObservationStillCounts) {
  Get("k", tagged_);
  node_.AnswerAll();
  InvalidateInVain(key());
  node_.Pass(absl::Seconds(1));
  node_.after_observing = [&] {
    VirtualNode::Message& message = node_.messages.at(0);
    message.done(node_.Execute(*message.command));
  };
  EXPECT_EQ(Get(), "load 2");
}

INSTANTIATE_TEST_SUITE_P(, CacheInvalidation, testing::Range(0, 3), [](const auto& scope) {
  return (std::array{"OfAKey", "OfATag", "OfTheCache"})[scope.param];
});

TEST_F(CacheInVirtualTime, AFailedSetIsServedUntilAnInvalidationOrMaxStaleness) {
  node_.is_connected = false;
  node_.confirmed = {};
  for (const char* key : {"k", "here", "there"}) SetInVain(key, "set");
  InvalidateInVain(CacheKey::OfEntry("c", "here"));
  InvalidateOnAnotherNode(CacheKey::OfEntry("c", "there"));
  EXPECT_EQ(Get("here"), "load 1");
  EXPECT_EQ(Get("there"), "load 2");
  node_.Pass(absl::Seconds(9));
  EXPECT_EQ(Get(), "set");
  node_.Pass(absl::Seconds(1));
  EXPECT_EQ(Get(), "load 3");
}

TEST_F(CacheInVirtualTime, TooManyFailedSetsForgetTheOldestSetsAndClearNothing) {
  node_.allowed.invalidation_bytes_max = 20'000;
  for (const char* key : {"untouched", "deleted", "0", "99"}) Get(key);
  node_.AnswerAll();
  node_.is_connected = false;
  InvalidateInVain(CacheKey::OfEntry("c", "deleted"));
  SetInVain("deleted", "set");
  for (int i = 0; i < 100; ++i) SetInVain(absl::StrCat(i), "set");
  EXPECT_THAT(node_.warnings, ElementsAre(HasSubstr("are forgotten")));
  node_.is_connected = true;
  node_.Pass(absl::Seconds(1));
  node_.AnswerAll();
  EXPECT_EQ(Get("untouched"), "load 1");
  EXPECT_EQ(Get("0"), "load 3");
  EXPECT_EQ(Get("deleted"), "load 5");
  EXPECT_EQ(Get("99"), "load 6");
}

TEST_F(CacheInVirtualTime, AFailedWriteIsListedAndJournaledWhileALaterWriteIsInFlight) {
  const KeptInvalidations kept(service_);
  kept.SetJournal([](const KeptInvalidation& failed) { return absl::InternalError(failed.name); });
  const std::string key = cache_->entry_prefix + "k";
  InvalidatingWrite first(Ref(), key), second(Ref(), key);
  EXPECT_TRUE(kept.empty());
  EXPECT_EQ(first.End(absl::UnavailableError("no master")).status().message(), "k");
  EXPECT_FALSE(kept.empty());
  EXPECT_EQ(kept.List().size(), 1u);
}

TEST_F(CacheInVirtualTime, TooManyUndeliveredInvalidationsClearOnlyTheCacheWithTheMost) {
  EXPECT_EQ(CacheLimits::OfNode({}, 512 << 20, 0).invalidation_bytes_max, 32u << 20);
  node_.allowed.invalidation_bytes_max = 1 << 20;
  const auto other = service_->Register("other").value();
  Get();
  node_.AnswerAll();
  node_.is_connected = false;
  InvalidatingWrite({service_, other, options_}, other->entry_prefix + "k")
      .End(absl::UnavailableError("no master"))
      .IgnoreError();
  const std::string long_key(1000, 'x');
  for (int i = 0; i < 1000; ++i)
    InvalidateInVain(CacheKey::OfEntry("c", absl::StrCat(i, long_key)));
  EXPECT_LT(status().undelivered_invalidations, 200u);
  EXPECT_EQ(Get(), "load 2");
  node_.is_connected = true;
  node_.Pass(absl::Seconds(1));
  node_.AnswerAll();
  EXPECT_EQ(status().undelivered_invalidations, 0u);
  EXPECT_GT(node_.data()->Mark({engine::CacheScope::kCache, cache_->hash}), 0u);
  EXPECT_EQ(node_.data()->Mark({engine::CacheScope::kCache, other->hash}), 0u);
  EXPECT_THAT(node_.warnings, testing::ElementsAre(testing::HasSubstr("The cache 'c'")));
}

TEST_F(CacheInVirtualTime, TooManyInvalidationsThatOnlyThisNodeLacksClearNothingForTheGroup) {
  node_.allowed.invalidation_bytes_max = 20'000;
  Get();
  node_.AnswerAll();
  // The master is one record ahead of this node.
  const CacheKey unrelated = CacheKey::OfEntry("c", "unrelated");
  Outcome ahead = node_.Execute({.rule = "cache.invalidate", .key = unrelated});
  ++ahead.receipt.index;
  ASSERT_TRUE(InvalidatingWrite(Ref(), cache_->entry_prefix + "k").End(ahead).ok());
  for (int i = 0; i < 1000; ++i)
    ASSERT_TRUE(InvalidatingWrite(Ref(), absl::StrCat(cache_->entry_prefix, i)).End(ahead).ok());
  EXPECT_LT(cache_->local_invalidations.size(), 100u);
  EXPECT_EQ(Get(), "load 2");
  node_.Execute({.rule = "cache.invalidate", .key = unrelated});
  node_.Pass(absl::Seconds(1));
  node_.AnswerAll();
  EXPECT_EQ(cache_->local_invalidations.size(), 0u);
  EXPECT_EQ(node_.data()->Mark({engine::CacheScope::kCache, cache_->hash}), 0u);
  EXPECT_THAT(node_.warnings, testing::IsEmpty());
}

TEST_F(CacheInVirtualTime, AnInvalidationThatALaterMasterConfirmsDoesNotHideItsKeyForEver) {
  const CacheKey key = CacheKey::OfEntry("c", "k");
  InvalidatingWrite write(Ref(), KeyName(key).name);
  const Outcome of_old_master = node_.Execute({.rule = "cache.invalidate", .key = key});
  ++node_.epoch.number;
  ASSERT_TRUE(write.End(of_old_master).ok());
  node_.Pass(absl::Seconds(1));
  node_.AnswerAll();
  EXPECT_EQ(cache_->local_invalidations.size(), 0u);
}

TEST_F(CacheInVirtualTime, OnlyTheNamesThatAreInUseCountTowardsTheirLimit) {
  std::vector<std::shared_ptr<NamedCache>> in_use;
  while (in_use.size() + 1 < CacheService::kCachesMax)
    in_use.push_back(service_->Register(absl::StrCat(in_use.size())).value());
  EXPECT_TRUE(absl::IsInvalidArgument(service_->Register("one more").status()));
  in_use.pop_back();
  EXPECT_TRUE(service_->Register("one more").ok());
  EXPECT_EQ(service_->Register("c").value(), cache_);
}

// --- Shared loads

TEST_F(CacheInVirtualTime, CallersShareOneLoadAndItsError) {
  const Result first = BeginGet(), second = BeginGet();
  EndLoad(0, absl::InternalError(""));
  EXPECT_EQ(*first, "INTERNAL");
  EXPECT_EQ(*second, "INTERNAL");
  EXPECT_EQ(Get(), "load 2");
  EXPECT_EQ(status().misses, 3u);
  EXPECT_EQ(status().load_errors, 1u);
}

TEST_F(CacheInVirtualTime, IfABlockingLoaderThrowsWaitersGetAnErrorUnlessThereIsAStaleValue) {
  options_.stale_if_error = absl::Minutes(1);
  Result waiter;
  const auto get_and_throw = [&] {
    const auto loader = [&](const auto&, auto) {
      // The thread of a loader may not ask for the key that it is loading.
      std::thread([&] { waiter = BeginGet(); }).join();
      throw std::runtime_error("down");
    };
    CacheCall call(std::make_shared<CacheRef>(Ref()), {[](size_t, auto&) { return true; }, loader});
    EXPECT_TRUE(call.AddKey(0, "k").ok());
    return call.Run();
  };
  EXPECT_THROW(get_and_throw().IgnoreError(), std::runtime_error);
  node_.Pass({});
  EXPECT_EQ(*waiter, "UNKNOWN");

  Get();
  node_.Pass(options_.ttl);
  EXPECT_EQ(get_and_throw(), absl::OkStatus());
  node_.Pass({});
  EXPECT_EQ(*waiter, "load 1");
}

TEST_F(CacheInVirtualTime, AStaleValueDoesNotStopTheUnwindingOfAFiber) {
  struct ForcedUnwind {};
  options_.stale_if_error = absl::Minutes(1);
  Get();
  node_.Pass(options_.ttl);
  const auto loader = [](const auto&, auto) { throw ForcedUnwind(); };
  CacheCall call(std::make_shared<CacheRef>(Ref()), {[](size_t, auto&) { return true; }, loader});
  ASSERT_TRUE(call.AddKey(0, "k").ok());
  EXPECT_THROW(call.Run().IgnoreError(), ForcedUnwind);
}

TEST_F(CacheInVirtualTime, AWaiterWhoseTimeIsUpStartsNoOtherLoad) {
  BeginGet();
  for (int i = 0; i < 5; ++i) {
    const Result waiter = BeginGet();
    node_.Pass(Ref().timeout - absl::Milliseconds(1));
    ASSERT_EQ(*waiter, "(waiting)");
    node_.Pass(absl::Milliseconds(1));
    ASSERT_EQ(*waiter, "DEADLINE_EXCEEDED");
  }
  EndLoad(0, "late");
  EXPECT_EQ(Get(), "late");
  EXPECT_EQ(status().load_time, 5 * Ref().timeout);
}

TEST_F(CacheInVirtualTime, ALoadThatHangsDoesNotBlockItsKeyNorReplaceALaterValue) {
  BeginGet();
  node_.Pass(options_.abandon_load_after);
  EXPECT_EQ(Get(), "load 2");
  node_.AnswerAll();
  EndLoad(0, "old");
  node_.AnswerAll();
  EXPECT_EQ(Get(), "load 2");
}

TEST_F(CacheInVirtualTime, IfALoaderDropsItsCallbackAnotherCallerLoads) {
  const Result first = BeginGet(), second = BeginGet();
  loads_[0] = nullptr;
  node_.Pass({});
  EXPECT_EQ(*first, "ABORTED");
  EndLoad(1, "value");
  EXPECT_EQ(*second, "value");
}

TEST_F(CacheInVirtualTime, ALoadThatEndsInTheBodyOfATransactionDoesNotFailTheTransaction) {
  const Result result = BeginGet();
  const auto end_load = [&] { loads_.at(0)(internal::LoadedEntries{{std::string("value")}}); };
  EXPECT_EQ(node_.InTransaction(end_load), absl::OkStatus());
  EXPECT_TRUE(node_.messages.empty());
  node_.Pass(absl::Seconds(1));
  EXPECT_EQ(*result, "value");
  EXPECT_EQ(node_.messages.size(), 1u);
}

TEST_F(CacheInVirtualTime, StoppingEndsTheCallsAndALateValueDoesNoHarm) {
  const Result first = BeginGet(), second = BeginGet();
  service_->Stop();
  node_.Pass({});
  EndLoad(0, "late");
  EXPECT_EQ(*first, "CANCELLED");
  EXPECT_EQ(*second, "CANCELLED");
  EXPECT_EQ(Get(), "CANCELLED");
}

TEST_F(CacheInVirtualTime, TheCostOfAMissingKeyDoesNotGrowWithTheSizeOfItsCall) {
  node_.is_connected = false;
  const auto cpu_time_of = [&](int calls, size_t keys_per_call) {
    const std::clock_t began = std::clock();
    for (int call = 0; call < calls; ++call) {
      std::vector<std::string> keys;
      while (keys.size() <= keys_per_call)
        keys.push_back(absl::StrCat(loads_.size(), ":", keys.size()));
      BeginGet(keys.back());  // This load keeps the call waiting after its own loads have ended.
      BeginGetMany(keys);
      loads_.back()(internal::LoadedEntries(keys_per_call, {std::string("value")}));
      node_.Pass({});
    }
    return std::clock() - began;
  };
  const std::clock_t in_small_calls = cpu_time_of(100, 100);
  EXPECT_LT(cpu_time_of(1, 10'000), 5 * in_small_calls);
}

// --- Failed allocations

TEST_F(CacheInVirtualTime, ACallTimesOutEvenIfItsWakeUpRunsOutOfMemory) {
  const Result result = BeginGet();
  node_.Pass(Ref().timeout - absl::Milliseconds(1));
  node_.next_post_fails = true;
  node_.Pass(absl::Milliseconds(1));
  EXPECT_FALSE(node_.next_post_fails);
  EXPECT_EQ(*result, "DEADLINE_EXCEEDED");
}

TEST_F(CacheInVirtualTime, ACallTimesOutEvenIfAnEarlierTickRunsOutOfMemory) {
  Get("other");  // The pending fill of this key keeps the timer ticking.
  const Result result = BeginGet();
  node_.next_post_fails = true;
  node_.Pass(Ref().timeout);
  EXPECT_FALSE(node_.next_post_fails);
  EXPECT_EQ(*result, "DEADLINE_EXCEEDED");
}

TEST_F(CacheInVirtualTime, ACallContinuesEvenIfTheAnswerToItsLookupRunsOutOfMemory) {
  node_.observes_late = true;
  BeginGet();
  node_.next_post_fails = true;
  EXPECT_THROW(node_.answer_observation(), std::bad_alloc);
  node_.Pass(absl::Seconds(1));
  EXPECT_EQ(loads_.size(), 1u);
}

TEST_F(CacheInVirtualTime, ACallLoadsByItselfIfItsLookupIsNeverAnswered) {
  node_.observes_late = true;
  BeginGet();
  node_.Pass(CacheBackend::kObserveTimeout);
  EXPECT_EQ(loads_.size(), 1u);
}

TEST_F(CacheInVirtualTime, StoppingEndsACallEvenIfItsWakeUpRunsOutOfMemory) {
  const Result result = BeginGet();
  node_.next_post_fails = true;
  service_->Stop();
  node_.Pass({});
  EXPECT_EQ(*result, "CANCELLED");
}

// --- Times to live

TEST_F(CacheInVirtualTime, NoAsynchronousCallerWaitsForARevalidation) {
  options_.stale_while_revalidate = absl::Seconds(10);
  Get();
  node_.AnswerAll();
  node_.Pass(absl::Seconds(69));
  EXPECT_EQ(*BeginGet(), "load 1");
  EXPECT_EQ(Get(), "load 1");
  EXPECT_EQ(loads_.size(), 2u);
  EXPECT_EQ(status().stale_hits, 2u);
  node_.Pass(absl::Seconds(1));
  const Result too_late = BeginGet();
  EndLoad(1, "new");
  EXPECT_EQ(*too_late, "new");
}

TEST_F(CacheInVirtualTime, TheStaleValueIsServedWhileTheLoaderFailsAndRetriesBackOff) {
  options_.stale_if_error = absl::Minutes(1);
  Get();
  node_.Pass(options_.ttl);
  std::vector<int> retries_ms;
  for (int ms = 0; ms < 60'000; ms += 100) {
    const size_t load = loads_.size();
    const Result result = BeginGet();
    if (loads_.size() > load) {
      retries_ms.push_back(ms);
      EndLoad(load, absl::UnavailableError(""));
    }
    ASSERT_EQ(*result, "load 1");
    node_.Pass(absl::Milliseconds(100));
  }
  EXPECT_THAT(retries_ms, ElementsAre(0, 100, 300, 700, 1500, 3100, 6300, 12'700, 22'700, 32'700,
                                      42'700, 52'700));
  const Result result = BeginGet();
  EndLoad(loads_.size() - 1, absl::UnavailableError(""));
  EXPECT_EQ(*result, "UNAVAILABLE");
}

TEST_F(CacheInVirtualTime, ANewerEntryFromAnotherNodeEndsTheBackOff) {
  options_.stale_if_error = absl::InfiniteDuration();
  Get();
  node_.AnswerAll();
  node_.Pass(options_.ttl);
  BeginGet();
  EndLoad(1, absl::UnavailableError(""));
  engine::CacheEntry newer =
      service_->MakeEntry(*cache_, options_, {"newer"}, node_.clock().Wall()).value();
  newer.load_index = node_.log_end()->index;
  const std::string key = cache_->entry_prefix + "k", bytes = newer.Encode();
  ASSERT_TRUE(node_.Execute(FillRequest({key, bytes}).command()).As<bool>());
  node_.Pass(options_.ttl);

  const Result first = BeginGet(), second = BeginGet();
  EXPECT_EQ(*second, "(waiting)");
  EndLoad(2, absl::UnavailableError(""));
  EXPECT_EQ(*second, "newer");
  node_.Pass(absl::Milliseconds(100));
  EXPECT_EQ(Get(), "load 4") << "the pauses begin with the shortest again";
}

TEST_F(CacheInVirtualTime, AMissCountsAsExpiredWhetherOrNotAStaleValueRemains) {
  Get("gone");
  options_.stale_if_error = absl::Hours(1);
  Get("stale");
  node_.Pass(absl::Seconds(1));
  node_.AnswerAll();
  node_.Pass(options_.ttl);
  for (const char* key : {"gone", "stale", "new"}) Get(key);
  EXPECT_EQ(status().misses, 5u);
  EXPECT_EQ(status().misses_expired, 2u);
}

TEST_F(CacheInVirtualTime, TheTimeOutOfOneCallEndsOnlyItsOwnWait) {
  call_timeout_ = absl::Milliseconds(50);
  const Result owner = BeginGet();
  call_timeout_ = absl::Seconds(-1);
  EXPECT_EQ(*BeginGet(), "DEADLINE_EXCEEDED");
  call_timeout_ = absl::InfiniteDuration();
  const Result patient = BeginGet();
  node_.Pass(absl::Milliseconds(49));
  EXPECT_EQ(*owner, "(waiting)");
  node_.Pass(absl::Milliseconds(1));
  EXPECT_EQ(*owner, "DEADLINE_EXCEEDED");
  node_.Pass(absl::Seconds(30));
  EndLoad(0, "late");
  EXPECT_EQ(*patient, "late");
  EXPECT_EQ(Get(), "late");
}

TEST_F(CacheInVirtualTime, AStaleValueCoversTheTimeOutOfOneCall) {
  options_.stale_if_error = absl::Minutes(1);
  Get();
  node_.Pass(options_.ttl);
  call_timeout_ = absl::Milliseconds(50);
  const Result result = BeginGet();
  node_.Pass(absl::Milliseconds(50));
  EXPECT_EQ(*result, "load 1");
}

class BulkInvalidationInVirtualTime : public CacheInVirtualTime {
 protected:
  // Begins to invalidate five cached keys, of which two fit into a write.
  BulkInvalidationInVirtualTime() {
    std::vector<CacheKey> keys;
    for (const char* key : {"0", "1", "2", "3", "4"}) {
      Get(key);
      node_.AnswerAll();
      keys.push_back(CacheKey::OfEntry("c", key));
    }
    EXPECT_EQ(Stored(), "01234");
    node_.allowed.batch_bytes_max = 800;
    bulk_ =
        std::make_shared<BulkInvalidation>(std::make_shared<CacheRef>(Ref()), keys, Ack::kQuorum);
    bulk_->Begin([this](absl::Status status) { result_ = std::move(status); });
  }

  std::string Stored() const {
    std::string keys;
    for (const char key : std::string("01234")) {
      if (node_.data()->Find(cache_->entry_prefix + key, cache_->hash, node_.clock().Wall()))
        keys += key;
    }
    return keys;
  }
  void AnswerOne(const absl::Status& status = absl::OkStatus()) {
    ASSERT_EQ(node_.messages.size(), 1u);
    VirtualNode::Message message = std::move(node_.messages.front());
    node_.messages.clear();
    message.done(status.ok() ? absl::StatusOr<Outcome>(node_.Execute(*message.command)) : status);
  }

  std::shared_ptr<BulkInvalidation> bulk_;
  std::optional<absl::Status> result_;
};

TEST_F(BulkInvalidationInVirtualTime, HidesAllKeysAtOnceAndEndsWithTheLastWrite) {
  EXPECT_EQ(*BeginGet("4"), "(waiting)");
  AnswerOne();
  AnswerOne();
  EXPECT_EQ(Stored(), "4");
  EXPECT_FALSE(result_.has_value());
  AnswerOne();
  EXPECT_EQ(Stored(), "");
  EXPECT_EQ(result_, absl::OkStatus());
  EXPECT_EQ(bulk_->receipt().index, node_.log_end()->index);
}

TEST_F(BulkInvalidationInVirtualTime, AfterAnErrorTheRemainingKeysAreKeptAndDelivered) {
  AnswerOne();
  AnswerOne(absl::UnavailableError("no master"));
  EXPECT_TRUE(absl::IsUnavailable(result_.value()));
  EXPECT_EQ(status().undelivered_invalidations, 3u);
  node_.Pass(absl::Seconds(1));
  node_.AnswerAll();
  EXPECT_EQ(Stored(), "");
}

TEST_F(BulkInvalidationInVirtualTime, ACancelledCallKeepsTheKeysThatItHasNotSent) {
  bulk_->Cancel(0);
  AnswerOne();
  EXPECT_TRUE(absl::IsCancelled(result_.value()));
  EXPECT_EQ(status().undelivered_invalidations, 3u);
}

std::vector<CacheKey> NumberedKeys(size_t count) {
  std::vector<CacheKey> keys;
  for (size_t i = 0; i < count; ++i) keys.push_back(CacheKey::OfEntry("c", std::to_string(i)));
  return keys;
}

TEST_F(CacheInVirtualTime, WithoutAGroupALongListNeverExceedsTheBoundOfKeptInvalidations) {
  node_.is_connected = false;
  node_.allowed.invalidation_bytes_max = 2000;
  BulkInvalidation bulk(std::make_shared<CacheRef>(Ref()), NumberedKeys(100), Ack::kQuorum);
  EXPECT_LE(cache_->local_invalidations.size(), 10u);
  EXPECT_TRUE(absl::IsUnavailable(bulk.Run([](const Command&) { return Outcome(); })));
}

// If each Shrink() visited the keys that have yet to fail, this test would take many minutes.
TEST_F(CacheInVirtualTime, ALongListFailsInLinearTime) {
  node_.allowed.invalidation_bytes_max = 1;
  BulkInvalidation bulk(std::make_shared<CacheRef>(Ref()), NumberedKeys(50'000), Ack::kQuorum);
  EXPECT_FALSE(bulk.Run([](const Command&) { return absl::UnavailableError("no master"); }).ok());
  EXPECT_EQ(status().undelivered_invalidations, 1u);
}

TEST_F(CacheInVirtualTime, AWaiterWhoseTimeIsUpGetsTheStaleValue) {
  options_.stale_if_error = absl::Minutes(1);
  Get();
  node_.Pass(options_.ttl);
  BeginGet();
  const Result waiter = BeginGet();
  node_.Pass(Ref().timeout);
  EXPECT_EQ(*waiter, "load 1");
}

TEST_F(CacheInVirtualTime, AValueThatTheSourceNoLongerHasIsNotServedStale) {
  options_.stale_if_error = absl::Minutes(1);
  Get();
  node_.AnswerAll();
  node_.Pass(options_.ttl);
  for (const auto code : {absl::StatusCode::kNotFound, absl::StatusCode::kInternal}) {
    const Result result = BeginGet();
    EndLoad(loads_.size() - 1, absl::Status(code, ""));
    EXPECT_EQ(*result, absl::StatusCodeToString(code));
    node_.AnswerAll();
  }
}

TEST_F(CacheInVirtualTime, NotFoundIsCachedForItsOwnTime) {
  options_.not_found_ttl = absl::Seconds(3);
  options_.stale_while_revalidate = absl::Minutes(1);
  BeginGet();
  EndLoad(0, absl::NotFoundError(""));
  node_.AnswerAll();
  node_.Pass(absl::Seconds(2));
  EXPECT_EQ(Get(), "NOT_FOUND");
  node_.Pass(absl::Seconds(1));
  EXPECT_EQ(Get(), "load 2");
}

TEST_F(CacheInVirtualTime, TheLoaderSetsTheTtlOfItsEntry) {
  EXPECT_EQ(Get("k", {.ttl = absl::ZeroDuration()}), "load 1");
  EXPECT_EQ(Get("k", {.ttl = absl::InfiniteDuration()}), "load 2");
  node_.AnswerAll();
  node_.Pass(absl::Hours(1000));
  EXPECT_EQ(Get(), "load 2");
}

TEST_F(CacheInVirtualTime, AValueWithInvalidEntryOptionsIsReturnedButNotCached) {
  const std::string longest(node_.allowed.max_key_bytes - cache_->entry_prefix.size(), 't');
  const std::vector<std::string> too_many(CacheEntryOptions::kMaxTags + 1, "t");
  EXPECT_EQ(Get("k", {.tags = too_many}), "load 1");
  EXPECT_EQ(Get("k", {.tags = {longest + "t"}}), "load 2");
  EXPECT_EQ(Get("k", {.ttl = absl::Seconds(-1)}), "load 3");
  EXPECT_TRUE(node_.messages.empty());
  EXPECT_EQ(Get("k", {.tags = {longest}}), "load 4");
  EXPECT_EQ(Get(), "load 4");
  EXPECT_EQ(status().uncacheable_loads, 3u);
  EXPECT_EQ(status().load_errors, 0u);
  EXPECT_THAT(node_.warnings, ElementsAre(HasSubstr("65 tags")));
}

TEST_F(CacheInVirtualTime, ALaterCallerDoesNotTakeAValueWithTooManyTags) {
  const Result first = BeginGet();
  InvalidateOnAnotherNode(CacheKey::OfTag("c", "t"));
  const Result later = BeginGet();
  EndLoad(0, "old", {.tags = std::vector<std::string>(CacheEntryOptions::kMaxTags + 1, "t")});
  EndLoad(1, "new");
  EXPECT_EQ(*first, "old");
  EXPECT_EQ(*later, "new");
}

TEST_F(CacheInVirtualTime, JitterSpreadsTheExpiriesOverItsShareOfTheTtl) {
  options_.jitter = 0.5;
  const auto get_all = [&] {
    const size_t before = loads_.size();
    for (int i = 0; i < 200; ++i) Get(absl::StrCat(i));
    return loads_.size() - before;
  };
  get_all();
  node_.Pass(absl::Seconds(29));
  EXPECT_EQ(get_all(), 0u);
  node_.Pass(absl::Seconds(16));
  const size_t at_three_quarters = get_all();
  EXPECT_NEAR(at_three_quarters, 100, 25);
  node_.Pass(absl::Seconds(15));
  EXPECT_EQ(get_all(), 200 - at_three_quarters);
}

// --- once_per_group

class CacheOncePerGroup : public CacheInVirtualTime {
 protected:
  CacheOncePerGroup() { options_.once_per_group = true; }
  void PassConnected(absl::Duration time) {
    for (; time > absl::ZeroDuration(); time -= absl::Milliseconds(10)) {
      node_.AnswerAll();
      node_.Pass(absl::Milliseconds(10));
    }
  }
};

TEST_F(CacheOncePerGroup, WithoutAnAnswerTheNodeLoadsAfterAShortWait) {
  BeginGet();
  node_.Pass(CacheService::kClaimTimeout - absl::Milliseconds(1));
  EXPECT_TRUE(loads_.empty());
  node_.Pass(absl::Milliseconds(1));
  EXPECT_EQ(loads_.size(), 1u);
}

TEST_F(CacheOncePerGroup, WithoutAnAnswerAllCallersGetTheValueWithinAShortTimeout) {
  options_.timeout = absl::Milliseconds(20);
  const Result first = BeginGet(), second = BeginGet();
  node_.Pass(absl::Milliseconds(15));
  EndLoad(0, "value");
  EXPECT_EQ(*first, "value");
  EXPECT_EQ(*second, "value");
}

TEST_F(CacheOncePerGroup, ACallWithOneKeyTwiceIsWokenAfterOneOfThemTimesOut) {
  options_.timeout = absl::Milliseconds(200);
  ASSERT_TRUE(ClaimOnAnotherNode().As<bool>());
  const Result result = BeginGetMany({"k", "k"});
  PassConnected(absl::Milliseconds(150));
  // The master hangs. The second occurrence times out, and the first loads.
  node_.Pass(absl::Milliseconds(50));
  ASSERT_EQ(*result, "(waiting)");
  EndLoad(0, "value");
  EXPECT_EQ(*result, "DEADLINE_EXCEEDED");  // of the second occurrence
}

TEST_F(CacheOncePerGroup, AnImpatientCallDoesNotLoadWhatAnotherNodeIsLoading) {
  call_timeout_ = absl::Milliseconds(200);
  ASSERT_TRUE(ClaimOnAnotherNode().As<bool>());
  const Result result = BeginGet();
  PassConnected(absl::Milliseconds(150));
  node_.Pass(absl::Milliseconds(50));
  EXPECT_EQ(*result, "DEADLINE_EXCEEDED");
  EXPECT_TRUE(loads_.empty());
}

TEST_F(CacheOncePerGroup, TheClaimLastsAsLongAsTheLoadAndNoLonger) {
  BeginGet();
  for (int second = 0; second < 10; ++second) {
    PassConnected(absl::Seconds(1));
    ASSERT_FALSE(ClaimOnAnotherNode().As<bool>());
  }
  EndLoad(0, absl::InternalError(""));
  node_.AnswerAll();
  EXPECT_TRUE(ClaimOnAnotherNode().As<bool>());
}

TEST_F(CacheOncePerGroup, ALoadThatFailsInTheBodyOfATransactionDoesNotFailTheTransaction) {
  BeginGet();
  node_.AnswerAll();
  const auto fail_load = [&] { loads_.at(0)(absl::InternalError("")); };
  EXPECT_EQ(node_.InTransaction(fail_load), absl::OkStatus());
  EXPECT_TRUE(node_.messages.empty());
}

TEST_F(CacheOncePerGroup, CallersTakeTheValueThatAnotherNodeLoads) {
  ASSERT_TRUE(ClaimOnAnotherNode().As<bool>());
  const Result first = BeginGet(), second = BeginGet();
  PassConnected(absl::Seconds(1));
  const CacheKey key = CacheKey::OfEntry("c", "k");
  const std::string entry =
      engine::CacheEntry{.fresh_until = engine::CacheEntry::kNever, .value = "theirs"}.Encode();
  node_.Execute(FillRequest({KeyName(key).name, entry, 0, /*ends_claim=*/true}).command());
  PassConnected(absl::Milliseconds(50));
  EXPECT_EQ(*first, "theirs");
  EXPECT_EQ(*second, "theirs");
  EXPECT_TRUE(loads_.empty());
}

TEST_F(CacheOncePerGroup, IfTheLoadingNodeDiesAnotherOneTakesOver) {
  ASSERT_TRUE(ClaimOnAnotherNode().As<bool>());
  BeginGet();
  BeginGet();
  PassConnected(absl::Milliseconds(1950));
  EXPECT_TRUE(loads_.empty());
  PassConnected(absl::Milliseconds(100));
  EXPECT_EQ(loads_.size(), 1u);
}

// --- Versions

class CacheOfTwoReleases : public CacheInVirtualTime {
 protected:
  CacheOfTwoReleases() { options_.ttl = absl::InfiniteDuration(); }

  std::string GetAs(uint32_t version, CacheEntryOptions entry = {}) {
    options_.version = version;
    const std::string value = Get("k", std::move(entry));
    node_.Pass(absl::Seconds(1));
    node_.AnswerAll();
    return value;
  }
  void FillOnAnotherNode(uint32_t version, const std::string& value,
                         WallTime fresh_until = engine::CacheEntry::kNever) {
    const std::string entry = engine::CacheEntry{.load_index = node_.log_end()->index,
                                                 .fresh_until = fresh_until,
                                                 .value = value,
                                                 .version = version}
                                  .Encode();
    ASSERT_TRUE(node_.Execute(FillRequest({key_, entry}).command()).As<bool>());
  }
  engine::CacheEntry Stored() const {
    return node_.data()->Find(key_, cache_->hash, node_.clock().Wall()).value();
  }

  const std::string key_ = cache_->entry_prefix + "k";
};

TEST_F(CacheOfTwoReleases, AProcessKeepsItsValueWhileTheOtherReleaseReplacesTheEntry) {
  FillOnAnotherNode(0, "old");
  EXPECT_EQ(GetAs(2), "load 1");
  EXPECT_EQ(Stored().value, "load 1");
  EXPECT_EQ(status().pending_fills, 0u);
  FillOnAnotherNode(0, "old");
  EXPECT_EQ(GetAs(2), "load 1");
  EXPECT_EQ(Stored().value, "old");
  EXPECT_EQ(status().misses_other_version, 1u);
  EXPECT_EQ(status().dropped_fills, 0u);
}

TEST_F(CacheOfTwoReleases, AProcessAlsoKeepsItsValueIfItsCodecRejectsTheOtherRelease) {
  parses_ = [](const std::string& value) { return value != "theirs"; };
  for (int round = 0; round < 3; ++round) {
    FillOnAnotherNode(0, "theirs");
    EXPECT_EQ(GetAs(0), "load 1");
  }
  EXPECT_EQ(status().misses_rejected, 1u);
}

TEST_F(CacheOfTwoReleases, ANewerStaleEntryIsServedInsteadOfTheRetainedValue) {
  options_.ttl = absl::Minutes(1);
  options_.stale_if_error = absl::Hours(1);
  FillOnAnotherNode(0, "old");
  EXPECT_EQ(GetAs(2), "load 1");
  FillOnAnotherNode(2, "newer", After(node_.clock().Wall(), options_.ttl));
  node_.Pass(2 * options_.ttl);
  const Result result = BeginGet();
  EndLoad(1, absl::UnavailableError(""));
  EXPECT_EQ(*result, "newer");
  EXPECT_EQ(*BeginGet(), "newer") << "a hit during the back-off";
}

TEST_F(CacheOfTwoReleases, ARetainedValueDoesNotKeepExpiredFillsInMemory) {
  FillOnAnotherNode(0, "old");
  EXPECT_EQ(GetAs(2), "load 1");
  Get("unanswered", {.ttl = absl::Seconds(1)});
  node_.Pass(absl::Milliseconds(200));
  for (VirtualNode::Message& message : std::exchange(node_.messages, {}))
    message.done(absl::UnavailableError("no master"));
  node_.Pass(absl::Seconds(3));
  for (VirtualNode::Message& message : std::exchange(node_.messages, {}))
    message.done(absl::UnavailableError("no master"));
  node_.Pass(absl::Seconds(3));
  EXPECT_EQ(status().pending_fills, 0u);
}

TEST_F(CacheOfTwoReleases, AfterARollBackTheOldReleaseSharesItsValuesAgain) {
  FillOnAnotherNode(2, "new");
  EXPECT_EQ(GetAs(0), "load 1");
  EXPECT_EQ(Stored().version, 0u);
  EXPECT_EQ(Stored().value, "load 1");
}

TEST_F(CacheOfTwoReleases, EachInvalidationEndsTheStoredAndTheRetainedValues) {
  for (const CacheKey& key :
       {CacheKey::OfEntry("c", "k"), CacheKey::OfTag("c", "t"), CacheKey::OfCache("c")}) {
    InvalidateOnAnotherNode(key);
    const size_t before = loads_.size();
    for (int round = 0; round < 3; ++round) {
      for (const uint32_t version : {1, 2}) GetAs(version, {.tags = {"t"}});
    }
    // The first value has replaced nothing, so it was not retained.
    EXPECT_EQ(loads_.size(), before + 3);
    EXPECT_EQ(GetAs(1), absl::StrCat("load ", before + 3));
    EXPECT_EQ(GetAs(2), absl::StrCat("load ", before + 2));
  }
}

TEST_F(CacheOfTwoReleases, ACallTakesNoLoadAndNoStaleValueOfTheOtherRelease) {
  options_.ttl = absl::Seconds(1);
  options_.stale_if_error = absl::Hours(1);
  GetAs(1);
  const Result old_release = BeginGet();
  options_.version = 2;
  const Result new_release = BeginGet();
  ASSERT_EQ(loads_.size(), 3u);
  EndLoad(1, "old");
  EndLoad(2, absl::UnavailableError(""));
  EXPECT_EQ(*old_release, "old");
  EXPECT_EQ(*new_release, "UNAVAILABLE");
}

}  // namespace
}  // namespace vigil::cache_test
