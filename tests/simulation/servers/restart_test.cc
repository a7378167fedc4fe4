// Every way to stop all three servers of a deployment and to start them again.
//
// The times are drawn. So is whether a client keeps writing, whether the clocks agree, and at which
// of its steps a server crashes. A combination's number is its seed. VIGIL_SEED=N traces one.

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <iostream>
#include <map>
#include <sstream>
#include <thread>

#include "absl/strings/str_cat.h"
#include "engine/concurrency/mutex.h"
#include "gtest/gtest.h"
#include "tests/simulation/servers/site.h"

namespace vigil::simulation {
namespace {

struct Combination {
  // To a server that stores nothing, the kept directory has the dump of an earlier SAVE.
  enum Directory { kKept, kEmptied, kBackup };
  using Turns = std::array<size_t, 3>;

  static constexpr uint64_t kCount = 3 * 6 * (6 * 6 * 6) * 2 * 2 * 2;

  explicit Combination(uint64_t number) {
    const auto digit = [&number](uint64_t base) {
      return std::exchange(number, number / base) % base;
    };
    // b and c are alike until they stop, so b is whichever stops before the other.
    stops = std::array<Turns, 3>{{{0, 1, 2}, {1, 0, 2}, {1, 2, 0}}}[digit(3)];
    for (uint64_t i = digit(6); i > 0; --i) std::ranges::next_permutation(starts);
    for (size_t i = 0; i < 3; ++i) {
      directories[i] = static_cast<Directory>(digit(3));
      first_files[i] = digit(2) == 1;
    }
    strict = digit(2) == 1;
    stores = digit(2) == 0;
    sentinels_restart = digit(2) == 1;
  }

  std::string ToString() const {
    std::string text =
        absl::StrCat(strict ? "strict" : "available", stores ? "" : ", stores nothing",
                     sentinels_restart ? ", sentinels restart" : "");
    for (const Turns* turns : {&stops, &starts}) {
      text += turns == &stops ? "; stops " : "; starts ";
      for (const size_t i : *turns) text += "abc"[i];
    }
    for (size_t i = 0; i < 3; ++i) {
      absl::StrAppend(&text, "; ", std::string(1, "abc"[i]), ": ",
                      std::array{"kept", "emptied", "backup"}[directories[i]],
                      first_files[i] ? ", first file" : "");
    }
    return text;
  }

  Turns stops, starts = {0, 1, 2};
  std::array<Directory, 3> directories;
  std::array<bool, 3> first_files;
  bool strict, stores, sentinels_restart;
};

constexpr char kOneGroup[] = "one group";

class Restart : Site {
 public:
  Restart(uint64_t number, bool traced)
      : Site(number, Combination(number).strict, Combination(number).stores,
             /*tight=*/number % 2 == 1, traced),
        given_(number) {}

  // How it has ended. What is wrong begins with "BAD".
  std::string Ending() {
    if (!Deploy()) return "BAD: the first start has failed";
    Stop();
    ChangeFiles();
    StartAgain();
    // One group stays one. Anything else must outlast each wait of a server.
    std::string ending;
    for (int second = 0; second < 150; second += 2) {
      RunWithClient(2);
      ending = Judge();
      if (ending == kOneGroup || (second >= 40 && !ending.starts_with("BAD"))) break;
    }
    return ending;
  }

 private:
  bool Deploy() {
    if (Toss()) SynchronizeClocks();
    for (Server* server : all()) server->rewrites = true, server->Start();
    StartSentinels();
    Run(8);
    const bool is_written = a().Set("old");
    if (is_written) Fill(a());
    Run(1);
    return is_written && Master() == &a() && AllHave("old");
  }

  void Stop() {
    for (const size_t i : given_.stops) {
      servers_[i].Terminate();
      RunUpTo(2);
      if (const std::string name = sentinels_[0].master(); !name.empty()) last_master_ = name;
    }
  }

  void ChangeFiles() {
    for (size_t i = 0; i < 3; ++i) {
      Server& server = servers_[i];
      const Combination::Directory directory = given_.directories[i];
      if (directory != Combination::kKept) server.Wipe();
      if (directory == Combination::kBackup) server.GiveDump("backup");
      if (directory == Combination::kKept && !given_.stores)
        server.GiveDump("old", Origin::kOwnDump);
      if (given_.first_files[i]) server.file = {i == 0 ? "" : "a"};
      has_founder_ |= server.file.replicaof.empty();
      has_waiting_backup_ |= directory == Combination::kBackup && !server.file.replicaof.empty();
      // A replica by an operator's word follows its master, whatever its dir holds.
      has_backup_to_restore_ |= directory == Combination::kBackup &&
                                server.file.replicaof == server.file.known.last_master;
    }
    if (!given_.sentinels_restart) return;
    // With the files that they have rewritten, or with their first ones.
    const auto known = Toss() ? std::vector<std::string>{"a"}
                              : std::vector<std::string>{last_master_, "a", "b", "c"};
    for (VirtualWitness& sentinel : sentinels_) sentinel.RestartWith(known);
    sentinels_know_all_ = known.size() > 1;
  }

  void StartAgain() {
    has_client_ = Toss();
    Run(0.1);
    if (Toss()) Any().CrashAtStep(1 + static_cast<int>(world_.random.Uniform(12)));
    const uint64_t pause_max = Toss() ? 1 : 10;
    for (const size_t i : given_.starts) {
      servers_[i].Start();
      RunWithClient(world_.random.Uniform(pause_max));
    }
  }

  void RunWithClient(uint64_t seconds) {
    for (uint64_t i = 0; i < 4 * seconds; ++i) {
      const std::string name = sentinels_[i % 3].master();
      if (has_client_ && !name.empty() && servers_[static_cast<size_t>(name[0] - 'a')].Set("new"))
        wrote_while_data_were_away_ |= seconds_with_data_ < 1;  // The sentinels need one ping.
      if (DataAnswerTheSentinels()) seconds_with_data_ += 0.25;
      Run(0.25);
    }
  }

  bool DataAnswerTheSentinels() {
    return std::ranges::any_of(all(), [&](const Server* server) {
      return (sentinels_know_all_ || server == &a()) && server->serves() && server->Has("old");
    });
  }

  int64_t Count(Combination::Directory directory) const {
    return std::ranges::count(given_.directories, directory);
  }

  std::string Judge() {
    if (!std::ranges::all_of(all(), &Server::serves)) return "BAD: one is down";
    const int64_t available_masters =
        given_.strict ? 0 : std::ranges::count_if(all(), &Server::AdmitsWrites);
    if (available_masters > 1) return "BAD: two masters";
    Server* master = nullptr;
    for (Server* server : all()) {
      if (!server->facts().is_master() || !server->Explanation().empty()) continue;
      if (std::exchange(master, server)) return "BAD: two masters";
    }
    bool is_whole = master != nullptr;
    for (Server* server : all()) {
      if (master != nullptr && server->facts().master == master->facts().name) continue;
      is_whole = false;
      if (server->Explanation().empty()) return "BAD: one is out, and says nothing";
    }
    const int64_t kept = given_.stores ? Count(Combination::kKept) : 0;
    if (master == nullptr) {
      // Somebody must have data, or no replicaof. A strict master needs a majority of its old
      // group, or a replica for a new one.
      const bool may_wait = kept == 0 ? !has_founder_ || (given_.strict && has_waiting_backup_)
                                      : kept == 1 && given_.strict;
      return may_wait ? "no master, explained" : "BAD: no master";
    }
    if (is_whole && Master() != master) return "BAD: the sentinels name another";
    if (kept >= 2 && given_.strict && !master->Has("old")) return "BAD: a quorum's write is lost";
    const bool has_data = master->Has("old") || master->Has("backup");
    const bool backup_counts =
        given_.strict ? Count(Combination::kBackup) > 0 : has_backup_to_restore_;
    if (is_whole && backup_counts && !has_data && !master->Has("new"))
      return "BAD: a backup is replaced by nothing";
    // In available mode, an empty master may stay if it took a write before the data were back.
    const bool may_stay = !given_.strict && master->Has("new") && wrote_while_data_were_away_;
    if (!has_data && !may_stay && (kept > 0 || (given_.stores && has_backup_to_restore_)))
      return "BAD: a master that started empty has won";
    return is_whole ? kOneGroup : "one master, and a refusal";
  }

  const Combination given_;
  std::string last_master_ = "a";
  bool has_founder_ = false;
  bool has_waiting_backup_ = false;  // In strict mode it follows no empty master
  bool has_client_ = false;
  bool has_backup_to_restore_ = false;
  bool sentinels_know_all_ = true;
  double seconds_with_data_ = 0;
  bool wrote_while_data_were_away_ = false;
};

// Runs each `stride`th combination, on all cores. With VIGIL_PART="I N", the Ith of N parts of
// those.
void Enumerate(uint64_t stride) {
  if (const char* const traced = std::getenv("VIGIL_SEED")) {
    const uint64_t number = std::stoull(traced);
    std::cerr << Combination(number).ToString() << "\n"
              << Restart(number, /*traced=*/true).Ending() << "\n";
    return;
  }
  uint64_t part = 0, parts = 1;
  if (const char* const given = std::getenv("VIGIL_PART"))
    std::istringstream(given) >> part >> parts;
  std::atomic<uint64_t> next = part * stride;
  stride *= parts;
  Mutex mutex;
  std::map<std::string, int> endings;
  const auto work = [&] {
    for (uint64_t number; (number = next.fetch_add(stride)) < Combination::kCount;) {
      const std::string ending = Restart(number, /*traced=*/false).Ending();
      EXPECT_FALSE(ending.starts_with("BAD"))
          << ending << "; VIGIL_SEED=" << number << ": " << Combination(number).ToString();
      const MutexLock lock(mutex);
      ++endings[ending];
    }
  };
  std::vector<std::thread> threads(std::max(1u, std::thread::hardware_concurrency()));
  for (std::thread& thread : threads) thread = std::thread(work);
  for (std::thread& thread : threads) thread.join();
  for (const auto& [ending, count] : endings) std::cout << count << " times " << ending << "\n";
}

// The stride has no factor in common with any count of choices.
TEST(Restarts, SampledCombinationsEndWithOneMasterOrAnExplanation) { Enumerate(307); }

// The last copy answers in the round of pings in which the sentinels stop waiting for it.
TEST(Restarts, AnEmptyMasterDoesNotWinByAnsweringFirstInOneRound) {
  EXPECT_EQ(Restart(16317, /*traced=*/false).Ending(), kOneGroup);
}

TEST(Restarts, AllCombinationsEndWithOneMasterOrAnExplanation) { Enumerate(1); }

}  // namespace
}  // namespace vigil::simulation
