#include "tests/benchmarks/ours.h"

#include <chrono>
#include <future>
#include <iostream>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "tests/support/process/free_port.h"

namespace vigil::bench {

Options OneMember(const std::string& data_dir) {
  Options o;
  o.group = "benchmark";
  o.node_id = std::string("a");
  o.members = {{"a", absl::StrCat("127.0.0.1:", Must(process::FreePorts(1))[0])}};
  o.data_dir = data_dir;
  o.default_ack = Ack::kMemory;  // as in the peers. A row names any other Ack.
  o.logger = [](LogSeverity severity, std::string_view line) {
    if (severity == LogSeverity::kWarning) std::cerr << line << std::endl;
  };
  return o;
}

Options WithSmallLog(Options options) {
  options.max_value_bytes = 512 << 10;
  options.log_memory_bytes = 1 << 20;
  return options;
}

std::unique_ptr<Node> OpenMaster(const Options& options) {
  std::unique_ptr<Node> node = Must(Node::Open(options));
  std::promise<void> mastered;
  bool told = false;  // used by the node's callback thread only
  Subscription roles = node->OnRole([&](const RoleView& view) {
    if (view.role != NodeRole::kMaster || told) return;
    told = true;
    mastered.set_value();
  });
  if (mastered.get_future().wait_for(std::chrono::seconds(60)) != std::future_status::ready) {
    Must(absl::DeadlineExceededError("the only member is not master"));
  }
  return node;
}

}  // namespace vigil::bench
