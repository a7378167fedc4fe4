#include "tests/benchmarks/replicated.h"

#include <iostream>
#include <string_view>

#include "absl/time/time.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/ours.h"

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

std::vector<member::MemberOptions> GroupOptions(int members,
                                                const std::string& dir) {
  return GroupOptions(*Must(process::MakeLoopback(members)), dir);
}

Replicated::Replicated(int replicas, const std::string& parent, bool on_disk,
                       const Change& change)
    : dir_(parent) {
  std::vector<member::MemberOptions> all =
      GroupOptions(1 + replicas, on_disk ? dir_.path() : "");
  if (change) {
    for (member::MemberOptions& each : all) change(each);
  }
  // Start the processes first, while this process still has only one thread.
  for (size_t i = 1; i < all.size(); ++i) {
    replicas_.push_back(std::make_unique<MemberProcess>(all[i], dir_.path()));
  }
  Options options = member::ToOptions(all[0]);
  options.logger = [](LogSeverity severity, std::string_view line) {
    if (severity == LogSeverity::kWarning) std::cerr << line << std::endl;
  };
  master_ = OpenMaster(options);
  AwaitInSync();
}

void Replicated::AwaitInSync() {
  if (replicas_.empty()) return;
  const auto marked = master_->Set("level", "");
  Must(marked.status());
  Must(master_
           ->Wait(marked->receipt,
                  Ack::Replicas(static_cast<int>(replicas_.size())),
                  absl::Seconds(120))
           .status());
}

}  // namespace vigil::bench
