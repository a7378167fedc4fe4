// An application with a queue, a lock, a cache and quorum writes of every type, for
// rolling_upgrade_test.py. It compiles against this version and against the previous release, so
// it must use only names that both have. SIGTERM closes it. At SIGUSR1 it makes a write that names
// no Ack, and kills itself as soon as that write has returned OK.
//
//   upgrade_application INDEX PORT PORT PORT
//
// Its data are in ./data. It prints a line for each thing that was acknowledged:
//
//   pushed ID             a job is in the queue
//   handled ID            a worker has run it
//   counted TOKEN VALUE   the holder of the lock has raised the counter to VALUE
//   wrote ID              each type has got a write; the file ./written keeps the ID, too
//   plain PROGRAM KEY     this program has set the key, and has named no Ack
//   weak PROGRAM KEY      that write has returned OK before a majority had synced it
//   cached KEY            the cache has returned the right value
//   invalidated KEY       an entry was set, and the invalidation of its tag has removed it
//   verified COUNT        after a start: the group has the writes of all IDs in that file
//   error TEXT            something is wrong
#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <fstream>
#include <stop_token>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "vigil/vigil.h"

namespace {

using namespace std::chrono_literals;

constexpr vigil::Ack kQuorum = vigil::Ack::kQuorum;

// One call, so that the lines of threads do not mix, and a kill loses none.
void Print(const auto&... words) {
  std::fputs(absl::StrCat(words..., "\n").c_str(), stdout);
  std::fflush(stdout);
}

void Produce(const vigil::Queue& queue, std::stop_token stop) {
  for (int i = 0; !stop.stop_requested(); ++i) {
    const std::string id = absl::StrCat(::getpid(), "-", i);
    // Delays, priorities and retries, so that jobs are stored in each stage.
    const vigil::PushOptions options{
        .id = id, .delay = absl::Milliseconds(i % 4 * 100), .priority = i % 3};
    if (queue.Push(id, options).ok()) Print("pushed ", id);
    // The workers must keep up, also on a busy machine, or jobs of a low priority would starve.
    std::this_thread::sleep_for(100ms);
  }
}

void Consume(const vigil::Queue& queue, std::stop_token stop) {
  const auto handle = [](const vigil::Job& job) {
    if (job.id.ends_with('7') && job.attempt == 1)
      return absl::UnavailableError("the first attempt fails");
    Print("handled ", job.data);
    return absl::OkStatus();
  };
  if (const absl::Status ended = queue.Work(handle, stop); !stop.stop_requested())
    Print("error ", ended.ToString());
}

// Without the lock, two holders would write the same value.
void Count(vigil::Node& node, std::stop_token stop) {
  const vigil::Lock lock(node, "counter", {.ttl = absl::Seconds(2)});
  for (; !stop.stop_requested(); std::this_thread::sleep_for(10ms)) {
    const auto guard = lock.Acquire(absl::Seconds(1), stop);
    if (!guard.ok()) continue;
    int value = 1;
    const auto read = [&] {
      const auto stored = node.Get("counter");
      value = stored.ok() ? std::stoi(stored->data) + 1 : 1;
    };
    if (node.Read(vigil::Freshness::Linearizable(), read).ok() &&
        node.Write(guard->Fenced().Set("counter", absl::StrCat(value)), {.ack = kQuorum}).ok())
      Print("counted ", guard->token(), " ", value);
  }
}

std::string Render(const std::string& key) { return "the page " + key; }

// Makes each kind of write that a cache has.
absl::StatusOr<std::string> GetPage(vigil::Node& node, const std::string& key,
                                    bool once_per_group) {
  const vigil::Cache<std::string> pages(node, "pages",
                                        {.ttl = 1s, .once_per_group = once_per_group});
  const vigil::Cache<int> others(node, "others");
  others.Set("key", 1, {.tags = {"tag"}}).IgnoreError();
  others.Invalidate("key").IgnoreError();
  others.InvalidateTag("tag").IgnoreError();
  others.Clear().IgnoreError();
  return pages.Get(key, [&] { return Render(key); });
}

// The marks of these tags share a bucket, which they overflow. So each version must find the marks
// that the other one has put into the overflow buckets.
void InvalidateTags(vigil::Node& node, std::stop_token stop) {
  constexpr int kTags[] = {440,  854,   1773,  2624,  2781,  3173,  5324,  7596, 8713,
                           8951, 12042, 12157, 13388, 13835, 13875, 14784, 15036};
  const vigil::Cache<int> cache(node, "tagged");
  for (size_t i = 0; !stop.stop_requested(); ++i) {
    const std::string key = absl::StrCat(::getpid(), "-", i);
    const std::string tag = absl::StrCat(kTags[i % std::size(kTags)]);
    const bool is_invalidated =
        cache.Set(key, 1, {.tags = {tag}}).ok() && cache.InvalidateTag(tag).ok();
    std::this_thread::sleep_for(100ms);
    if (is_invalidated)
      Print(cache.GetIfPresent(key).ok() ? "error still cached: " : "invalidated ", key);
  }
}

// Both releases load the same keys, and neither may get a value of the other.
void LoadOwnVersion(vigil::Node& node, std::stop_token stop) {
  const std::string release = node.status().server.version;
  const int own = std::stoi(release.substr(release.find('.') + 1));  // The minor version.
  const vigil::Cache<int> cache(node, "versioned", {.version = static_cast<uint32_t>(own)});
  for (int i = 0; !stop.stop_requested(); ++i) {
    const std::string key = absl::StrCat(i % 3);
    if (cache.Get(key, [&] { return own; }).value_or(-1) != own) Print("error another version");
    if (i % 4 == 0) cache.Set(key, own).IgnoreError();
    if (i % 7 == 0) cache.Invalidate(key).IgnoreError();
    std::this_thread::sleep_for(50ms);
  }
}

// Leaves intents behind, which 0.8 must store and ignore. An invalidation with a source_lag must work
// under a master of either version.
template <typename CacheOptions = vigil::CacheOptions, typename Cache = vigil::Cache<int>>
void GuardChanges(vigil::Node& node, std::stop_token stop) {
  if constexpr (requires { &CacheOptions::source_lag; }) {
    CacheOptions options;
    options.source_lag = 2s;
    const Cache cache(node, "guarded", options);
    for (int i = 0; !stop.stop_requested(); ++i) {
      const absl::Status guarded = cache.GuardChange(absl::StrCat(i), 5s).status();
      if (guarded.ok()) Print("guarded ", i);
      if (absl::IsUnimplemented(guarded)) Print("unguarded ", i);
      const absl::Status invalidated = cache.Invalidate(absl::StrCat(i)).status();
      if (absl::IsInvalidArgument(guarded) || absl::IsInvalidArgument(invalidated))
        Print("error ", guarded.ToString(), ", ", invalidated.ToString());
      std::this_thread::sleep_for(200ms);
    }
  }
}

// Asks for each page twice, so that there are misses and hits.
void Browse(vigil::Node& node, std::stop_token stop) {
  for (int i = 0; !stop.stop_requested(); ++i) {
    const std::string key = absl::StrCat("page:", i / 2);
    const auto page = GetPage(node, key, /*once_per_group=*/i % 4 == 0);
    if (page.ok() && *page == Render(key)) {
      Print("cached ", key);
    } else {
      Print("error ", key, " is ", page.value_or(page.status().ToString()));
    }
    std::this_thread::sleep_for(100ms);
  }
}

// The hash, the set, the sorted set and the places grow to many pages. The other keys are new, and
// most of them would show a write that is applied twice.
bool WriteEveryType(vigil::Node& node, const vigil::RateLimiter& limiter, const std::string& id) {
  // On a replica, several forwarded writes are in flight here, and some of them change nothing.
  for (int i = 0; i < 3; ++i)
    std::ignore = node.async().Delete("absent:" + id, {.ack = kQuorum}).Then(nullptr);
  return node.Set("string:" + id, id, {.ack = kQuorum}).ok() &&
         node.Increment("number:" + id, 1, {.ack = kQuorum}).ok() &&
         node.Hash("hash").Set(id, id, {.ack = kQuorum}).ok() &&
         node.UnorderedSet("set").Add(id, {.ack = kQuorum}).ok() &&
         node.SortedSet("ranks").Add(id, 1.5, {.ack = kQuorum}).ok() &&
         node.Geo("places").Add(id, {13.4, 52.5}, {.ack = kQuorum}).ok() &&
         node.List("list:" + id).PushBack(id, {.ack = kQuorum}).ok() &&
         node.Stream("stream:" + id).Add({{"id", id}}, {.ack = kQuorum}).ok() &&
         node.Bitmap("bits:" + id).Set(100, true, {.ack = kQuorum}).ok() &&
         node.HyperLogLog("distinct:" + id).Add(id, {.ack = kQuorum}).ok() && limiter.Take(id).ok();
}

bool HasEveryType(vigil::Node& node, const std::string& id) {
  const auto text = node.Get("string:" + id), number = node.Get("number:" + id);
  return text.ok() && text->data == id && number.ok() && number->data == "1" &&
         node.Hash("hash").Get(id).value_or("") == id &&
         node.UnorderedSet("set").Contains(id).value_or(false) &&
         node.SortedSet("ranks").Score(id).value_or(0) == 1.5 &&
         node.SortedSet("places").Score(id).ok() &&
         node.List("list:" + id).Size().value_or(0) == 1 &&
         node.Stream("stream:" + id).Size().value_or(0) == 1 &&
         node.Bitmap("bits:" + id).Count().value_or(0) == 1 &&
         node.HyperLogLog("distinct:" + id).Count().value_or(0) == 1;
}

// Reads what the earlier processes in this folder have written, with whichever version.
void Verify(vigil::Node& node, std::stop_token stop) {
  std::vector<std::string> ids, wrong;
  std::ifstream written("written");
  for (std::string id; written >> id;) ids.push_back(id);
  const auto read = [&] {
    wrong = ids;
    std::erase_if(wrong, [&](const auto& id) { return HasEveryType(node, id); });
  };
  while (!node.Read(vigil::Freshness::Linearizable(), read).ok()) {
    if (stop.stop_requested()) return;
    std::this_thread::sleep_for(10ms);
  }
  for (const std::string& id : wrong) Print("error lost or applied twice: ", id);
  Print("verified ", ids.size());
}

void VerifyAndWrite(vigil::Node& node, std::stop_token stop) {
  Verify(node, stop);
  // So the next version finds a snapshot of this one, and a log after it.
  if (const absl::Status s = node.admin().Checkpoint(); !s.ok()) Print("error ", s.ToString());
  const vigil::RateLimiter limiter(node, "limit", {});
  std::ofstream written("written", std::ios::app);
  for (int i = 0; !stop.stop_requested(); ++i) {
    const std::string id = absl::StrCat(::getpid(), "-", i);
    if (WriteEveryType(node, limiter, id)) {
      written << id << std::endl;
      Print("wrote ", id);
    }
    std::this_thread::sleep_for(100ms);
  }
}

template <typename Ack>
bool IsDurable(Ack ack) {
  if constexpr (requires { Ack::kInSyncDurable; }) {
    if (ack == Ack::kInSyncDurable) return true;
  }
  return ack == Ack::kQuorumDurable;
}

// Returns whether the write was acknowledged.
bool WriteWithoutAck(vigil::Store& store, const char* program, const std::string& name) {
  const std::string key = absl::StrCat("plain:", ::getpid(), "-", name);
  const auto written = store.Set(key, "value");
  if (!written.ok()) return false;
  Print("plain ", program, " ", key);
  if (!IsDurable(written->receipt.reached)) Print("weak ", program, " ", key);
  return true;
}

void KeepWritingWithoutAck(vigil::Node& node, const char* program, std::stop_token stop) {
  for (int i = 0; !stop.stop_requested(); ++i) {
    WriteWithoutAck(node, program, absl::StrCat(i));
    std::this_thread::sleep_for(50ms);
  }
}

// Each client is new, because its first write must be as safe as its later ones.
void KeepWritingByClients(const std::string& address, const char* program, std::stop_token stop) {
  for (int i = 0; !stop.stop_requested(); ++i) {
    if (const auto client = vigil::Client::Connect({.addresses = {address}}); client.ok())
      WriteWithoutAck(**client, program, absl::StrCat("client-", i));
    std::this_thread::sleep_for(500ms);
  }
}

// A kill from outside would nearly always come after the write has been replicated.
void WriteAndCrash(vigil::Node& node, const char* program) {
  while (!WriteWithoutAck(node, program, "last")) std::this_thread::sleep_for(10ms);
  ::raise(SIGKILL);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) return 2;
  sigset_t end;
  sigemptyset(&end);
  sigaddset(&end, SIGTERM);
  sigaddset(&end, SIGUSR1);
  pthread_sigmask(SIG_BLOCK, &end, nullptr);

  vigil::Options options;
  options.group = "shop";
  options.node_id = absl::StrCat("n", argv[1]);
  for (int i = 0; i < 3; ++i) {
    options.members.push_back({absl::StrCat("n", i), absl::StrCat("127.0.0.1:", argv[2 + i])});
  }
  options.data_dir = "data";
  const auto node = vigil::Node::Open(options);
  if (!node.ok()) {
    Print("refused ", node.status().ToString());
    return 1;
  }
  const vigil::Queue queue(**node, "jobs", {.lease = 2s, .max_attempts = 100, .backoff = 50ms});
  const std::jthread producer([&](std::stop_token stop) { Produce(queue, stop); });
  const std::jthread consumer([&](std::stop_token stop) { Consume(queue, stop); });
  const std::jthread counter([&](std::stop_token stop) { Count(**node, stop); });
  const std::jthread writer([&](std::stop_token stop) { VerifyAndWrite(**node, stop); });
  const std::jthread browser([&](std::stop_token stop) { Browse(**node, stop); });
  const std::jthread tagger([&](std::stop_token stop) { InvalidateTags(**node, stop); });
  const std::jthread loader([&](std::stop_token stop) { LoadOwnVersion(**node, stop); });
  const std::jthread guard([&](std::stop_token stop) { GuardChanges(**node, stop); });
  const std::jthread plain_writer(
      [&](std::stop_token stop) { KeepWritingWithoutAck(**node, argv[0], stop); });
  const std::jthread client_writer([&](std::stop_token stop) {
    KeepWritingByClients(options.members[std::stoul(argv[1])].address, argv[0], stop);
  });
  int signal = 0;
  sigwait(&end, &signal);
  if (signal == SIGUSR1) WriteAndCrash(**node, argv[0]);
}
