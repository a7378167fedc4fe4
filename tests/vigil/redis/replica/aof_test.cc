#include "vigil/redis/aof.h"

#include <fstream>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "tests/support/group.h"
#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/replica/commands.h"
#include "vigil/redis/rdb/libraries.h"
#include "vigil/vigil.h"

namespace vigil::redis {
namespace {

class Aof : public testing::Test {
 protected:
  std::string Write(const std::string& name, const std::string& bytes) {
    std::ofstream(dir_.path() + "/" + name) << bytes;
    return dir_.path() + "/" + name;
  }
  absl::Status Load(const std::string& bytes, const AofOptions& options = {}) {
    return LoadAof(*node_, Write("a.aof", bytes), options).status();
  }
  std::string Get(const std::string& key, int database = 0) {
    return node_->Get(key, ReadOptions{database}).value_or(Value{"none"}).data;
  }

  TempDir dir_;
  const std::unique_ptr<Node> node_ = Node::Open({.max_value_bytes = 1024}).value();
};

TEST_F(Aof, CommandsFindWhatHasExpiredSince) {
  ASSERT_EQ(
      Load(kSmallRdb + StreamOf("pexpireat n 9; incr n; persist n; set gone 1 pxat 9; incr gone; "
                                "hsetex h fnx pxat 9 fields 2 a 1 b 1; hsetex h keepttl fields 1 "
                                "b 2; hincrby h a 1; hpersist h fields 1 a")),
      absl::OkStatus());
  EXPECT_EQ(Get("n") + Get("gone"), "6none");
  EXPECT_EQ(node_->Hash("h").Get("a").value(), "2");
  EXPECT_EQ(node_->Hash("h").Size().value(), 1u);
}

TEST_F(Aof, AKeyIsRestoredAlthoughItHasExpiredSince) {
  const std::string payload("\0\1v\x09\0\x41\xfa\x9f\x7e\x4d\xbe\xe9\x7f", 13);
  ASSERT_EQ(
      Load(EncodeRequest({"restore", "k", "9", payload, "absttl"}) +
           EncodeRequest({"restore", "gone", "9", payload, "absttl"}) + StreamOf("persist k")),
      absl::OkStatus());
  EXPECT_EQ(Get("k") + Get("gone"), "vnone");
}

TEST_F(Aof, LibrariesAreReplayedAndReplaceThoseOfTheStore) {
  const auto library = [](const std::string& name) {
    return rdb::Libraries{{name, "#!lua name=" + name + "\n"}};
  };
  const auto load = [&](const std::string& name) {
    return EncodeRequest({"function", "load", library(name)[name]});
  };
  const auto stored = [&] { return Get(std::string(rdb::kLibrariesKey.name), kProtectedDatabase); };
  const std::string c = rdb::LibrariesPayload(library("c"));
  ASSERT_EQ(
      Load(load("a") + StreamOf("function flush") + load("b") +
           EncodeRequest({"function", "restore", c}) + StreamOf("function delete b; flushall")),
      absl::OkStatus());
  EXPECT_EQ(stored(), c);
  EXPECT_FALSE(Load(load("a") + "junk").ok());
  EXPECT_EQ(stored(), "none");
}

TEST_F(Aof, ATornTailIsLeftOutWithItsTransaction) {
  const std::string whole = StreamOf("incr n") + "#TS:1\r\n";
  const std::string tail = StreamOf("multi; incr n; exec");
  for (size_t size = 1; size < tail.size(); size += 6) {
    const std::string torn = whole + tail.substr(0, size);
    EXPECT_TRUE(absl::IsDataLoss(Load(torn, {.allow_torn_tail = false})));
    ASSERT_EQ(Load(torn), absl::OkStatus());
    EXPECT_EQ(Get("n"), "1");
    ASSERT_TRUE(node_->FlushAll().ok());
  }
}

TEST_F(Aof, AManifestOrdersItsFilesAndOnlyTheLastMayBeTorn) {
  const std::string manifest =
      Write("a.manifest",
            "file 1 seq 1 type i\nfile old seq 1 type h\nfile base seq 2 type "
            "b\nfile 2 seq 2 type i startoffset 7\n");
  Write("base", kSmallRdb);
  EXPECT_TRUE(absl::IsNotFound(LoadAof(*node_, manifest).status()));
  Write("1", "*1");
  Write("2", StreamOf("append n b") + "*1");
  EXPECT_TRUE(absl::IsDataLoss(LoadAof(*node_, manifest).status()));
  Write("1", StreamOf("MULTI; append n a; SELECT 3; set n c; EXEC"));
  EXPECT_EQ(LoadAof(*node_, manifest).value().torn_bytes, 2u);
  EXPECT_EQ(Get("n") + Get("n", 3), "5abc");
}

TEST_F(Aof, AnErrorNamesItsPlaceAndLeavesNothing) {
  for (const std::string& bad :
       {StreamOf("json.set k . 1"), StreamOf("lpush n a"), StreamOf("shutdown"),
        StreamOf("select 99"), std::string("junk")}) {
    const absl::Status status = Load(StreamOf("incr n") + bad + StreamOf("incr n"));
    EXPECT_NE(status.message().find("a.aof, at offset 21: "), std::string::npos) << status;
    EXPECT_EQ(node_->KeyCount().value(), 0u);
  }
}

TEST_F(Aof, ACommandIsReplayedOnlyIfTheDataDetermineItsResult) {
  const auto load = [&](const std::string& command) {
    EXPECT_TRUE(node_->FlushAll().ok());
    return Load(
        StreamOf("rpush l a b c d; mset wa 1 wb 2 wc 2 wd 3; zadd z 0 a 0 b; "
                 "geoadd g 1 1 count 2 2 b 2 2 c; xadd x 1 f v; xgroup create x g 0; "
                 "xclaim x g c 0 1 force; " +
                 command));
  };
  for (const char* command :
       {"sort l by w* alpha store o", "sort l by w* alpha limit 0 2 store o",
        "sort l by w* alpha desc limit 2 2 store o",
        "geosearchstore o g frommember count byradius 999 km storedist count 2",
        "georadius g 1 1 999 km store o desc count 1",
        "georadiusbymember g count 999 km count 1 any storedist o", "xdel x 1; xclaim x g d 0 1",
        "zremrangebylex g [b [c", "zrangestore o g [b [c bylex"})
    EXPECT_NE(load(command).message().find("do not determine"), std::string::npos) << command;
  for (const char* command :
       {"sort l by w* store alpha", "sort l by w* alpha limit 0 1 store o",
        "sort l by w* alpha limit 3 9 store o", "sort l by none alpha store o",
        "geosearchstore o g frommember count byradius 999 km storedist count 1",
        "georadius g 1 1 999 km store any desc count 2",
        "georadiusbymember g count 999 km count 3 any storedist o", "xclaim x g d 0 1",
        "zremrangebylex z [b [c", "zrangestore o none [b [c bylex"})
    EXPECT_EQ(load(command), absl::OkStatus()) << command;
}

TEST_F(Aof, AnIdempotentProducerAddsEachEntryOnce) {
  ASSERT_EQ(Load(StreamOf("xadd x idmp p i 1-0 f v; xadd x idmp p i * f v; "
                          "xcfgset x idmp-duration 9; xadd x idmpauto p maxlen 9 2-0 f v")),
            absl::OkStatus());
  EXPECT_EQ(node_->Stream("x").Size().value(), 2u);
}

TEST_F(Aof, ATransactionMayBeLargerThanARecord) {
  std::string commands = "multi; ";
  for (int i = 0; i < 300; ++i)
    commands += absl::StrCat("set ", i, " ", std::string(1000, 'v'), "; ");
  ASSERT_EQ(Load(StreamOf(commands + "exec")), absl::OkStatus());
  EXPECT_EQ(node_->KeyCount().value(), 300u);
}

TEST_F(Aof, TheStoreMustBeEmptyAndServesNobodyMeanwhile) {
  const auto look = [&](const RdbProgress&) {
    EXPECT_EQ(ReasonOf(node_->Get("n").status()), Reason::kLoading);
    EXPECT_EQ(ReasonOf(node_->RandomKey().status()), Reason::kLoading);
    EXPECT_EQ(ReasonOf(node_->List("l").Size().status()), Reason::kLoading);
    EXPECT_EQ(ReasonOf(node_->Set("n", "").status()), Reason::kExternalReplica);
    return absl::OkStatus();
  };
  ASSERT_EQ(Load(StreamOf("incr n; rpush l a"), {.on_progress = look}), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(Load("")));
  EXPECT_EQ(Get("n"), "1");
}

}  // namespace
}  // namespace vigil::redis
