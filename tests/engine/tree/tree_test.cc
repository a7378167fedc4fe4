// The tree against the standard containers, with pages so small that it is deep.
#include "engine/tree/tree.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/base/random.h"
#include "engine/base/reason.h"
#include "engine/record/patch.h"
#include "tests/engine/tree/stored_pages.h"
#include "tests/support/mutation.h"

namespace vigil::engine {
namespace {

using Pairs = std::vector<std::pair<std::string, std::string>>;

class TreeTest : public testing::TestWithParam<size_t> {
 protected:
  static constexpr int kSteps = 3000;

  void With(TreeOrder order, absl::FunctionRef<void(Tree&)> use) {
    const absl::Status status = stored_.With([&](Pages& pages, RuleRun&) {
      Tree tree(pages, 0, order);
      use(tree);
    });
    ASSERT_TRUE(status.ok()) << status;
  }
  // Some are empty, and some larger than a page.
  std::string Text() {
    const uint64_t n = random_.Uniform(600);
    return n == 0 ? "" : std::string(n % 50 == 0 ? 300 : n % 7, 'x') + std::to_string(n);
  }
  // It grows in the first half of the steps, and shrinks in the second.
  bool Grows(int step) { return random_.Uniform(10) < (step < kSteps / 2 ? 9u : 2u); }
  static Pairs Read(const Tree& tree, uint64_t begin = 0, uint64_t end = UINT64_MAX,
                    bool reverse = false) {
    Pairs pairs;
    tree.Visit(begin, end, reverse, [&](const Element& each) {
      pairs.emplace_back(each.key, each.value);
      return true;
    });
    if (reverse) std::ranges::reverse(pairs);
    return pairs;
  }
  void ExpectNoPageStays(TreeOrder order) {
    With(order, [](Tree& tree) { tree.EraseRange(0, tree.size()); });
    EXPECT_EQ(stored_.size(), 0u);
    EXPECT_EQ(Head::Decode(stored_.head).page_bytes, 0u);
  }

  Random random_{GetParam()};
  StoredPages stored_{GetParam()};
};
INSTANTIATE_TEST_SUITE_P(PageBytes, TreeTest, testing::Values(64, 256));

// Or a STORE command would build all of a result that no record can hold.
TEST(Pages, ATreeStopsGrowingFarBeyondTheSizeOfARecord) {
  constexpr size_t kPageBytes = 64, kRecordBytes = 1024;
  for (const TreeOrder order : {TreeOrder::kKey, TreeOrder::kHash}) {
    StoredPages stored(kPageBytes, kRecordBytes / 32);
    const absl::Status status = stored.With([&](Pages& pages, RuleRun& run) {
      Tree tree(pages, 0, order);
      for (int i = 0; i < 10'000; ++i) tree.Put(std::to_string(i), "value");
      EXPECT_LT(run.draft().changes().size() * kPageBytes, 9 * kRecordBytes);
    });
    EXPECT_EQ(ReasonIn(status), Reason::kTooLarge);
  }
}

TEST_P(TreeTest, ByRankItIsAVector) {
  Pairs model;
  for (int step = 0; step < kSteps && !HasFailure(); ++step) {
    With(TreeOrder::kRank, [&](Tree& tree) {
      const size_t places[] = {0, model.size(), random_.Uniform(model.size() + 1)};
      const size_t at = places[random_.Uniform(3)];
      const size_t end = std::min<size_t>(model.size(), at + random_.Uniform(8));
      EXPECT_EQ(Read(tree, at, end, step % 2), Pairs(model.begin() + at, model.begin() + end));
      if (at < model.size() && step % 5 == 0) {
        tree.Assign(at, model[at].second = Text());
      } else if (Grows(step)) {
        tree.Insert(at, model.emplace(model.begin() + at, "", Text())->second);
      } else {
        tree.EraseRange(at, end);
        model.erase(model.begin() + at, model.begin() + end);
      }
      EXPECT_EQ(tree.size(), model.size());
    });
  }
  ExpectNoPageStays(TreeOrder::kRank);
}

TEST_P(TreeTest, ByKeyOrHashItIsAMap) {
  for (const TreeOrder order : {TreeOrder::kKey, TreeOrder::kHash}) {
    std::map<std::string, std::string> model;
    for (int step = 0; step < kSteps && !HasFailure(); ++step) {
      With(order, [&](Tree& tree) {
        const std::string key = Text(), value = Text();
        EXPECT_EQ(tree.Find(key).value_or("none"), model.contains(key) ? model[key] : "none");
        if (order == TreeOrder::kKey) {
          EXPECT_EQ(static_cast<int64_t>(tree.LowerBound(key)),
                    std::distance(model.begin(), model.lower_bound(key)));
        }
        if (Grows(step)) {
          EXPECT_EQ(tree.Put(key, value), model.insert_or_assign(key, value).second);
        } else {
          EXPECT_EQ(tree.Erase(key), model.erase(key) == 1);
        }
        if (step % 100 != 0) return;
        Pairs all = Read(tree);
        if (order == TreeOrder::kHash) std::ranges::sort(all);
        EXPECT_EQ(all, Pairs(model.begin(), model.end()));
      });
    }
    ExpectNoPageStays(order);
  }
}

TEST_P(TreeTest, AScanSeesAllThatStayWhilePagesSplitAndMerge) {
  With(TreeOrder::kHash, [&](Tree& tree) {
    std::set<std::string> unseen;
    for (int i = 0; i < 100; ++i) tree.Put(*unseen.insert("stays" + std::to_string(i)).first);
    uint64_t cursor = 0;
    int calls = 0;
    do {
      cursor =
          tree.Scan(cursor, 1, [&](const Element& each) { unseen.erase(std::string(each.key)); });
      ++calls;
      for (int i = 0; i < 100; ++i) {
        if (calls / 10 % 2 == 0) {
          tree.Put(Text());
        } else {
          tree.Erase(Text());
        }
      }
    } while (cursor != 0);
    EXPECT_GT(calls, 5);
    EXPECT_EQ(unseen.size(), 0u);
  });
}

TEST_P(TreeTest, AMissingPageFailsTheOperation) {
  With(TreeOrder::kRank, [&](Tree& tree) {
    for (int i = 0; i < 100; ++i) tree.Insert(0, Text());
  });
  uint64_t first = Head::kFirstPage;
  while (stored_.Get(first).empty()) ++first;
  stored_.Set(first, "");
  EXPECT_TRUE(absl::IsDataLoss(
      stored_.With([](Pages& pages, RuleRun&) { Read(Tree(pages, 0, TreeOrder::kRank)); })));
}

TEST_P(TreeTest, TheDifferenceOfTwoPagesTurnsOneIntoTheOther) {
  std::string page;
  for (int step = 0; step < kSteps; ++step) {
    std::string next = page.substr(0, 1000);
    for (uint64_t edits = random_.Uniform(3); edits > 0; --edits)
      next.replace(random_.Uniform(next.size() + 1), random_.Uniform(12), Text());
    std::string patch = EncodePatch(1, {});
    std::string in_place = page;
    Patch::ForEachDifference(in_place, next, [&](const Patch::Edit& edit) {
      patch += Patch(EncodePatch(1, edit)).edits();
      edit.ApplyTo(in_place);
    });
    ASSERT_EQ(in_place, next);
    ASSERT_TRUE(Patch::IsValid(patch));
    ASSERT_EQ(Patch(patch).SizeAfter(page.size()), next.size());

    Patch(patch).ApplyTo(page);
    ASSERT_EQ(page, next);
  }
}

}  // namespace
}  // namespace vigil::engine
