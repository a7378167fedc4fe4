// Tests that this version reads every type and recipe as each release since 0.7 has stored it.
// ../write_recipes_main.cc has written the data.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "tests/cluster/live_node.h"
#include "tests/support/nodes.h"
#include "tests/support/temp_dir.h"
#include "vigil/vigil.h"

namespace vigil::test {
namespace {

constexpr absl::Duration kStoredCentury = absl::Hours(100 * 365 * 24);

uint64_t StoredToken(Node& node, const std::string& key) {
  return std::stoull(node.Get(key).value().data);
}

void ExpectStoredTypes(Node& node) {
  using ::testing::ElementsAre;
  EXPECT_EQ(node.Get("string").value().data, "s");
  EXPECT_THAT(node.List("list").Range().value(), ElementsAre("element"));
  EXPECT_EQ(node.Hash("hash").Get("field").value(), "h");
  EXPECT_THAT(node.Hash("hash").TimeToLive({"field"}).value(),
              ElementsAre(::testing::Optional(::testing::AllOf(::testing::Gt(absl::ZeroDuration()),
                                                               ::testing::Le(kStoredCentury)))));
  EXPECT_THAT(node.UnorderedSet("set").Members().value(), ElementsAre("member"));
  EXPECT_EQ(node.SortedSet("ranks").Score("member").value(), 1.5);
  EXPECT_EQ(node.Stream("stream").Range().value().size(), 1u);
  EXPECT_THAT(node.Stream("stream").Group("readers").Pending().value(),
              ElementsAre(::testing::Field(&PendingStreamEntry::consumer, "reader")));
  EXPECT_TRUE(node.Bitmap("bitmap").Get(100).value());
  EXPECT_EQ(node.HyperLogLog("visitors").Count().value(), 1u);
  const GeoPoint place = node.Geo("places").Positions({"place"}).value().at(0).value_or(GeoPoint{});
  EXPECT_NEAR(place.longitude, 13, 0.001);
  EXPECT_NEAR(place.latitude, 52, 0.001);
}

void ExpectStoredQueue(Node& node) {
  const Queue jobs(node, "jobs");
  const QueueStatus counts = jobs.status().value();
  EXPECT_EQ(counts.ready + counts.running, 2u);
  EXPECT_EQ(counts.delayed, 1u);
  const std::vector<Job> dead = jobs.DeadLetters().value();
  ASSERT_EQ(dead.size(), 1u);
  EXPECT_EQ(dead[0].data, "dead");
  EXPECT_EQ(dead[0].error, "failed");

  // The lease of the running job ends a day after the data were written. The job is then ready
  // without this call.
  const absl::Status released =
      jobs.Release({.data = "running", .id = "running", .token = StoredToken(node, "job token")});
  EXPECT_TRUE(released.ok() || absl::IsNotFound(released)) << released;
  std::vector<std::string> popped;
  for (int i = 0; i < 2; ++i) {
    const absl::StatusOr<Job> job = jobs.Pop(absl::Seconds(20));
    ASSERT_EQ(job.status(), absl::OkStatus());
    EXPECT_EQ(job->id, job->data);
    EXPECT_EQ(jobs.Done(*job), absl::OkStatus());
    popped.push_back(job->data);
  }
  EXPECT_THAT(popped, ::testing::UnorderedElementsAre("waiting", "running"));
  EXPECT_EQ(jobs.Cancel("delayed"), absl::OkStatus());
}

void ExpectStoredIntent(Node& node) {
  const Cache<std::string> pages(node, "pages", {.ttl = absl::InfiniteDuration()});
  EXPECT_EQ(node.status().stored_caches.at(0).open_intents, 1u);
  ASSERT_EQ(pages.Get("guarded", [] { return std::string("old"); }).value(), "old");
  EXPECT_TRUE(Eventually([&] { return absl::IsNotFound(pages.GetIfPresent("guarded").status()); }));
}

void ExpectStoredRecipes(const Options& options, bool has_intent) {
  SCOPED_TRACE(options.data_dir);
  LiveNode live(options);
  ASSERT_EQ(live.status(), absl::OkStatus());
  Node& node = *live;
  ExpectStoredTypes(node);
  ExpectStoredQueue(node);
  if (has_intent) ExpectStoredIntent(node);

  const LockStatus lock = Lock(node, "lock").status().value();
  EXPECT_EQ(lock.holder, "writer");
  EXPECT_EQ(lock.token, StoredToken(node, "lock token"));
  const RateLimiter logins(node, "logins", {.limit = 10, .window = kStoredCentury});
  EXPECT_EQ(logins.Take("user").value().remaining, 6);
  EXPECT_EQ(Table<std::string>(node, "users:").Get("1").value(), "Ada");

  const Cache<std::string> pages(node, "pages", {.ttl = absl::InfiniteDuration()});
  EXPECT_EQ(pages.GetIfPresent("valid").value_or("missing"), "v");
  EXPECT_TRUE(absl::IsNotFound(pages.GetIfPresent("by tag").status()));
  ASSERT_EQ(pages.InvalidateTag("kept").status(), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(pages.GetIfPresent("valid").status()));
}

TEST(NodeFormats, EveryTypeAndRecipeOfEarlierVersionsIsRead) {
  std::vector<std::string> releases;
  for (const auto& release :
       std::filesystem::directory_iterator(VIGIL_SOURCE_DIR "/tests/cluster/testdata/formats")) {
    if (!std::filesystem::is_directory(release.path() / "recipes")) continue;
    releases.push_back(release.path().filename().string());
    SCOPED_TRACE(releases.back());
    const bool has_intent = releases.back() != "0.7" && releases.back() != "0.8";
    const TempDir copy;
    std::filesystem::copy(release.path() / "recipes", copy.path(),
                          std::filesystem::copy_options::recursive);
    Options options;
    options.data_dir = copy.path() + "/data";
    ExpectStoredRecipes(options, has_intent);
    options.data_dir = copy.path() + "/restored";
    ASSERT_EQ(RestoreBackup(copy.path() + "/backup", options).status(), absl::OkStatus());
    ExpectStoredRecipes(options, has_intent);
  }
  EXPECT_THAT(releases, ::testing::IsSupersetOf({"0.7", "0.8", "0.9"}));
}

}  // namespace
}  // namespace vigil::test
