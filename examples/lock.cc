// Two workers take turns with a lock. In a group (see counter.cc) they can be on any nodes or
// clients.
#include <vigil/vigil.h>

#include <future>
#include <iostream>

absl::Status Print(vigil::Store& store, const char* name) {
  auto lock = vigil::Lock(store, "printer").Acquire(absl::Minutes(1));
  if (!lock.ok()) return lock.status();
  for (int page = 1; page <= 2 && lock->held(); ++page)
    std::cout << name << " prints page " << page << "\n";
  return lock->Release();  // an error if the lock was lost
}

absl::Status Run(vigil::Store& store) {
  auto ann = std::async(std::launch::async, [&] { return Print(store, "ann"); });
  const absl::Status bob = Print(store, "bob");
  return bob.ok() ? ann.get() : bob;
}

int main() {
  auto node = vigil::Node::Open({});
  const absl::Status status = node.ok() ? Run(**node) : node.status();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
