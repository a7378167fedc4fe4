// Writes a data_dir and a backup with every type and recipe (testdata/formats/README.md):
//
//   write_recipes FOLDER      creates FOLDER/data and FOLDER/backup
//
// It uses only the public API. node/formats_recipes_test.cc checks what it writes.
#include <cstdint>
#include <filesystem>
#include <iostream>
#include <string>
#include <system_error>

#include "absl/time/clock.h"
#include "vigil/vigil.h"

namespace {

// Outlasts every run of the tests.
constexpr absl::Duration kCentury = absl::Hours(100 * 365 * 24);
constexpr absl::Duration kLongestLease = absl::Hours(24);

vigil::Queue JobsOf(vigil::Node& node) {
  return {node, "jobs", {.lease = kLongestLease, .max_attempts = 2}};
}

vigil::Cache<std::string> PagesOf(vigil::Node& node) {
  return vigil::Cache<std::string>(node, "pages", {.ttl = absl::InfiniteDuration()});
}

absl::Status WriteTypes(vigil::Node& node) {
  absl::Status s = node.Set("string", "s").status();
  s.Update(node.List("list").PushBack("element").status());
  s.Update(node.Hash("hash").Set("field", "h").status());
  s.Update(node.Hash("hash").Expire({"field"}, kCentury).status());
  s.Update(node.UnorderedSet("set").Add("member").status());
  s.Update(node.SortedSet("ranks").Add("member", 1.5).status());
  s.Update(node.Stream("stream").Add({{"field", "value"}}).status());
  s.Update(node.Stream("stream").Group("readers").Create().status());
  s.Update(node.Stream("stream").Group("readers").Read("reader").status());
  s.Update(node.Bitmap("bitmap").Set(100, true).status());
  s.Update(node.HyperLogLog("visitors").Add("visitor").status());
  s.Update(node.Geo("places").Add("place", {.longitude = 13, .latitude = 52}).status());
  return s;
}

// Writes what the snapshot holds.
absl::Status WriteSnapshot(vigil::Options options) {
  options.checkpoint_period = absl::Milliseconds(100);
  const auto opened = vigil::Node::Open(options);
  if (!opened.ok()) return opened.status();
  vigil::Node& node = **opened;
  absl::Status s = WriteTypes(node);
  s.Update(vigil::Table<std::string>(node, "users:", {.ttl = kCentury}).Set("1", "Ada").status());
  s.Update(PagesOf(node).Set("valid", "v", {.tags = {"kept"}}).status());
  s.Update(PagesOf(node).Set("by tag", "x", {.tags = {"invalidated"}}).status());

  const vigil::Queue jobs = JobsOf(node);
  s.Update(jobs.Push("dead", {.id = "dead"}).status());
  for (int attempt = 1; attempt <= 2; ++attempt) {
    const auto job = jobs.Pop(absl::Seconds(10));
    s.Update(job.ok() ? jobs.Retry(*job, absl::ZeroDuration(), "failed") : job.status());
  }
  s.Update(jobs.Push("delayed", {.id = "delayed", .delay = kCentury}).status());

  const uint64_t last = node.status().last_index;
  const absl::Time deadline = absl::Now() + absl::Minutes(1);
  while (s.ok() && node.status().checkpoint_index < last) {
    if (absl::Now() > deadline) return absl::DeadlineExceededError("no snapshot was written");
    absl::SleepFor(absl::Milliseconds(10));
  }
  return s;
}

// Writes what only the log holds, and makes the backup while a job runs, the lock is held, and
// an intent is open.
absl::Status WriteLogAndBackup(const vigil::Options& options, const std::string& backup) {
  const auto opened = vigil::Node::Open(options);
  if (!opened.ok()) return opened.status();
  vigil::Node& node = **opened;
  absl::Status s = PagesOf(node).InvalidateTag("invalidated").status();
  s.Update(vigil::RateLimiter(node, "logins", {.limit = 10, .window = kCentury})
               .Take("user", 3)
               .status());

  const vigil::Queue jobs = JobsOf(node);
  s.Update(jobs.Push("running", {.id = "running"}).status());
  const auto running = jobs.Pop(absl::Seconds(10));
  if (!running.ok()) return running.status();
  s.Update(jobs.Push("waiting", {.id = "waiting", .priority = 1}).status());
  s.Update(node.Set("job token", std::to_string(running->token)).status());

  const auto change = PagesOf(node).GuardChange("guarded", absl::Hours(1));
  if (!change.ok()) return change.status();

  const auto guard =
      vigil::Lock(node, "lock", {.ttl = kLongestLease, .holder = "writer"}).TryAcquire();
  if (!guard.ok()) return guard.status();
  s.Update(
      node.Set("lock token", std::to_string(guard->token()), {.ack = vigil::Ack::kDisk}).status());
  return s.ok() ? node.admin().Backup(backup) : s;
}

absl::Status WriteFolder(const std::string& folder) {
  std::error_code error;
  if (!std::filesystem::create_directories(folder, error))
    return absl::FailedPreconditionError("'" + folder + "' exists, or cannot be created");
  vigil::Options options;
  options.data_dir = folder + "/scratch";
  absl::Status s = WriteSnapshot(options);
  if (s.ok()) s = WriteLogAndBackup(options, folder + "/backup");
  std::filesystem::remove_all(options.data_dir, error);
  // The lock was released before its node closed. So the data_dir is made from the backup, in which
  // the lock is held, and is then opened and closed by a node.
  options.data_dir = folder + "/data";
  if (s.ok()) s = vigil::RestoreBackup(folder + "/backup", options).status();
  return s.ok() ? vigil::Node::Open(options).status() : s;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: write_recipes FOLDER\n";
    return 2;
  }
  const absl::Status written = WriteFolder(argv[1]);
  if (!written.ok()) std::cerr << written << "\n";
  return written.ok() ? 0 : 1;
}
