// Each user may try to log in twice an hour. In a group (see counter.cc) the limit holds for all
// nodes together.
#include <vigil/vigil.h>

#include <iostream>

absl::Status Run(vigil::Store& store) {
  vigil::RateLimiter logins(store, "logins:", {.limit = 2, .window = absl::Hours(1)});
  for (const char* user : {"eve", "eve", "eve", "ann"}) {
    auto decision = logins.Take(user);
    if (!decision.ok()) return decision.status();
    std::cout << user << (decision->allowed ? " may try\n" : " must wait\n");
  }
  return absl::OkStatus();
}

int main() {
  auto node = vigil::Node::Open({});
  const absl::Status status = node.ok() ? Run(**node) : node.status();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
