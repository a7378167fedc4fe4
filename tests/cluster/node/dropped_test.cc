// Tests of a master that accepted writes while it was alone, and returns: the node hands back
// exactly the lost writes, and all nodes have the same data.
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/group.h"
#include "vigil/types/hash.h"

namespace vigil::test {
namespace {

// Describes a write that was made, or one that was handed back.
std::string Describe(DroppedWrite::Kind kind, int database, const std::string& key,
                     const std::string& value, uint64_t index) {
  return absl::StrCat(index, ": ", static_cast<int>(kind), " ", database, " ", key, "=", value);
}

// Collects the writes that the nodes of a group hand back, by node name.
class HandedBack {
 public:
  std::function<void(Options&)> Listen() {
    return [this](Options& o) {
      o.on_dropped_writes = [this, name = o.node_id](const DroppedWrites& d) {
        const std::lock_guard lock(mu_);
        Reported& reported = reported_[name];
        for (const DroppedWrite& w : d.writes) {
          reported.writes.push_back(
              Describe(w.kind, w.database, w.key + w.element.name, w.value, w.position.index));
        }
        reported.files.push_back(d.file);
        reported.ended = reported.ended || !d.more;
      };
    };
  }

  struct Reported {
    std::vector<std::string> writes;
    std::vector<std::string> files;
    bool ended = false;
  };
  Reported of(const std::string& node) {
    const std::lock_guard lock(mu_);
    return reported_[node];
  }
  size_t nodes() {
    const std::lock_guard lock(mu_);
    return reported_.size();
  }

 private:
  std::mutex mu_;
  std::map<std::string, Reported> reported_;
};

void ExpectAllAlike(test::Group& group) {
  const Node& master = group[group.WaitForMaster()];
  for (int i : group.replicas())
    EXPECT_TRUE(Eventually([&] { return DataOf(group[i]) == DataOf(master); })) << i;
}

TEST(NodeDropped, AnIsolatedMasterReportsItsDroppedWritesAndRewinds) {
  HandedBack back;
  test::Group group(3, {.directories = true, .configure = back.Listen()});
  Node& master = group[group.master()];
  const int old = group.master();
  ASSERT_TRUE(SetKeys(master, "k", 2000, "common").ok());
  const auto common = master.Set("last", "common", {.ack = Ack::kQuorum});
  ASSERT_TRUE(common.ok()) << common.status();
  group.WaitForMaster();
  for (int i : group.replicas()) group.Stop(i);

  // The master accepts these alone.
  std::vector<std::string> alone;
  using Kind = DroppedWrite::Kind;
  const auto add = [&](Kind kind, const std::string& key, const std::string& value, uint64_t index,
                       int database = 0) {
    alone.push_back(Describe(kind, database, key, value, index));
  };
  for (int i = 0; i < 1500; ++i) {
    const std::string key = absl::StrCat(i % 2 == 0 ? "k" : "n", i);
    const std::string value = absl::StrCat("alone", i);
    const auto set = master.Set(key, value);
    ASSERT_TRUE(set.ok()) << set.status();
    add(Kind::kSet, key, value, set->receipt.index);
  }
  // Of a large string only the change is reported, and of a collection no page.
  const std::string large(3000, 'v');
  add(Kind::kSet, "large", large, master.Set("large", large).value().receipt.index);
  add(Kind::kPatched, "large", "end", master.Append("large", "end").value().receipt.index);
  const uint64_t put = master.Hash("hash").Set(".field", large).value().receipt.index;
  add(Kind::kElement, "hash", "", put);
  add(Kind::kElement, "hash.field", large, put);
  const auto gone = master.Delete("k1");
  ASSERT_TRUE(gone.ok()) << gone.status();
  add(Kind::kDeleted, "k1", "", gone->receipt.index);
  const auto batch =
      master.Write(Batch().Set("b1", "alone").Set("b2", "alone", {.database = 3}).Delete("k3"));
  ASSERT_TRUE(batch.ok()) << batch.status();
  add(Kind::kSet, "b1", "alone", batch->receipt.index);
  add(Kind::kSet, "b2", "alone", batch->receipt.index, 3);
  add(Kind::kDeleted, "k3", "", batch->receipt.index);
  group.Stop(old);

  for (int i : group.replicas()) group.Restart(i);
  const int now = group.WaitForMaster();
  for (int i = 0; i < 500; ++i) {
    ASSERT_TRUE(group[now].Set(absl::StrCat("k", 3 * i), "new").ok());
  }
  group.Restart(old);
  const std::string name = group[old].status().server.node_id;
  EXPECT_TRUE(Eventually([&] { return back.of(name).ended; })) << group.log(old);
  ExpectAllAlike(group);
  EXPECT_FALSE(group[old].Exists("n1").value());
  EXPECT_EQ(group[old].Get("k3")->data, "new");

  const HandedBack::Reported reported = back.of(name);
  EXPECT_EQ(reported.writes, alone);
  EXPECT_EQ(back.nodes(), 1u) << "nobody else lost anything";
  // The callback runs on another thread, before or after the status changes.
  EXPECT_TRUE(Eventually([&] { return group[old].status().dropped_writes == alone.size(); }));
  const NodeStatus status = group[old].status();
  EXPECT_EQ(status.rewinds, 1u);
  EXPECT_EQ(status.full_syncs, 0u);
  ASSERT_FALSE(status.dropped_file.empty());
  EXPECT_EQ(reported.files.front(), status.dropped_file);
  std::vector<std::string> in_file;
  const absl::Status read = ReadDroppedWrites(status.dropped_file, [&](const DroppedWrite& w) {
    EXPECT_EQ(w.position.epoch, common->receipt.epoch);
    EXPECT_EQ(w.reached, Ack::kDisk) << "it was closed cleanly";
    in_file.push_back(
        Describe(w.kind, w.database, w.key + w.element.name, w.value, w.position.index));
  });
  EXPECT_TRUE(read.ok()) << read;
  EXPECT_EQ(in_file, alone);

  // After a restart they are not handed back again.
  group.Restart(old);
  ExpectAllAlike(group);
  EXPECT_EQ(back.of(name).writes.size(), alone.size());

  // But their file is listed, like one that is damaged, and unlike a pending one.
  const std::string& data_dir = group.options(old).data_dir;
  std::ofstream(data_dir + "/dropped/7.pending") << "not yet";
  std::ofstream(data_dir + "/dropped/damaged.log") << "no records";
  const std::vector<DroppedFile> files = ListDroppedFiles(data_dir).value();
  ASSERT_EQ(files.size(), 2u);
  EXPECT_EQ(files[0].path, status.dropped_file);
  EXPECT_EQ(files[0].writes, status.dropped_writes);
  EXPECT_EQ(files[0].bytes, status.dropped_bytes);
  EXPECT_EQ(files[0].error, absl::OkStatus());
  EXPECT_TRUE(absl::IsDataLoss(files[1].error)) << files[1].error;
}

TEST(NodeDropped, AnInvalidFileIsRefused) {
  const auto none = [](const DroppedWrite&) { FAIL(); };
  EXPECT_TRUE(absl::IsNotFound(ReadDroppedWrites("/nowhere/at/all", none)));
  EXPECT_TRUE(absl::IsDataLoss(ReadDroppedWrites("/proc/self/status", none)));
}

// A pipe that nobody writes to hangs like a disk that does not answer.
TEST(NodeDropped, AReadThatHangsEndsAtItsTimeOut) {
  const TempDir dir;
  const std::string pipe = dir.path() + "/pipe";
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  const auto none = [](const DroppedWrite&) { FAIL(); };
  EXPECT_TRUE(
      absl::IsDeadlineExceeded(ReadDroppedWrites(pipe, none, {.timeout = absl::Milliseconds(1)})));
  std::ofstream{pipe};  // lets the read end
}

}  // namespace
}  // namespace vigil::test
