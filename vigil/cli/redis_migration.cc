// vigil-cli migrate: has Redis' Sentinels promote a vigil-server, and loses no write.
//
//   compare ─▶ pause Redis ─▶ catch up, compare the rest ─▶ SENTINEL FAILOVER ─▶ demote Redis
//
// SENTINEL FAILOVER alone leaves the old master taking writes for several seconds.
#include <algorithm>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/redis_comparison.h"
#include "vigil/cli/terminal.h"

namespace vigil::cli {
namespace {

using redis::Endpoint;
using redis::RespClient;

class Migration {
 public:
  explicit Migration(const Arguments& arguments) : arguments_(arguments), name_(arguments.other) {}

  Answer Run() {
    if (absl::Status s = FindMaster(); !s.ok()) return s;
    if (absl::Status s = FindCandidates(); !s.ok()) return s;
    const Answer alike = Compare();
    WarnOfFunctions();
    if (!alike.ok() || arguments_.dry_run) return alike;
    if (absl::Status s =
            Confirm("Redis at " + master_->server().ToString() + " will get no further writes.",
                    arguments_.yes);
        !s.ok())
      return s;
    // Ignore signals, because an interruption would leave Redis paused. Each step has a time-out.
    for (const int number : {SIGINT, SIGHUP, SIGTERM}) std::signal(number, SIG_IGN);
    return Yes(Switch());
  }

 private:
  using Instance = std::map<std::string, std::string>;  // A server's fields in a SENTINEL reply.

  static Endpoint AddressOf(Instance& instance) {
    return Endpoint::Of(instance["ip"], instance["port"]).value_or(Endpoint{});
  }

  absl::StatusOr<RespClient> Open(const Endpoint& server, bool is_sentinel = false) const {
    redis::ServerCredentials credentials{.user = is_sentinel ? "" : arguments_.user};
    if (const char* password = std::getenv(is_sentinel ? "SENTINEL_AUTH" : "REDISCLI_AUTH"))
      credentials.password = password;
    if (!arguments_.tls.ca_file.empty()) credentials.tls = arguments_.tls;
    return RespClient::Open(
        server, credentials,
        {.timeout = arguments_.timeout.value_or(absl::Seconds(10)), .response_bytes_max = 1 << 30});
  }

  // Runs SENTINEL `about`, and returns the servers in the reply. An empty reply is an error.
  absl::StatusOr<std::vector<Instance>> AskSentinel(const std::string& about) {
    const auto response = sentinel_->Ask({"SENTINEL", about, name_});
    if (!response.ok()) return response.status();
    std::vector<Instance> instances;
    for (size_t i = 1; i < response->words.size(); i += 2) {
      if (i == 1 || response->words[i - 1] == "name") instances.emplace_back();
      instances.back()[response->words[i - 1]] = response->words[i];
    }
    if (instances.empty())
      return absl::UnavailableError("the Sentinel knows no " + about + " of " + name_);
    return instances;
  }

  absl::Status FindMaster() {
    const std::optional<Endpoint> address = Endpoint::Parse(arguments_.node);
    if (!address) return absl::InvalidArgumentError("give a Sentinel's address as HOST:PORT");
    sentinel_ = Open(*address, /*is_sentinel=*/true);
    if (!sentinel_.ok()) return sentinel_.status();
    auto masters = AskSentinel("master");
    if (!masters.ok()) return masters.status();
    master_ = Open(AddressOf(masters->front()));
    if (!master_.ok()) return master_.status();
    const auto version = InfoField(*master_, "vigil_version");
    if (!version.ok() || version->empty()) return version.status();
    return absl::FailedPreconditionError("the master is a vigil-server already");
  }

  // Finds the replicas that could be promoted. The Sentinel makes the choice, so every such replica
  // must be a suitable vigil-server.
  absl::Status FindCandidates() {
    auto replicas = AskSentinel("replicas");
    if (!replicas.ok()) return replicas.status();
    for (Instance& replica : *replicas) {
      auto connection = Open(AddressOf(replica));
      if (!connection.ok() &&
          (replica["slave-priority"] == "0" || replica["flags"].starts_with("s_down")))
        continue;
      if (!connection.ok()) return connection.status();
      // Confirm the priority with the replica itself, because the Sentinel's information may be ten
      // seconds old.
      if (replica["slave-priority"] == "0" &&
          InfoField(*connection, "slave_priority").value_or("") == "0")
        continue;
      const auto source = InfoField(*connection, "redis_source");
      if (!source.ok()) return source.status();
      if (source->empty()) {
        return absl::FailedPreconditionError(
            replica["name"] +
            " could be promoted, but is no vigil-server that follows Redis. "
            "Replace it, or give it replica-priority 0");
      }
      comparisons_.emplace_back(*master_, candidates_.emplace_back(*std::move(connection)));
    }
    if (!candidates_.empty()) return absl::OkStatus();
    return absl::UnavailableError(
        "no replica can be promoted: each is down, is loading, or has "
        "replica-priority 0");
  }

  // Warns if a function library of Redis did not load in Vigil. Redis 6.2 has no functions, and
  // answers with an error.
  void WarnOfFunctions() {
    const auto functions = [](RespClient& of) {
      const auto listed = of.Ask({"FUNCTION", "LIST"});
      std::vector<std::string> words;
      if (listed.ok()) words = listed->words;
      std::ranges::sort(words);  // Redis lists functions in no particular order.
      return words;
    };
    for (RespClient& candidate : candidates_) {
      if (functions(candidate) == functions(*master_)) continue;
      std::cerr << "vigil-cli: warning: FUNCTION LIST differs on " << candidate.server().ToString()
                << ", so FCALL may fail after the switch. Its log says why.\n";
    }
  }

  Answer Compare() {
    bool alike = true;
    auto candidate = candidates_.begin();
    for (RedisComparison& comparison : comparisons_) {
      const absl::StatusOr<uint64_t> keys = comparison.CompareAll();
      if (!keys.ok()) return keys.status();
      if (absl::Status s = comparison.Recheck(); !s.ok()) return s;
      const std::string suspects = comparison.DescribeSuspects();
      const absl::StatusOr<std::string> difference = comparison.FindDifference();
      if (!difference.ok()) return difference.status();
      alike &= difference->empty();
      std::cout << (candidate++)->server().ToString() << ": compared " << *keys << " keys. ";
      if (suspects.empty()) {
        std::cout << "All are equal.";
      } else if (difference->empty()) {
        std::cout << "None differs. The switch compares those that keep changing: " << suspects
                  << ".";
      } else {
        std::cout << "The key " << *difference << " differs. Different or changing: " << suspects
                  << ".";
      }
      std::cout << std::endl;
    }
    return alike;
  }

  absl::Status Switch() {
    if (!IsMasterUndisputed())
      return absl::UnavailableError("the Sentinels are replacing the master");
    // Pause writes for a whole day. If this process dies, Redis must not resume writes beside a new
    // master.
    const absl::Time began = SteadyNow();
    const absl::Status paused = master_->Ask({"CLIENT", "PAUSE", "86400000", "WRITE"}).status();
    if (!paused.ok()) return absl::IsFailedPrecondition(paused) ? paused : Abandon(paused);
    for (RedisComparison& comparison : comparisons_) {
      if (absl::Status s = comparison.Conclude(); !s.ok()) return Abandon(s);
    }
    const absl::Status asked = sentinel_->Ask({"SENTINEL", "FAILOVER", name_}).status();
    // Resume Redis only after a clear refusal. If there was no answer, or another failover has
    // begun, a promotion may still follow.
    if (absl::IsFailedPrecondition(asked) && IsMasterUndisputed())
      return Abandon(absl::UnavailableError(asked.message()));
    const absl::StatusOr<Endpoint> successor = AwaitSuccessor();
    if (!successor.ok()) return StaysPaused(successor.status());
    if (absl::Status s = Demote(*successor); !s.ok()) return StaysPaused(s);
    std::cout << successor->ToString() << " is the master. Writes were paused for "
              << absl::ToInt64Milliseconds(SteadyNow() - began) << " ms.\n";
    return absl::OkStatus();
  }

  bool IsMasterUndisputed() {
    auto masters = AskSentinel("master");
    return masters.ok() && masters->front()["flags"] == "master" &&
           AddressOf(masters->front()) == master_->server();
  }

  absl::StatusOr<Endpoint> AwaitSuccessor() {
    const absl::Time deadline = SteadyNow() + sentinel_->timeout();
    for (; SteadyNow() < deadline; absl::SleepFor(absl::Milliseconds(10))) {
      const auto named = sentinel_->Ask({"SENTINEL", "get-master-addr-by-name", name_});
      if (!named.ok()) return named.status();
      for (const RespClient& each : candidates_) {
        if (named->words.size() == 2 &&
            Endpoint::Of(named->words[0], named->words[1]) == each.server())
          return each.server();
      }
    }
    return absl::DeadlineExceededError("the Sentinel has not promoted a vigil-server in time");
  }

  // Makes the old Redis master a replica with priority 0. Vigil refuses PSYNC, so Redis keeps its
  // stale data and must never be promoted again.
  absl::Status Demote(const Endpoint& successor) {
    const auto demoted = master_->Ask({"REPLICAOF", successor.host, absl::StrCat(successor.port)});
    if (!demoted.ok()) return demoted.status();
    const std::vector<std::string> steps[] = {{"CONFIG", "SET", "replica-priority", "0"},
                                              {"CONFIG", "REWRITE"},
                                              {"CLIENT", "KILL", "TYPE", "normal"},
                                              {"CLIENT", "KILL", "TYPE", "pubsub"},
                                              {"CLIENT", "UNPAUSE"}};
    for (const std::vector<std::string>& step : steps) {
      if (const absl::Status s = master_->Ask(step).status(); !s.ok())
        std::cerr << "vigil-cli: " << step[0] << " " << step[1] << " failed (" << s.message()
                  << "). Stop this Redis now.\n";
    }
    return absl::OkStatus();
  }

  // Gives up the migration and unpauses Redis. Uses a new connection, because the old connection
  // may have failed.
  absl::Status Abandon(const absl::Status& why) {
    auto master = Open(master_->server());
    if (!master.ok() || !IsMasterUndisputed() || !master->Ask({"CLIENT", "UNPAUSE"}).ok())
      return StaysPaused(why);
    return {why.code(), absl::StrCat(why.message(), "; Redis is still the master")};
  }

  static absl::Status StaysPaused(const absl::Status& why) {
    return absl::UnknownError(
        absl::StrCat(why.message(),
                     ". Redis stays paused, so that no write is lost. If the "
                     "Sentinels promote another server, stop Redis; otherwise "
                     "send it CLIENT UNPAUSE"));
  }

  const Arguments& arguments_;
  const std::string name_;  // The master's name in the Sentinels' configuration.
  absl::StatusOr<RespClient> sentinel_;
  absl::StatusOr<RespClient> master_;
  std::list<RespClient> candidates_;
  std::vector<RedisComparison> comparisons_;  // One for each of `candidates_`.
};

}  // namespace

Answer Migrate(const Arguments& arguments) {
  std::signal(SIGPIPE, SIG_IGN);
  return Migration(arguments).Run();
}

}  // namespace vigil::cli
