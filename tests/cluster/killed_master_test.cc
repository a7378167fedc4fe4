// Tests of a master that writes while it is alone, is killed with SIGKILL, and
// returns. It hands back exactly the writes that survived on its disk and are
// not in the group's log.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/process/free_port.h"
#include "tests/cluster/live_group.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

// Runs lone_writer_main.cc as a child process.
class LoneWriter {
 public:
  LoneWriter(const std::string& folder, size_t index,
             const std::vector<int>& ports) {
    std::vector<std::string> words = {VIGIL_LONE_WRITER, folder,
                                      absl::StrCat(index)};
    for (const int port : ports) words.push_back(absl::StrCat(port));
    std::vector<char*> arguments;
    for (std::string& word : words) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    int ends[2] = {-1, -1};
    EXPECT_EQ(pipe(ends), 0);
    pid_ = fork();
    if (pid_ == 0) {
      dup2(ends[1], STDOUT_FILENO);
      close(ends[0]);
      close(ends[1]);
      execv(VIGIL_LONE_WRITER, arguments.data());
      _exit(127);
    }
    close(ends[1]);
    from_ = ends[0];
    EXPECT_EQ(fcntl(from_, F_SETFL, O_NONBLOCK), 0);
  }
  ~LoneWriter() {
    Kill();
    close(from_);
  }

  void Kill() {
    if (pid_ <= 0) return;
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
    pid_ = 0;
  }

  // The index of each write that was printed before this call, by its number.
  const std::map<int, uint64_t>& written() {
    char bytes[4096];
    for (ssize_t n; (n = read(from_, bytes, sizeof bytes)) > 0;) {
      rest_.append(bytes, static_cast<size_t>(n));
      for (size_t end; (end = rest_.find('\n')) != std::string::npos;
           rest_.erase(0, end + 1)) {
        const size_t blank = rest_.find(' ');
        written_[std::stoi(rest_)] = std::stoull(rest_.substr(blank));
      }
    }
    return written_;
  }

 private:
  pid_t pid_ = 0;
  int from_ = -1;
  std::string rest_;  // a line that is not complete yet
  std::map<int, uint64_t> written_;
};

// Returns the end of the log that the node found on its disk.
uint64_t LoadedUpTo(const std::string& log) {
  const std::string line = "data loaded: log ends at ";
  const size_t at = log.find(line);
  EXPECT_NE(at, std::string::npos) << log;
  return at == std::string::npos ? 0
                                 : std::stoull(log.substr(at + line.size()));
}

TEST(NodeKilled, AMasterThatWroteAloneHandsBackWhatItsDiskKept) {
  const TempDir temp;
  const std::string& folder = temp.path();
  const auto ports = demo::FreePorts(3);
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
  ASSERT_TRUE(
      Eventually([&] { return writer.written().size() > together + 500; }));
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
  std::map<std::string, std::string> told;
  bool ended = false;
  open(0, [&](Options& o) {
    o.on_dropped_writes = [&](const DroppedWrites& dropped) {
      const std::lock_guard lock(mu);
      EXPECT_EQ(dropped.unread_records, 0u);
      for (const DroppedWrite& w : dropped.writes) {
        EXPECT_TRUE(
            told.emplace(w.key, absl::StrCat(w.position.index, " ", w.value))
                .second)
            << w.key << " is told twice";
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
    if (index <= kept && !master.Exists(key))
      expected[key] = absl::StrCat(index, " value", number);
  }
  {
    const std::lock_guard lock(mu);
    // The process may have been killed after its last write, but before it
    // printed the line for it.
    if (told.size() == expected.size() + 1) {
      told.erase(absl::StrCat("w", writer.written().rbegin()->first + 1));
    }
    EXPECT_EQ(told, expected);
    EXPECT_GE(expected.size(), 400u)
        << "of 500: the last hundred may not be on disk yet";
  }
  EXPECT_TRUE(Eventually([&] {
    return (*nodes[0])->status().last_index == master.status().last_index;
  }));
  for (const size_t i : {size_t{0}, 3 - now})
    EXPECT_EQ(DataOf(**nodes[i]), DataOf(master)) << i;
  EXPECT_EQ((*nodes[0])->status().full_syncs, 0u);
}

}  // namespace
}  // namespace vigil::test
