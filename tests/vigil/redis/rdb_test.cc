// The calls of vigil/redis/rdb.h. tests/server/rdb_files_test.py compares files with the real
// Redis.
#include "vigil/redis/rdb.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "engine/base/input_file.h"
#include "tests/support/group.h"
#include "tests/support/temp_dir.h"
#include "vigil/redis/rdb/libraries.h"
#include "vigil/redis/rdb/loader.h"
#include "vigil/redis/rdb/output.h"
#include "vigil/vigil.h"

namespace vigil {
namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class Rdb : public ::testing::Test {
 protected:
  static std::string FileOf(const std::string& server) {
    return VIGIL_SOURCE_DIR "/tests/vigil/redis/testdata/" + server + ".rdb";
  }
  absl::StatusOr<RdbProgress> Import(const std::string& bytes, const ImportOptions& options = {}) {
    std::ofstream(path_, std::ios::binary) << bytes;
    return ImportRdb(*node_, path_, options);
  }
  void OpenWithValuesUpTo(size_t bytes) {
    Options options;
    options.max_key_bytes = 100;
    options.max_value_bytes = bytes;
    node_ = Node::Open(options).value();
  }

  const TempDir folder_;
  const std::string path_ = folder_.path() + "/dump.rdb";
  std::unique_ptr<Node> node_ = Node::Open({}).value();
};

TEST_F(Rdb, AnImportWaitsForTheDefaultAck) {
  Options options;
  options.data_dir = folder_.path() + "/node";
  options.fsync = Fsync::kNever;
  options.default_ack = Ack::kQuorumDurable;
  const auto node = Node::Open(options).value();
  ASSERT_EQ(ImportRdb(*node, FileOf("redis-7.4"), {.skip_unsupported = true}).status(),
            absl::OkStatus());
  const NodeStatus status = node->status();
  EXPECT_EQ(status.durable_index, status.last_index);
}

TEST_F(Rdb, ExpiriesOfFieldsComeInAndGoOut) {
  const auto expect_expiries_in = [&](const std::string& file) {
    ASSERT_TRUE(node_->FlushAll().ok());
    ASSERT_EQ(ImportRdb(*node_, file, {.skip_unsupported = true}).status(), absl::OkStatus());
    const absl::Time at = absl::FromUnixSeconds(8'000'000'000);
    for (const char* key : {"small_fields", "fields"}) {
      EXPECT_THAT(node_->Hash(key, {.database = 2}).ExpiresAt({"a", "b", "c"}).value(),
                  ElementsAre(at, at + absl::Milliseconds(1), absl::InfiniteFuture()));
    }
  };
  for (const char* server : {"redis-7.4", "redis-8.8", "valkey-9"})
    expect_expiries_in(FileOf(server));
  for (const ExportOptions& options : {ExportOptions{}, ExportOptions{RdbVersion::kValkey9}}) {
    ASSERT_TRUE(ExportRdb(*node_, path_, options).ok());
    expect_expiries_in(path_);
  }
  EXPECT_TRUE(absl::IsUnimplemented(ExportRdb(*node_, path_, {RdbVersion::kRedis70}).status()));
  expect_expiries_in(path_);
}

TEST_F(Rdb, OldEncodingsAreReadAndExpiredKeysLeftOut) {
  const auto imported = Import(
      "REDIS0003"
      "\x09\1h\x08\1\1f\1\1v?\xFF"                    // a zipmap
      "\3\1z\2\1x\0031.5\1y\xFE"                      // scores as text
      "\x0A\1l\x0E\x0E\0\0\0\x0A\0\0\0\1\0\0\1x\xFF"  // a single ziplist
      "\xFD\1\0\0\0\0\1k\1v\xFF"s);                   // an expiry in seconds
  EXPECT_EQ(imported.value().expired_keys, 1u);
  EXPECT_EQ(node_->Hash("h").Get("f").value(), "v");
  EXPECT_THAT(node_->SortedSet("z").Scores({"x", "y"}).value(), ElementsAre(1.5, HUGE_VAL));
  EXPECT_THAT(node_->List("l").Range().value(), ElementsAre("x"));
}

TEST_F(Rdb, ADamagedFileWritesNothing) {
  std::string bytes = ReadWholeFile(FileOf("redis-7.0")).value();
  EXPECT_THAT(Import(bytes.substr(0, bytes.size() - 1)).status().ToString(),
              HasSubstr("offset " + std::to_string(bytes.size() - 8)));
  ++bytes.back();
  EXPECT_THAT(Import(bytes).status().ToString(), HasSubstr("checksum"));
  EXPECT_TRUE(absl::IsDataLoss(Import("REDIS0009\0\1k\x81\x7F-------"s).status()));
  EXPECT_TRUE(absl::IsUnimplemented(Import("REDIS0079").status()));
  EXPECT_EQ(node_->status().keys, 0u);
}

TEST_F(Rdb, AllThatIsUnsupportedIsListedAndSkippedOnlyOnRequest) {
  OpenWithValuesUpTo(16'000);
  std::vector<std::string> listed;
  const auto list = [&](const RdbUnsupported& part) { listed.push_back(part.key.value()); };
  EXPECT_TRUE(absl::IsFailedPrecondition(
      ImportRdb(*node_, FileOf("redis-8.8"), {.on_unsupported = list}).status()));
  EXPECT_THAT(listed, ::testing::UnorderedElementsAre("array", "vectors", "string12", "list", "set",
                                                      "hash", "wide_stream"));
  EXPECT_EQ(node_->status().keys, 0u);
  EXPECT_EQ(
      ImportRdb(*node_, FileOf("redis-8.8"), {.skip_unsupported = true}).value().unsupported_keys,
      7u);
  EXPECT_FALSE(node_->Exists("list").value());
  EXPECT_EQ(node_->Stream("released", {.database = 2}).Group("g").Pending().value().size(), 1u);
}

TEST_F(Rdb, AnExportDoesNotTakeTheFreeingOfADeletedCollectionForAWrite) {
  const std::string item(1000, 'x');
  for (int i = 0; i < 5000; ++i) ASSERT_TRUE(node_->Set(std::to_string(i), "kept").ok());
  for (int i = 0; i < 20000; ++i) ASSERT_TRUE(node_->List("deleted").PushBack(item).ok());
  ASSERT_TRUE(node_->Delete("deleted").ok());
  const absl::StatusOr<RdbProgress> exported = ExportRdb(*node_, path_);
  ASSERT_EQ(exported.status(), absl::OkStatus());
  EXPECT_EQ(exported->keys, 5000u);
}

TEST_F(Rdb, LibrariesJoinThoseOfTheStoreAndGoOutAgain) {
  namespace rdb = redis::rdb;
  const auto [key, database] = rdb::kLibrariesKey;
  const std::string mine = "#!lua NAME='mine'\n" + std::string(2000, ' ');
  ASSERT_TRUE(
      node_->Set(key, rdb::LibrariesPayload({{"mine", mine}}), {.database = database}).ok());
  EXPECT_EQ(ExportRdb(*node_, path_).value().keys, 0u);
  EXPECT_TRUE(absl::IsUnimplemented(ExportRdb(*node_, path_, {RdbVersion::kRedis62}).status()));

  testing::Group group(1);
  Client& client = group.Connect();
  for (const std::string& file : {path_, FileOf("redis-7.0"), path_})
    ASSERT_EQ(ImportRdb(client, file).status(), absl::OkStatus());
  EXPECT_THAT(rdb::ReadLibraries(client.Get(key, ReadOptions{database})->data).value(),
              ElementsAre(HasSubstr("name=library"), mine));

  OpenWithValuesUpTo(1024);
  EXPECT_TRUE(absl::IsFailedPrecondition(ImportRdb(*node_, path_).status()));
}

TEST_F(Rdb, AClientDumpsAndRestoresAKey) {
  ASSERT_TRUE(ImportRdb(*node_, FileOf("redis-7.0")).ok());
  const std::string payload = DumpKey(*node_, "stream").value();
  testing::Group group(1);
  Client& client = group.Connect();
  EXPECT_TRUE(absl::IsNotFound(DumpKey(client, "copy").status()));
  ASSERT_EQ(RestoreKey(client, "copy", payload).status(), absl::OkStatus());
  EXPECT_EQ(DumpKey(client, "copy").value(), payload);
  EXPECT_TRUE(absl::IsAlreadyExists(RestoreKey(client, "copy", payload).status()));
}

TEST_F(Rdb, ANameThatComesTwiceOrAWrongCountIsDamage) {
  const auto restore = [&](std::string value, char variable) {
    value[value.find('?')] = variable;
    redis::rdb::Output out{value + "\x09\0"s};
    out.LittleEndian(redis::rdb::Crc64(out.bytes), 8);
    return RestoreKey(*node_, "k", out.bytes, {.replace = true}).status();
  };
  const std::string stream = "\x0F\0\0\1\1"s, idle(9, '\0');
  for (const std::string& value :
       {"\2\2\1\2\1?"s,                                          // a set
        "\3\2\1\2\xFE\1?\xFF"s,                                  // a sorted set
        "\4\2\1\2\1v\1?\1w"s,                                    // a hash
        "\x14\x09\x09\0\0\0?\0\7\1\xFF"s,                        // the count of a listpack
        stream + "\2\1\2\0\0\0\0\1?\0\0\0\0"s,                   // groups
        stream + "\1\1g\0\0\0\2\1\2"s + idle + "\1?" + idle}) {  // consumers
    EXPECT_EQ(restore(value, 1), absl::OkStatus());
    EXPECT_TRUE(absl::IsDataLoss(restore(value, 2)));
  }
}

TEST_F(Rdb, AStreamThatVersionsEncodeDifferentlyGetsAVersionThatTheOlderRefuse) {
  for (const auto& [size, version] : {std::pair(16'377, 10), {16'378, 14}, {2'097'146, 14}}) {
    ASSERT_TRUE(node_->FlushAll().ok());
    ASSERT_TRUE(node_->Stream("x").Add({{"f", std::string(size, 'v')}}).ok());
    const std::string payload = DumpKey(*node_, "x").value();
    EXPECT_EQ(payload[payload.size() - 10], version);
    EXPECT_EQ(payload[payload.rfind("vvvvvvvv") + 8],
              '\x7F');  // Redis 7 has a zero there
    ASSERT_TRUE(ExportRdb(*node_, path_).ok());
    EXPECT_EQ(ReadWholeFile(path_)->substr(7, 2), std::to_string(version));
  }
}

TEST_F(Rdb, AnImportThatIsCutOffAtAnyWriteCanBeRunAgain) {
  ASSERT_TRUE(node_->Set("s", "v").ok() && node_->List("l").PushBack("v").ok() &&
              node_->Stream("x").Add({{"f", "v"}}).ok() &&
              node_->Stream("x").Group("g").Create().ok() &&
              node_->Stream("x").Group("g").Read("c").ok());
  const auto contents = [&] {
    return DumpKey(*node_, "s").value() + DumpKey(*node_, "l").value() +
           DumpKey(*node_, "x").value();
  };
  const std::string expected = contents();
  ASSERT_TRUE(ExportRdb(*node_, path_).ok());
  const std::string bytes = ReadWholeFile(path_).value();
  for (int writes = 0, left = -1; left < 0; ++writes) {
    left = writes;
    redis::rdb::LoadPlan plan{};
    plan.transact = [&](Items<KeyName> keys, Transaction::Body body) {
      return --left < 0 ? absl::UnavailableError("cut off") : node_->Update(keys, body).status();
    };
    redis::rdb::Input source(bytes);
    const bool loaded = redis::rdb::Load(source, *node_, plan).ok();
    EXPECT_EQ(loaded, left >= 0);
    ASSERT_TRUE(ImportRdb(*node_, path_).ok());
    EXPECT_EQ(contents(), expected) << writes;
  }
}

TEST_F(Rdb, TheLoaderStopsAfterTheChecksum) {
  const std::string bytes = ReadWholeFile(FileOf("redis-6.2")).value() + "more";
  redis::rdb::Input source(bytes);
  EXPECT_TRUE(redis::rdb::Load(source, *node_, {}).ok());
  EXPECT_EQ(source.rest(), "more");
}

TEST_F(Rdb, TheLargestElementThatIsTakenLoadsAgain) {
  OpenWithValuesUpTo(4000);
  const std::string name(100, 'n'), value(4000, 'v');
  ASSERT_TRUE(node_->Hash("h").Set(name, value).ok());
  ASSERT_TRUE(ExportRdb(*node_, path_).ok());
  OpenWithValuesUpTo(4000);
  ASSERT_EQ(ImportRdb(*node_, path_).status(), absl::OkStatus());
  EXPECT_EQ(node_->Hash("h").Get(name).value(), value);
}

TEST_F(Rdb, CollectionsMayBeLargerThanARecord) {
  for (int i = 0; i < 1100; ++i) {
    const std::string text = std::to_string(i) + std::string(100, '.');
    ASSERT_TRUE(node_->List("l").PushBack(text).ok() &&
                node_->SortedSet("z").Add(text, i % 7).ok() &&
                node_->Hash("h").Set(text, "").ok() && node_->Stream("x").Add({{"f", text}}).ok());
  }
  ASSERT_TRUE(node_->Stream("x").Group("g").Create().ok());
  ASSERT_TRUE(node_->Stream("x").Group("g").Read("c").ok());
  ASSERT_TRUE(ExportRdb(*node_, path_).ok());
  const std::unique_ptr<Node> source = std::move(node_);
  OpenWithValuesUpTo(4000);
  ASSERT_TRUE(node_->List("l").PushBack("replaced").ok());
  ASSERT_EQ(ImportRdb(*node_, path_).status(), absl::OkStatus());
  for (const char* key : {"l", "z", "x"})
    EXPECT_TRUE(DumpKey(*node_, key).value() == DumpKey(*source, key).value()) << key;
  EXPECT_EQ(node_->Hash("h").Size().value(), 1100u);

  // A restore is one transaction.
  EXPECT_EQ(ReasonOf(RestoreKey(*node_, "h", *DumpKey(*node_, "l"), {.replace = true}).status()),
            Reason::kTooLarge);
  EXPECT_EQ(node_->Hash("h").Size().value(), 1100u);
}

TEST_F(Rdb, AWriteInTheMiddleLeavesNeitherAFuzzyFileNorAPartOfACollection) {
  const std::vector<std::string> elements(4, std::string(400'000, 'x'));
  ASSERT_TRUE(node_->List("l").PushMany(ListEnd::kBack, elements).ok());
  ASSERT_TRUE(ExportRdb(*node_, path_).ok());
  const auto evict = [&](const RdbProgress&) { return node_->Delete("l").status(); };
  EXPECT_TRUE(absl::IsAborted(ExportRdb(*node_, path_ + "2", {.on_progress = evict}).status()));
  EXPECT_FALSE(std::filesystem::exists(path_ + "2"));
  EXPECT_TRUE(absl::IsAborted(ImportRdb(*node_, path_, {.on_progress = evict}).status()));
  EXPECT_FALSE(node_->Exists("l").value());
}

}  // namespace
}  // namespace vigil
