// Tests of a master that writes while it is alone, is killed with SIGKILL, and returns. It hands
// back exactly the writes that survived on its disk and are not in the group's log.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/process/child.h"
#include "tests/support/process/free_port.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

// Runs lone_writer_main.cc as a child process.
class LoneWriter {
 public:
  LoneWriter(const std::string& folder, size_t index, const std::vector<int>& ports) {
    std::vector<std::string> words = {folder, absl::StrCat(index)};
    for (const int port : ports) words.push_back(absl::StrCat(port));
    process_ = process::Child::Spawn(VIGIL_LONE_WRITER, words).value();
  }

  void Kill() {
    process_->Kill();
    process_->Reap();
  }

  // The index of each write that was printed before this call, by its number.
  const std::map<int, uint64_t>& written() {
    process_->Read();  // takes all that a pipe holds
    while (const auto line = process_->NextLine()) {
      const std::string text(*line);
      written_[std::stoi(text)] = std::stoull(text.substr(text.find(' ')));
    }
    return written_;
  }

 private:
  std::unique_ptr<process::Child> process_;
  std::map<int, uint64_t> written_;
};

// Returns the end of the log that the node found on its disk.
uint64_t LoadedUpTo(const std::string& log) {
  const std::string line = "data loaded: log ends at ";
  const size_t at = log.find(line);
  EXPECT_NE(at, std::string::npos) << log;
  return at == std::string::npos ? 0 : std::stoull(log.substr(at + line.size()));
}

TEST(NodeKilled, AMasterThatWroteAloneHandsBackWhatItsDiskKept) {
  const TempDir temp;
  const std::string& folder = temp.path();
  const auto ports = process::FreePorts(3);
  ASSERT_TRUE(ports.ok());
  LoneWriter writer(folder, 0, *ports);
  std::vector<std::unique_ptr<LiveNode>> nodes(3);
  const auto open = [&](size_t i, const LiveGroup::Change& change = {}) {
    Options options = OptionsOf(*ports, i, folder);
    if (change) change(options);
    nodes[i] = std::make_unique<LiveNode>(options);
    ASSERT_TRUE(nodes[i]->status().ok()) << nodes[i]->status();
  };
  open(1);
  open(2);
  ASSERT_TRUE(Eventually([&] { return writer.written().size() > 300; }));
  for (const size_t i : {1, 2}) nodes[i].reset();
  const size_t together = writer.written().size();
  ASSERT_TRUE(Eventually([&] { return writer.written().size() > together + 500; }));
  writer.Kill();

  open(1);
  open(2);
  size_t now = 0;
  ASSERT_TRUE(Eventually([&] {
    for (const size_t i : {1, 2}) {
      if ((*nodes[i])->status().role.role == NodeRole::kMaster) now = i;
    }
    return now != 0;
  }));
  Node& master = **nodes[now];
  ASSERT_TRUE(master.Set("after", "value").ok());

  std::mutex mu;
  std::map<std::string, std::string> handed_back;
  bool ended = false;
  open(0, [&](Options& o) {
    o.on_dropped_writes = [&](const DroppedWrites& dropped) {
      const std::lock_guard lock(mu);
      EXPECT_EQ(dropped.unread_records, 0u);
      for (const DroppedWrite& w : dropped.writes) {
        EXPECT_TRUE(handed_back.emplace(w.key, absl::StrCat(w.position.index, " ", w.value)).second)
            << w.key << " is handed back twice";
      }
      ended = !dropped.more;
    };
  });
  const uint64_t kept = LoadedUpTo(nodes[0]->LogText());
  ASSERT_TRUE(Eventually([&] {
    const std::lock_guard lock(mu);
    return ended;
  })) << nodes[0]->LogText();

  std::map<std::string, std::string> expected;
  for (const auto& [number, index] : writer.written()) {
    const std::string key = absl::StrCat("w", number);
    if (index <= kept && !master.Exists(key).value())
      expected[key] = absl::StrCat(index, " value", number);
  }
  {
    const std::lock_guard lock(mu);
    // The process may have been killed after its last write, but before it printed the line for it.
    if (handed_back.size() == expected.size() + 1) {
      handed_back.erase(absl::StrCat("w", writer.written().rbegin()->first + 1));
    }
    EXPECT_EQ(handed_back, expected);
    EXPECT_GE(expected.size(), 400u) << "of 500: the last hundred may not be on disk yet";
  }
  EXPECT_GE(AwaitGroup(nodes), 0);
  for (const size_t i : {size_t{0}, 3 - now}) EXPECT_EQ(DataOf(**nodes[i]), DataOf(master)) << i;
  EXPECT_EQ((*nodes[0])->status().full_syncs, 0u);
}

}  // namespace
}  // namespace vigil::test
