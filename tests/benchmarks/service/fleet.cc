#include "tests/benchmarks/service/fleet.h"

#include <csignal>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/support/process/free_port.h"
#include "tests/support/process/line_codec.h"

namespace vigil::bench::service {
namespace {

template <typename Message>
Message Receive(process::Child& replica) {
  const auto line = replica.AwaitLine(absl::Now() + absl::Minutes(5));
  if (!line) Must(absl::InternalError("a replica has ended, or does not answer"));
  return Must(process::Decode<Message>(*line));
}

Joined Join(process::Child& replica) {
  Must(replica.Send(AwaitGroup{}));
  return Receive<Joined>(replica);
}

}  // namespace

Fleet::Fleet(Kind kind, int replicas, const std::string& parent) : dir_(parent) {
  options_.kind = kind;
  options_.source = dir_.path() + "/source";
  if (kind != Kind::kVigil) {
    // Redis gets twice the memory. Its limit includes the table of tracked keys, and each key that
    // it evicts also leaves the near caches.
    redis_.emplace(parent, /*users=*/0, absl::ZeroDuration(),
                   std::vector<std::string>{"--appendonly", "no", "--maxmemory",
                                            absl::StrCat(2 * kMemoryMib, "mb"),
                                            "--maxmemory-policy", "allkeys-lfu"});
    options_.redis_port = redis_->port();
  }
  for (const int port : Must(process::FreePorts(replicas + 1)))
    addresses_.push_back(absl::StrCat("127.0.0.1:", port));
  options_.peers = absl::StrJoin(addresses_, ",");
  for (int i = 0; i < replicas; ++i) replicas_.push_back(Spawn(i));
  for (const auto& replica : replicas_) Join(*replica);
}

std::unique_ptr<process::Child> Fleet::Spawn(int number) {
  options_.listen = addresses_[number];
  auto replica = Must(process::Child::Spawn(VIGIL_REPLICA_BINARY, {process::Encode(options_)}));
  Receive<Started>(*replica);
  return replica;
}

std::vector<pid_t> Fleet::pids() const {
  std::vector<pid_t> pids = redis_ ? redis_->pids() : std::vector<pid_t>();
  for (const auto& replica : replicas_) pids.push_back(replica->pid());
  return pids;
}

Served Fleet::ServeOnAll(Serve each) {
  for (const auto& replica : replicas_) {
    Must(replica->Send(each));
    each.changes_per_second = 0;
  }
  std::vector<Served> shares;
  for (const auto& replica : replicas_) shares.push_back(Receive<Served>(*replica));
  return Total(shares);
}

Served Fleet::ServeOnNewReplica(const Serve& serve) {
  const std::unique_ptr<process::Child> replica = Spawn(static_cast<int>(addresses_.size()) - 1);
  Must(replica->Send(serve));
  const auto served = Receive<Served>(*replica);
  Must(replica->Send(Leave{}));
  replica->Reap();
  return served;
}

void Fleet::KillMaster() {
  if (redis_) {
    kill(redis_->master().pid(), SIGKILL);
  } else if (std::erase_if(replicas_, [](const auto& each) { return Join(*each).master; }) != 1) {
    Must(absl::InternalError("the replicas do not have one master"));
  }
}

}  // namespace vigil::bench::service
