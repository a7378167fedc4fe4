// Calls a PostgresRegistry for registry_test.py.
//
//   postgres_driver CONNECTION_STRING
//
// Each line of the input is a call, with tabs between its words, and gets one line of output.
// "none" stands for no value.
//
//   validate
//   read MILLISECONDS GROUP
//   swap MILLISECONDS GROUP EXPECTED DESIRED
//   count MILLISECONDS GROUP    four threads each add 1 to the value 25 times
//   disconnect
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_split.h"
#include "vigil/postgres_registry.h"

namespace {

absl::Status Increment(vigil::Registry& registry, const std::string& group,
                       absl::Duration timeout) {
  while (true) {
    const auto value = registry.Read(group, timeout);
    if (!value.ok()) return value.status();
    const std::string next = std::to_string(std::stoi(value->value_or("0")) + 1);
    const absl::StatusOr<bool> swapped = registry.CompareAndSwap(group, *value, next, timeout);
    if (!swapped.ok() || *swapped) return swapped.status();
  }
}

absl::Status Count(vigil::Registry& registry, const std::string& group, absl::Duration timeout) {
  std::vector<absl::Status> outcomes(4);
  std::vector<std::thread> threads;
  threads.reserve(outcomes.size());
  for (absl::Status& outcome : outcomes) {
    threads.emplace_back([&, own = &outcome] {
      for (int i = 0; i < 25; ++i) own->Update(Increment(registry, group, timeout));
    });
  }
  for (std::thread& thread : threads) thread.join();
  absl::Status all;
  for (const absl::Status& outcome : outcomes) all.Update(outcome);
  return all;
}

std::string Call(vigil::Registry& registry, const std::vector<std::string>& words) {
  if (words[0] == "validate") return registry.Validate().ToString();
  if (words[0] == "disconnect") {
    registry.Disconnect();
    return "OK";
  }
  const absl::Duration timeout = absl::Milliseconds(std::stoi(words.at(1)));
  const std::string& group = words.at(2);
  if (words[0] == "count") return Count(registry, group, timeout).ToString();
  if (words[0] == "read") {
    const auto value = registry.Read(group, timeout);
    return value.ok() ? value->value_or("none") : value.status().ToString();
  }
  std::optional<std::string> expected;
  if (words.at(3) != "none") expected = words[3];
  const auto swapped = registry.CompareAndSwap(group, expected, words.at(4), timeout);
  if (!swapped.ok()) return swapped.status().ToString();
  return *swapped ? "swapped" : "differs";
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  const std::shared_ptr<vigil::Registry> registry = vigil::PostgresRegistry(argv[1]);
  for (std::string line; std::getline(std::cin, line);)
    std::cout << Call(*registry, absl::StrSplit(line, '\t')) << '\n' << std::flush;
  return 0;
}
