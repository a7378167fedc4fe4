// Workload: a sequence of writes that depends only on a seed. So another process, or the same test
// after a crash, knows write number n and the data set after it.
//
// A third of the writes are transactions. They change several keys of two databases, publish
// messages, and now and then flush or swap the databases. Each begins with a call on a collection.
// Some steps write entries and marks of a cache.
//
// The engine must do no housekeeping, which would add records.
#ifndef VIGIL_TESTS_ENGINE_WORKLOAD_H_
#define VIGIL_TESTS_ENGINE_WORKLOAD_H_

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/engine.h"
#include "engine/transaction/transaction.h"
#include "tests/engine/cache/cache_workload.h"
#include "tests/engine/records.h"
#include "tests/support/collections/forest.h"
#include "tests/support/collections/reference_store.h"
#include "tests/support/mutation.h"

namespace vigil::engine {

class Workload {
 public:
  using Databases = std::array<Content, 3>;  // the last one is the cache

  // There are few keys, so most are overwritten and deleted repeatedly.
  explicit Workload(uint64_t seed) : random_(seed) {}

  struct Step {
    enum Kind { kSet, kDelete, kAppend, kPublish, kFlush, kSwap, kCache } kind = kSet;
    uint8_t database = 0;
    std::string key;
    std::string value;
    CacheWrite of_cache;
  };
  struct Write {
    uint64_t index = 0;
    bool is_transaction = false;  // else it has one step
    MadeCall call;                // of a transaction
    std::vector<Step> steps;
  };

  // Makes the next write and applies it to content().
  Write Next() {
    Write write;
    write.index = ++index_;
    write.is_transaction = random_.Uniform(3) == 0;
    if (write.is_transaction) {
      do {
        write.call = CallMaker(random_, 0, 1).Next({});
      } while (!ReferenceStore::Predicts(write.call));
      collections_.Do(write.call);
    }
    // Neighbouring keys, so that a transaction meets its own writes.
    const uint64_t first_key = random_.Uniform(100);
    for (uint64_t n = write.is_transaction ? 1 + random_.Uniform(5) : 1; n > 0; --n) {
      write.steps.push_back(NextStep(first_key, write.is_transaction));
      Apply(write.steps.back());
    }
    return write;
  }

  void SkipTo(uint64_t index) {
    while (index_ < index) Next();
  }

  uint64_t index() const { return index_; }
  Databases content() const { return With(collections_.values(), content_); }
  static Databases ContentIn(const Engine& engine) {
    const Forest forest(CellsOf(engine));
    EXPECT_EQ(forest.defect, "");
    return With(forest.values,
                {ContentOf(engine, 0), ContentOf(engine, 1), CacheWorkload::ContentIn(engine)});
  }

  // Applies a write to `engine`, and checks its index. Returns false if the engine refuses it
  // because its storage failed.
  static bool Perform(const Write& write, Engine& engine) {
    if (!write.is_transaction) {
      const absl::StatusOr<uint64_t> index = DoAlone(write.steps[0], engine);
      EXPECT_EQ(index.value_or(write.index), write.index);
      return index.ok();
    }
    // First it is given up, which must leave nothing behind.
    absl::StatusOr<uint64_t> index;
    for (const absl::Status& verdict : {absl::AbortedError("given up"), absl::OkStatus()}) {
      const auto body = [&](Transaction* t) {
        Mutate(*t, write.call.mutation()).IgnoreError();  // its key may have another type
        for (const Step& step : write.steps) EXPECT_TRUE(Do(step, *t).ok());
        return verdict;
      };
      index = engine.Transact({.all_keys = true}, body, kNoDeadline);
    }
    if (index.ok()) {
      EXPECT_EQ(*index, write.index);
    }
    return index.ok();
  }

 private:
  static constexpr MonoTime kNoDeadline = MonoTime::InfiniteFuture();

  static Databases With(const PlainValues& values, Databases strings) {
    for (const auto& [key, value] : values) {
      if (value.type != ValueType::kString) strings[key.first][key.second] = value.Text();
    }
    return strings;
  }

  Step NextStep(uint64_t first_key, bool in_transaction) {
    Step step;
    step.database = random_.Uniform(4) == 0;
    step.key = "key" + std::to_string(first_key + random_.Uniform(2));
    const uint64_t kind = random_.Uniform(100);
    if (kind < 25) {
      if (content_[step.database].contains(step.key)) step.kind = Step::kDelete;
    } else if (kind < 40) {
      step.kind = kind < 35 ? Step::kAppend : Step::kPublish;
    } else if (kind < 43 && in_transaction) {
      step.kind = kind == 40 ? Step::kFlush : Step::kSwap;
    } else if (kind >= 85) {
      step.kind = Step::kCache;
      step.of_cache = cache_.Next(random_, index_);
    }
    // Most values are small, and some are larger than a block of any file.
    const size_t bytes = random_.Uniform(50) == 0 ? 70'000 : random_.Uniform(200);
    step.value = std::to_string(index_) + std::string(bytes, 'v');
    return step;
  }

  void Apply(const Step& step) {
    Content& keys = content_[step.database];
    const std::string version = "@" + std::to_string(index_);
    switch (step.kind) {
      case Step::kSet:
        keys[step.key] = step.value + version;
        break;
      case Step::kDelete:
        keys.erase(step.key);
        break;
      case Step::kAppend: {
        std::string& entry = keys[step.key];
        entry = entry.substr(0, entry.rfind('@')) + step.value + version;
        break;
      }
      case Step::kPublish:
        break;
      case Step::kFlush:
        keys.clear();
        collections_.Flush(step.database);
        break;
      case Step::kSwap:
        std::swap(content_[0], content_[1]);
        collections_.SwapFirstTwoDatabases();
        break;
      case Step::kCache:
        content_[2] = cache_.content();
        break;
    }
  }

  // REQUIRES: it is a step on one key or channel of the application.
  static Mutation MutationOf(const Step& step) {
    using Kind = Mutation::Kind;
    constexpr Kind kKinds[] = {Kind::kSet, Kind::kDelete, Kind::kAppend, Kind::kPublish};
    return {
        .kind = kKinds[step.kind], .database = step.database, .key = step.key, .value = step.value};
  }

  static absl::StatusOr<uint64_t> DoAlone(const Step& step, Engine& engine) {
    internal::Outcome outcome;
    if (step.kind == Step::kCache)
      return engine.Execute(step.of_cache.command(), outcome, kPlainWrite, kNoDeadline);
    return engine.Execute(RequestOf(MutationOf(step)).command(), outcome, kPlainWrite, kNoDeadline);
  }

  static absl::Status Do(const Step& step, Transaction& t) {
    if (internal::Outcome outcome; step.kind == Step::kCache)
      return t.Execute(step.of_cache.command(), outcome);
    if (step.kind == Step::kFlush) return Flush(t, {int{step.database}});
    if (step.kind == Step::kSwap) return SwapDatabases(t, 0, 1);
    return Mutate(t, MutationOf(step)).status();
  }

  Random random_;
  uint64_t index_ = 0;
  Databases content_;  // without the collections
  CacheWorkload cache_;
  ReferenceStore collections_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_WORKLOAD_H_
