// A failover comes between a read and the write that names the read's version.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <future>
#include <string>
#include <tuple>
#include <type_traits>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/group.h"
#include "vigil/client.h"

namespace vigil::version_test {
namespace {

using namespace std::chrono_literals;

template <typename T>
T ResultOf(Deferred<T> call) {
  std::promise<absl::StatusOr<T>> result;
  std::ignore =
      std::move(call).Then([&](absl::StatusOr<T> answer) { result.set_value(std::move(answer)); });
  return result.get_future().get().value();
}

// Returns the version of `key` from each kind of read.
std::vector<Version> VersionsOf(Store& store, const std::string& key) {
  std::vector<Version> versions = {
      store.Get(key).value().version, store.Get(key, Freshness::Local()).value().version,
      store.GetMany({key}).value()[0].value().version, store.Inspect(key).value().version,
      ResultOf(store.async().Get(key)).version};
  const auto read = [&](Transaction& t) {
    versions.push_back(t.Get(key).value().version);
    versions.push_back(t.Inspect(key).value().version);
    return absl::OkStatus();
  };
  EXPECT_TRUE(store.Update({key}, read, {.read_only = true}).ok());
  return versions;
}

// Returns how many of the kinds of conditional writes find that `key` has `version`.
int MatchesOf(Store& store, const std::string& key, Version version) {
  const auto in_transaction = [&](Transaction& t) -> absl::StatusOr<bool> {
    return t.Set(key, "new", {.if_version = version}).value().applied;
  };
  const absl::Status checked = store.Write(Batch().Set("other", "x").Check(key, version)).status();
  EXPECT_TRUE(checked.ok() || absl::IsAborted(checked)) << checked;
  return static_cast<int>(checked.ok()) +
         static_cast<int>(store.Update({key}, in_transaction).value().value) +
         static_cast<int>(store.Set(key, "new", {.if_version = version}).value().applied) +
         static_cast<int>(
             ResultOf(store.async().Set(key, "new", {.if_version = version})).applied) +
         static_cast<int>(store.Expire(key, 1h, {.if_version = version}).value().applied) +
         static_cast<int>(store.Delete(key, {.if_version = version}).value().applied);
}

TEST(Version, LosesItsEpochNeitherAsANumberNorAsText) {
  static_assert(!std::is_convertible_v<Version, uint64_t>);
  static_assert(!std::is_convertible_v<Version, absl::AlphaNum>);
  EXPECT_EQ(Version(12, UINT64_MAX).ToString(), "12-18446744073709551615");
  EXPECT_EQ(Version::Parse("12-18446744073709551615").value().epoch_id, UINT64_MAX);
  for (const char* text :
       {"", "12", "12-", "-7", "12-7-1", "12 7", "\"12-7\"", "12-18446744073709551616"})
    EXPECT_FALSE(Version::Parse(text)) << text;
  EXPECT_EQ(Version(12, 7), 12u);
  EXPECT_LT(Version(12, 7), Version(13, 5));
}

TEST(Version, EveryReadOfANodeOrAClientNamesTheEpoch) {
  testing::Group group(1);
  ASSERT_TRUE(group[0].Set("k", "v").ok());
  const Version pinned = group[0].GetPinned("k").value().version();
  EXPECT_NE(pinned.epoch_id, 0u);
  for (Store* store : std::vector<Store*>{&group[0], &group.Connect()}) {
    for (const Version& version : VersionsOf(*store, "k")) {
      EXPECT_EQ(version.index, pinned.index);
      EXPECT_EQ(version.epoch_id, pinned.epoch_id);
    }
  }
}

TEST(Version, OfALostWriteMatchesNoOtherValueAndOfAKeptWriteStillMatches) {
  testing::Group group(3);
  Node& old = group[group.master()];
  ASSERT_TRUE(old.Set("kept", "1").ok());
  const Version kept = old.Get("kept").value().version;
  group.Isolate(group.master());
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(old.Increment("k", 1, {.ack = Ack::kMemory}).ok());
  const Version lost = old.Get("k").value().version;

  Node& next = group[group.WaitForMaster()];
  while (next.Increment("k", -1, {.ack = Ack::kMemory}).value().receipt.index < lost.index)
    continue;
  ASSERT_EQ(next.Get("k").value().version.index, lost.index);
  group.Heal();
  group.WaitForMaster();
  for (Store* store : std::vector<Store*>{&next, &old, &group.Connect()})
    EXPECT_EQ(MatchesOf(*store, "k", Version::Parse(lost.ToString()).value()), 0);
  EXPECT_NE(next.Get("k").value().version, lost);

  EXPECT_TRUE(old.Write(Batch().Check("k", lost.index)).ok());
  EXPECT_TRUE(old.Set("kept", "2", {.if_version = kept}).value().applied);
}

}  // namespace
}  // namespace vigil::version_test
