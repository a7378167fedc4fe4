#include "vigil/server/sentinel_port/scripts.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::redis {
namespace {

// These limits are the same as in Redis Sentinel.
constexpr size_t kQueuedScriptsMax = 256;
constexpr size_t kRunningScriptsMax = 16;
constexpr int kScriptRunsMax = 10;
constexpr absl::Duration kScriptTimeMax = absl::Minutes(1);
constexpr absl::Duration kFirstScriptPause = absl::Seconds(30);

// Starts a script and returns its pid, or 0 on failure. The script inherits neither this process'
// signal settings nor its sockets.
pid_t Spawn(std::vector<std::string>& words) {
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  sigset_t none, all;
  sigemptyset(&none);
  sigfillset(&all);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setsigdefault(&attributes, &all);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
#if __GLIBC_PREREQ(2, 34)
  posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
#endif
  pid_t pid = 0;
  const int failed =
      posix_spawn(&pid, arguments[0], &actions, &attributes, arguments.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  return failed ? 0 : pid;
}

}  // namespace

void Scripts::Add(std::vector<std::string> words) {
  jobs_.push_back({std::move(words)});
  if (jobs_.size() > kQueuedScriptsMax) jobs_.erase(std::ranges::find(jobs_, 0, &Job::pid));
}

size_t Scripts::running() const { return jobs_.size() - std::ranges::count(jobs_, 0, &Job::pid); }

std::vector<PublishedEvent> Scripts::Poll(absl::Time now) {
  std::vector<PublishedEvent> failures;
  const auto ended = [&](Job& job) {
    const std::string& path = job.words[0];
    int status = 0;
    if (job.pid == 0) {
      if (now < job.due || running() == kRunningScriptsMax) return false;
      job.pid = Spawn(job.words);
      job.due = now + kScriptTimeMax;
      if (job.pid == 0) failures.push_back({"-script-error", path + " 0 2"});
      return job.pid == 0;
    }
    if (waitpid(job.pid, &status, WNOHANG) == 0) {
      if (now < job.due) return false;
      failures.push_back({"-script-timeout", absl::StrCat(path, " ", job.pid)});
      kill(job.pid, SIGKILL);
      job.due = absl::InfiniteFuture();
      return false;
    }
    const int signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    const int code = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
    job.pid = 0;
    job.due = now + kFirstScriptPause * (1 << job.runs);
    if ((signal != 0 || code == 1) && ++job.runs < kScriptRunsMax) return false;
    if (status != 0) {
      failures.push_back({"-script-error", absl::StrCat(path, " ", signal, " ", code)});
    }
    return true;
  };
  for (auto it = jobs_.begin(); it != jobs_.end();)
    it = ended(*it) ? jobs_.erase(it) : std::next(it);
  return failures;
}

}  // namespace vigil::redis
