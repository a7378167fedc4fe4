// A test of an application: its tickets stay unique when the master crashes, and when it is cut
// off. Link vigil::testing. Any test framework would do; this uses none.
#include <vigil/testing.h>

#include <cstdint>
#include <iostream>

// The code under test. It would fail with Ack::kMemory, because a failover could repeat a number.
int64_t NextTicket(vigil::Node& node) {
  const auto ticket = node.Increment("ticket", 1, {.timeout = absl::Minutes(1)});
  return ticket.ok() ? ticket->value : -1;
}

int main() {
  vigil::testing::Group group(3);
  bool passed = NextTicket(group[0]) == 1;

  const int crashed = group.master();
  group.Kill(crashed);
  passed &= NextTicket(group[group.WaitForMaster()]) == 2;
  group.Restart(crashed);

  const int isolated = group.WaitForMaster();
  group.Isolate(isolated);
  passed &= NextTicket(group[group.WaitForMaster()]) == 3;
  group.Heal();
  group.WaitForMaster();
  passed &= NextTicket(group[isolated]) == 4;

  std::cout << (passed ? "passed\n" : "FAILED\n");
  return passed ? 0 : 1;
}
