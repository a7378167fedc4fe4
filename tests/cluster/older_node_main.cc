// A node of an older protocol, for upgrade_test: the same library, but for one function. It prints
// "open" or the error, and then why its master refuses it, if that does. SIGTERM closes it.
//
//   older_node <protocol> <folder> <index of the node> <port>...

#include <csignal>
#include <cstdlib>
#include <string>
#include <vector>

#include "replication/protocol/version.h"
#include "tests/cluster/live_node.h"
#include "tests/support/process/parent.h"

namespace {
uint32_t own_protocol = 0;
}

uint32_t vigil::replication::OwnProtocol() { return own_protocol; }

int main(int argc, char** argv) {
  using vigil::process::SendLine;
  if (argc < 5) return 2;
  own_protocol = static_cast<uint32_t>(std::atoi(argv[1]));
  sigset_t end;
  sigemptyset(&end);
  sigaddset(&end, SIGTERM);
  sigprocmask(SIG_BLOCK, &end, nullptr);
  std::vector<int> ports;
  for (int i = 4; i < argc; ++i) ports.push_back(std::atoi(argv[i]));
  vigil::test::LiveNode node(
      vigil::test::OptionsOf(ports, static_cast<size_t>(std::atoi(argv[3])), argv[2]));
  SendLine(node.status().ok() ? "open\n" : node.status().ToString() + "\n");
  if (!node.status().ok()) return 1;
  const timespec period{.tv_nsec = 10'000'000};
  for (std::string told; sigtimedwait(&end, nullptr, &period) != SIGTERM;) {
    const std::string refusal = node->status().refusal;
    if (refusal != told) SendLine(refusal + "\n");
    told = refusal;
  }
}
