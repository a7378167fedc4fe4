// The program that killed_master_test kills: a node that writes without end once it is master. It
// prints a line "number index" for each write. Every hundredth waits for the disk, which then has
// all before it, too.
//
//   lone_writer <folder> <index of the node> <port>...

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/cluster/live_node.h"
#include "tests/support/process/parent.h"
#include "vigil/vigil.h"

int main(int argc, char** argv) {
  if (argc < 4) return 2;
  std::vector<int> ports;
  for (int i = 3; i < argc; ++i) ports.push_back(std::atoi(argv[i]));
  vigil::Options options =
      vigil::test::OptionsOf(ports, static_cast<size_t>(std::atoi(argv[2])), argv[1]);
  options.priority = 1;  // makes it the first master
  vigil::test::LiveNode node(options);
  if (!node.status().ok()) {
    std::cerr << node.status() << "\n";
    return 1;
  }
  if (!node.AwaitRole(vigil::NodeRole::kMaster)) return 1;
  // A member that has never acknowledged anything cannot succeed this one.
  const vigil::SetOptions everywhere{.ack = vigil::Ack::Replicas(2), .timeout = absl::Seconds(60)};
  if (!node->Set("first", "", everywhere).ok()) return 1;
  for (int i = 0;; ++i) {
    const auto set = node->Set(absl::StrCat("w", i), absl::StrCat("value", i),
                               {.ack = i % 100 == 0 ? vigil::Ack::kDisk : vigil::Ack::kMemory,
                                .timeout = absl::Seconds(60)});
    if (!set.ok()) return 1;
    vigil::process::SendLine(absl::StrCat(i, " ", set->receipt.index, "\n"));
    std::this_thread::sleep_for(std::chrono::microseconds(300));
  }
}
