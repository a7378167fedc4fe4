#include "tests/benchmarks/replicated.h"

#include <iostream>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/ours.h"
#include "tests/support/process/free_port.h"

namespace vigil::bench {

std::vector<member::MemberOptions> GroupOptions(const process::Network& network,
                                                const std::string& dir) {
  std::vector<member::MemberOptions> all;
  for (int i = 0; i < network.size(); ++i) {
    member::MemberOptions& member = all.emplace_back();
    member.index = i;
    member.addresses = network.addresses();
    if (!dir.empty()) member.data_dir = dir + "/" + member.name();
    member.priority = i == 0 ? 1 : 1000;
  }
  return all;
}

std::vector<member::MemberOptions> GroupOptions(int members, const std::string& dir) {
  return GroupOptions(*Must(process::MakeLoopback(members)), dir);
}

Replicated::Replicated(int replicas, const std::string& parent, bool on_disk, const Change& change,
                       absl::Duration round_trip)
    : dir_(parent) {
  // The ports of the members' addresses, and then the ports behind their proxies.
  const int members = 1 + replicas;
  const std::vector<int> ports = Must(process::FreePorts(2 * members));
  const auto address = [&](int i) { return absl::StrCat("127.0.0.1:", ports[i]); };
  std::vector<std::string> addresses;
  for (int i = 0; i < members; ++i) addresses.push_back(address(i));
  std::vector<member::MemberOptions> all =
      GroupOptions(process::Network(addresses), on_disk ? dir_.path() : "");
  const int proxies = round_trip > absl::ZeroDuration() ? members : 0;
  for (int i = 0; i < proxies; ++i) all[i].listen = address(members + i);
  if (change) {
    for (member::MemberOptions& each : all) change(each);
  }
  // Start the processes first, while this process still has only one thread.
  for (size_t i = 1; i < all.size(); ++i) {
    replicas_.push_back(std::make_unique<MemberProcess>(all[i], dir_.path()));
  }
  for (int i = 0; i < proxies; ++i) proxies_.emplace_back(ports[i], ports[members + i], round_trip);
  Options options = member::ToOptions(all[0]);
  options.default_ack = Ack::kMemory;  // as in the peers. A row names any other Ack.
  options.logger = [](LogSeverity severity, std::string_view line) {
    if (severity == LogSeverity::kWarning) std::cerr << line << std::endl;
  };
  master_ = OpenMaster(options);
  AwaitInSync();
}

int64_t Replicated::CpuNs() const {
  int64_t ns = ProcessCpuNs();
  for (const auto& replica : replicas_) ns += replica->CpuNs();
  return ns;
}

void Replicated::AwaitInSync() {
  if (replicas_.empty()) return;
  const auto marked = master_->Set("level", "");
  Must(marked.status());
  Must(master_
           ->Wait(marked->receipt, Ack::Replicas(static_cast<int>(replicas_.size())),
                  absl::Seconds(120))
           .status());
}

}  // namespace vigil::bench
