// Tests that this version reads what earlier ones have written to disk: the folders in
// testdata/formats, whose README.md says when to add one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/record/databases.h"
#include "tests/cluster/live_group.h"
#include "tests/engine/rocksdb/file_bytes.h"

namespace vigil::test {
namespace {

constexpr char kFormatsFolder[] = VIGIL_SOURCE_DIR "/tests/cluster/testdata/formats";
constexpr int64_t kFormatsExpiry = 32'503'680'000;  // the year 3000
constexpr int kFormatsCollections = 4;              // their database
const KeyName kFormatsJobs{"jobs", {kFormatsCollections}};
const KeyName kFormatsHash{"hash", {kFormatsCollections}};
const KeyName kFormatsSet{"set", {kFormatsCollections}};
const KeyName kFormatsRanks{"ranks", {kFormatsCollections}};
const KeyName kFormatsStream{"stream", {kFormatsCollections}};
constexpr uint64_t kFormatsFields = 50;  // of 100 bytes: several pages

// The addresses are recorded in the directory, so they cannot be free ports.
void UseFixedAddresses(Options& options) {
  for (MemberAddress& member : options.members)
    member.address = "unix:/tmp/vigil_formats_" + member.name;
}

void WriteStringsOfFormats(Node& node) {
  ASSERT_TRUE(node.Set("flushed", "x", {.database = 3}).ok());
  ASSERT_TRUE(node.FlushDatabase({.database = 3}).ok());
  ASSERT_TRUE(node.Set("swapped", "s", {.database = 1}).ok());
  ASSERT_TRUE(node.SwapDatabases(1, 2).ok());
  ASSERT_TRUE(node.Set("deleted", "x").ok());
  ASSERT_TRUE(
      node.Set("expiring", "e", {.expires_at = absl::FromUnixSeconds(kFormatsExpiry)}).ok());
  ASSERT_TRUE(node.Set("long", std::string(3000, 'l')).ok());
  ASSERT_TRUE(node.Set("protected", "p", {.database = kProtectedDatabase}).ok());
}

void WriteCollectionsOfFormats(Node& node) {
  for (const char* job : {"1", "2", "3", "4", "5"})
    ASSERT_TRUE(node.List(kFormatsJobs).PushBack(job).ok());
  for (uint64_t i = 0; i < kFormatsFields; ++i) {
    ASSERT_TRUE(node.Hash(kFormatsHash).Set(std::to_string(i), std::string(100, 'h')).ok());
  }
  ASSERT_TRUE(node.UnorderedSet(kFormatsSet).Add("member").ok());
  ASSERT_TRUE(node.SortedSet(kFormatsRanks).Add("member", 1.5).ok());
  ASSERT_TRUE(node.Stream(kFormatsStream).Add({{"field", "value"}}).ok());
}

// Writes one entry that stays valid, and one for each kind of invalidation.
void WriteCachesOfFormats(Node& node) {
  const Cache<std::string> pages(node, "pages", {.ttl = absl::InfiniteDuration()});
  const Cache<std::string> cleared(node, "cleared", {.ttl = absl::InfiniteDuration()});
  ASSERT_TRUE(pages.Set("valid", "v", {.tags = {"kept"}}).ok());
  ASSERT_TRUE(pages.Set("by key", "x").ok());
  ASSERT_TRUE(pages.Set("by tag", "x", {.tags = {"invalidated"}}).ok());
  ASSERT_TRUE(cleared.Set("by clear", "x").ok());
  ASSERT_TRUE(pages.Invalidate("by key").ok());
  ASSERT_TRUE(pages.InvalidateTag("invalidated").ok());
  ASSERT_TRUE(cleared.Clear().ok());
}

// The pop does not end: one of the two replicas is down.
void BeginPopOfFormats(Node& node, uint64_t jobs_left) {
  ASSERT_TRUE(node.async()
                  .List(kFormatsJobs)
                  .PopFront({.ack = Ack::Replicas(2), .timeout = absl::Hours(1)})
                  .Then(nullptr)
                  .accepted());
  ASSERT_TRUE(Eventually([&] { return node.List(kFormatsJobs).Size().value_or(0) == jobs_left; }));
}

// Leaves the directory of a replica, and its backup, in `folder`. They have a vote, a change of
// members, forwarded writes, each kind of record, rows of the state, and records after the last
// checkpoint. The state and those records each have a pop that is still under way.
void WriteFormats(const std::string& folder) {
  LiveGroup group(3, [](Options& options) {
    UseFixedAddresses(options);
    options.checkpoint_period = absl::Milliseconds(100);
    options.close_timeout = absl::Seconds(4);  // half of it for the pop
  });
  const size_t kept = group.master_index() == 0 ? 1 : 0;
  const size_t removed = 3 - kept - group.master_index();
  Node& node = *group.live(kept);
  WriteStringsOfFormats(node);
  WriteCollectionsOfFormats(node);
  WriteCachesOfFormats(node);
  group.Close(removed);
  BeginPopOfFormats(node, /*jobs_left=*/4);
  const uint64_t last = node.status().last_index;
  ASSERT_TRUE(Eventually([&] { return node.status().checkpoint_index >= last; }));

  group.Close(kept);
  group.options(kept).checkpoint_period = absl::Hours(1);
  group.Open(kept);
  BeginPopOfFormats(*group.live(kept), /*jobs_left=*/3);
  ASSERT_TRUE(group.master().admin().RemoveMember(group.options(removed).node_id).ok());
  ASSERT_EQ(group.live(kept)->List(kFormatsJobs).PopFront().value().value, "3");
  Batch batch;
  batch.Delete("deleted");
  batch.Increment("counter", 42);
  ASSERT_TRUE(group.live(kept)->Write(batch, {.ack = Ack::kQuorumDurable}).ok());
  std::filesystem::create_directories(folder);
  ASSERT_TRUE(group.live(kept)->admin().Backup(folder + "/backup").ok());
  group.Close(kept);
  std::filesystem::copy(group.options(kept).data_dir, folder + "/" + group.options(kept).node_id,
                        std::filesystem::copy_options::recursive);
}

void ExpectStringsOfFormats(Node& node) {
  std::map<std::string, std::string> values = DataOf(node, /*databases=*/kFormatsCollections);
  for (auto& [key, value] : values) value.resize(value.find(' '));
  EXPECT_EQ(values, (std::map<std::string, std::string>{{"0 counter", "42"},
                                                        {"0 expiring", "e"},
                                                        {"0 long", std::string(3000, 'l')},
                                                        {"2 swapped", "s"}}));
  EXPECT_EQ(node.Get("expiring").value().expires_at, absl::FromUnixSeconds(kFormatsExpiry));
}

void ExpectCollectionsOfFormats(Node& node) {
  EXPECT_EQ(node.Get("protected", {.database = kProtectedDatabase}).value().data, "p");
  EXPECT_THAT(node.List(kFormatsJobs).Range().value(), ::testing::ElementsAre("4", "5"));
  EXPECT_EQ(node.Hash(kFormatsHash).Fields().value().size(), kFormatsFields);
  EXPECT_EQ(node.Hash(kFormatsHash).Get("7").value(), std::string(100, 'h'));
  EXPECT_THAT(node.UnorderedSet(kFormatsSet).Members().value(), ::testing::ElementsAre("member"));
  EXPECT_EQ(node.SortedSet(kFormatsRanks).Score("member").value(), 1.5);
  EXPECT_EQ(node.Stream(kFormatsStream).Range().value().size(), 1u);
}

void ExpectCachesOfFormats(Node& node) {
  // No quorum confirms a member that is opened without its group.
  const CacheOptions options{.max_staleness = absl::InfiniteDuration()};
  const Cache<std::string> pages(node, "pages", options), cleared(node, "cleared", options);
  EXPECT_EQ(pages.GetIfPresent("valid").value_or("missing"), "v");
  EXPECT_TRUE(absl::IsNotFound(pages.GetIfPresent("by key").status()));
  EXPECT_TRUE(absl::IsNotFound(pages.GetIfPresent("by tag").status()));
  EXPECT_TRUE(absl::IsNotFound(cleared.GetIfPresent("by clear").status()));
}

// The releases whose data_dir needs a migration. They had no caches.
bool IsMigratedRelease(const std::string& release) {
  return release == "0.1" || release == "0.2" || release == "0.3" || release == "0.4";
}

void ExpectDataOfFormats(Node& node, const std::string& release) {
  ExpectStringsOfFormats(node);
  if (release != "0.1") ExpectCollectionsOfFormats(node);
  if (!IsMigratedRelease(release)) ExpectCachesOfFormats(node);
}

// A copy of one release's folder, which a test may change.
class CopyOfFormats {
 public:
  explicit CopyOfFormats(const std::string& release) {
    std::filesystem::copy(std::string(kFormatsFolder) + "/" + release, folder_.path(),
                          std::filesystem::copy_options::recursive);
  }

  std::string Path(const std::string& name) const { return folder_.path() + "/" + name; }
  // The options of the member whose data_dir the folder has.
  Options MemberOptions() const {
    const size_t index = std::filesystem::exists(Path("a")) ? 0 : 1;
    Options options = OptionsOf({1, 2, 3}, index, folder_.path());
    UseFixedAddresses(options);
    options.listen = "127.0.0.1:0";
    return options;
  }

 private:
  const TempDir folder_;
};

std::map<std::string, std::string> BytesOfFilesIn(const std::string& dir) {
  std::map<std::string, std::string> files;
  for (const auto& file : std::filesystem::directory_iterator(dir))
    files[file.path().filename().string()] = engine::ReadFile(file.path());
  return files;
}

// Restores `source` into a private store, which has all data and takes writes.
void ExpectFormatsRestorable(const std::string& source, const std::string& release) {
  SCOPED_TRACE(source);
  const auto before = BytesOfFilesIn(source);
  const TempDir folder;
  Options alone;
  alone.data_dir = folder.path() + "/restored";
  const auto verified = VerifyBackup(source);
  ASSERT_EQ(verified.status(), absl::OkStatus());
  const auto info = RestoreBackup(source, alone);
  ASSERT_EQ(info.status(), absl::OkStatus());
  EXPECT_EQ(info->group, "test");
  EXPECT_EQ(info->position.index, verified->position.index);
  EXPECT_TRUE(BytesOfFilesIn(source) == before);
  for (const bool is_reopened : {false, true}) {
    LiveNode restored(alone);
    ASSERT_EQ(restored.status(), absl::OkStatus());
    ExpectDataOfFormats(*restored, release);
    EXPECT_EQ(restored->Get("new", {.database = kFormatsCollections}).ok(), is_reopened);
    EXPECT_TRUE(
        restored->Set("new", "v", {.ack = Ack::kDisk, .database = kFormatsCollections}).ok());
  }
}

void ExpectFormatsReadable(const std::string& release) {
  SCOPED_TRACE(release);
  const CopyOfFormats copy(release);
  ExpectFormatsRestorable(copy.Path("backup"), release);

  const Options options = copy.MemberOptions();
  const auto before = BytesOfFilesIn(options.data_dir);
  LiveNode member(options);
  if (IsMigratedRelease(release)) {
    EXPECT_TRUE(absl::IsFailedPrecondition(member.status())) << member.status();
    EXPECT_THAT(member.status().ToString(), ::testing::HasSubstr("vigil-cli restore"));
    EXPECT_TRUE(BytesOfFilesIn(options.data_dir) == before);
    return ExpectFormatsRestorable(options.data_dir, release);
  }
  ASSERT_EQ(member.status(), absl::OkStatus());
  ExpectDataOfFormats(*member, release);
  EXPECT_EQ(member->status().kind, MemberKind::kMember);
  EXPECT_EQ(member->status().members.size(), 2u);
}

TEST(NodeFormats, DirectoriesAndBackupsOfEarlierVersionsOpen) {
  if (const char* name = std::getenv("VIGIL_WRITE_FORMATS"))
    WriteFormats(std::string(kFormatsFolder) + "/" + name);
  std::set<std::string> releases;
  for (const auto& entry : std::filesystem::directory_iterator(kFormatsFolder)) {
    if (entry.is_directory()) releases.insert(entry.path().filename().string());
  }
  EXPECT_THAT(releases, ::testing::IsSupersetOf(
                            {"0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7", "0.8", "0.9"}))
      << "a release's folder is never deleted";
  for (const std::string& release : releases) ExpectFormatsReadable(release);
}

TEST(NodeFormats, AMigratedMemberGivesItsDataToAnEmptyOne) {
  for (const std::string release : {"0.1", "0.4"}) {
    SCOPED_TRACE(release);
    const CopyOfFormats copy(release);
    const TempDir folder;
    const std::vector<Options> options = OptionsOfGroup(2, folder.path());
    ASSERT_EQ(RestoreBackup(copy.MemberOptions().data_dir, options[0]).status(), absl::OkStatus());
    std::vector<std::unique_ptr<LiveNode>> nodes;
    for (const Options& each : options) {
      nodes.push_back(std::make_unique<LiveNode>(each));
      ASSERT_EQ(nodes.back()->status(), absl::OkStatus());
    }
    ASSERT_GE(AwaitGroup(nodes), 0);
    ASSERT_TRUE(Eventually([&] { return (*nodes[1])->Get("counter").ok(); }));
    ExpectDataOfFormats(**nodes[1], release);
  }
}

// Expects that VerifyBackup and RestoreBackup both refuse `source`, and that nothing is restored.
void ExpectFormatsRefused(const std::string& source, absl::StatusCode code,
                          const std::string& words) {
  const TempDir folder;
  Options alone;
  alone.data_dir = folder.path() + "/restored";
  for (const absl::Status& refused :
       {VerifyBackup(source).status(), RestoreBackup(source, alone).status()}) {
    EXPECT_EQ(refused.code(), code) << refused;
    EXPECT_THAT(refused.ToString(), ::testing::HasSubstr(words));
  }
  EXPECT_TRUE(std::filesystem::is_empty(folder.path()));
}

TEST(NodeFormats, ADataDirThatOpensIsNotMigrated) {
  const CopyOfFormats copy("0.7");
  ExpectFormatsRefused(copy.MemberOptions().data_dir, absl::StatusCode::kFailedPrecondition,
                       "--to-index last");
}

TEST(NodeFormats, AnOldDataDirThatLacksSyncedWritesIsNotMigrated) {
  const CopyOfFormats copy("0.3");
  std::filesystem::resize_file(copy.Path("b/000019.log"), 0);
  ExpectFormatsRefused(copy.Path("b"), absl::StatusCode::kDataLoss, "lacks synced writes");
}

TEST(NodeFormats, AnOldDataDirWithABrokenLogAndADamagedMarkIsNotMigrated) {
  const CopyOfFormats copy("0.3");
  engine::FlipBits(copy.Path("b/000019.log"),
                   std::filesystem::file_size(copy.Path("b/000019.log")) - 20);
  engine::FlipBits(copy.Path("b/SYNCED"), 0);
  ExpectFormatsRefused(copy.Path("b"), absl::StatusCode::kDataLoss, "the log is broken");
}

TEST(NodeFormats, ADamagedOldBackupIsNotMigrated) {
  const CopyOfFormats copy("0.2");
  engine::FlipBits(copy.Path("backup/000013.sst"), 100);
  ExpectFormatsRefused(copy.Path("backup"), absl::StatusCode::kDataLoss, "000013.sst");
}

TEST(NodeFormats, AnOldDataDirIsNotMigratedIntoAnotherGroup) {
  const CopyOfFormats copy("0.3");
  Options other = OptionsOfGroup(1, copy.Path("new"))[0];
  other.group = "other";
  EXPECT_THAT(RestoreBackup(copy.Path("b"), other).status().ToString(),
              ::testing::HasSubstr("belongs to group 'test'"));
  EXPECT_FALSE(std::filesystem::exists(other.data_dir));
}

}  // namespace
}  // namespace vigil::test
