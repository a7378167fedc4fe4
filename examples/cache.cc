// Three processes share a cache in front of a SQLite database. Each reads products through the
// cache, and now and then changes one and invalidates it. The program kills the master, and then a
// second process. It prints a line for each of the three phases:
//
//   requests     calls of Cache::Get
//   failed       requests that returned an error
//   stale        answers older than a change that the database had committed before the request
//                began. Such answers are possible until the invalidation reaches the process. If
//                the writer is killed before it invalidates, they go on until the entry expires.
//   stale own    stale answers in a process whose own Invalidate had returned; always 0
//   queries      reads of the database; without the cache each request would be one
//   slowest ms   the longest request
//
// The processes use the ports 7001 to 7003, unless you pass three other loopback addresses.
#include <signal.h>
#include <sqlite3.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <vigil/vigil.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <random>
#include <string>
#include <thread>
#include <vector>

namespace {

using namespace std::chrono_literals;

constexpr int kProcesses = 3;
constexpr int kProducts = 300;

// What the processes report. It is in shared memory, so it survives a kill.
struct Scoreboard {
  std::atomic<int> ready, master;
  std::atomic<int> requests, failed, stale, stale_own, queries, slowest_ms;
  // For each product, the last price that was committed, and the last whose Invalidate has
  // returned.
  std::atomic<int> committed[kProducts], invalidated[kProducts];
};

// A connection to the database, for one thread. Prices only rise, so a lower price is an older one.
class Database {
 public:
  Database() {
    sqlite3_open("shop.db", &db_);
    sqlite3_busy_timeout(db_, 5000);
    Run("PRAGMA synchronous = OFF").IgnoreError();
  }
  Database(const Database&) = delete;
  ~Database() { sqlite3_close(db_); }

  absl::Status Create() {
    return Run("PRAGMA journal_mode = WAL;"
               "CREATE TABLE products (id INTEGER PRIMARY KEY, price INTEGER);"
               "WITH ids(id) AS (SELECT 0 UNION SELECT id + 1 FROM ids LIMIT " +
               std::to_string(kProducts) + ") INSERT INTO products SELECT id, 0 FROM ids")
        .status();
  }
  absl::StatusOr<int> ReadPrice(const std::string& id) {
    return Run("SELECT price FROM products WHERE id = " + id);
  }
  absl::StatusOr<int> RaisePrice(const std::string& id) {
    return Run("UPDATE products SET price = price + 1 WHERE id = " + id + " RETURNING price");
  }

 private:
  // Returns the first column of the last row.
  absl::StatusOr<int> Run(const std::string& sql) {
    int number = 0;
    const auto take = [](void* into, int, char** row, char**) {
      *static_cast<int*>(into) = std::atoi(row[0]);
      return 0;
    };
    if (sqlite3_exec(db_, sql.c_str(), take, &number, nullptr) != SQLITE_OK)
      return absl::UnavailableError(sqlite3_errmsg(db_));
    return number;
  }

  sqlite3* db_ = nullptr;
};

// Each product has one process that changes it.
int WriterOf(int product) { return product % kProcesses; }

void ChangeProducts(int self, const vigil::Cache<int>& prices, Scoreboard& board) {
  Database database;
  for (int product = 0;; product = (product + 1) % kProducts) {
    if (WriterOf(product) != self) continue;
    const std::string id = std::to_string(product);
    const absl::StatusOr<int> price = database.RaisePrice(id);
    if (!price.ok()) continue;
    board.committed[product] = *price;
    // After an error the invalidation still holds in this process, and is delivered later.
    prices.Invalidate(id).IgnoreError();
    board.invalidated[product] = *price;
    std::this_thread::sleep_for(20ms);
  }
}

void ServeRequests(int self, const vigil::Cache<int>& prices, Scoreboard& board) {
  Database database;
  for (std::mt19937 random(self);; std::this_thread::sleep_for(100us)) {
    const int product = random() % kProducts;
    const int committed = board.committed[product];
    const int invalidated = board.invalidated[product];
    const auto began = std::chrono::steady_clock::now();

    const std::string id = std::to_string(product);
    const absl::StatusOr<int> price = prices.Get(id, [&] {
      ++board.queries;
      return database.ReadPrice(id);
    });

    const int ms = (std::chrono::steady_clock::now() - began) / 1ms;
    if (ms > board.slowest_ms) board.slowest_ms = ms;
    ++board.requests;
    if (!price.ok()) {
      ++board.failed;
    } else if (*price < committed) {
      ++board.stale;
      if (WriterOf(product) == self && *price < invalidated) ++board.stale_own;
    }
  }
}

// Runs until it is killed.
void RunProcess(int self, const std::vector<std::string>& peers, Scoreboard& board) {
  vigil::CacheNodeOptions options{.group = "shop", .peers = peers};
  options.listen = peers[self];     // needed only because the processes share a machine
  options.logger = [](auto...) {};  // the warnings about dead members would hide the table
  const auto node = vigil::CacheNode::Open(options).value();
  // A cache needs no group. These waits only make the first phase begin with three voters.
  if (!node->WaitUntilReady().ok()) return;
  while (node->status().kind != vigil::MemberKind::kMember) std::this_thread::sleep_for(10ms);
  if (node->status().role.role == vigil::NodeRole::kMaster) board.master = self;
  ++board.ready;

  const vigil::Cache<int> prices(*node, "prices", {.ttl = 1min});
  const std::jthread writer([&] { ChangeProducts(self, prices, board); });
  ServeRequests(self, prices, board);
}

void ShowPhase(const char* name, Scoreboard& board) {
  std::this_thread::sleep_for(1500ms);
  std::printf("%-18s", name);
  for (auto* count : {&board.requests, &board.failed, &board.stale, &board.stale_own,
                      &board.queries, &board.slowest_ms})
    std::printf("%12d", count->exchange(0));
  std::puts("");
}

}  // namespace

int main(int argc, char** argv) {
  std::vector<std::string> peers = {"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"};
  if (argc == 1 + kProcesses) peers.assign(argv + 1, argv + argc);
  char folder[] = "/tmp/vigil-cache-XXXXXX";
  void* const shared =
      mmap(nullptr, sizeof(Scoreboard), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED || mkdtemp(folder) == nullptr || chdir(folder) != 0 ||
      !Database().Create().ok()) {
    std::perror("cannot create the database");
    return 1;
  }
  Scoreboard& board = *new (shared) Scoreboard();

  pid_t processes[kProcesses];
  for (int i = 0; i < kProcesses; ++i) {
    processes[i] = fork();
    if (processes[i] < 0) return 1;
    if (processes[i] > 0) continue;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    RunProcess(i, peers, board);
    return 1;
  }
  for (; board.ready < kProcesses; std::this_thread::sleep_for(10ms)) {
    if (waitpid(-1, nullptr, WNOHANG) == 0) continue;
    std::fputs("a process could not join the group\n", stderr);
    return 1;
  }

  std::printf("%-18s%12s%12s%12s%12s%12s%12s\n", "", "requests", "failed", "stale", "stale own",
              "queries", "slowest ms");
  int victim = board.master;
  for (const char* phase : {"all are alive", "the master is dead", "two are dead"}) {
    ShowPhase(phase, board);
    kill(processes[victim], SIGKILL);
    waitpid(processes[victim], nullptr, 0);
    victim = (victim + 1) % kProcesses;
  }
  std::filesystem::remove_all(folder);
}
