// benchmark_c DIR get|set SECONDS: repeats a call of the C library on a private store, and prints its
// thousands of calls a second.
#include <cstdlib>
#include <iostream>
#include <string>

#include "tests/benchmarks/harness/stopwatch.h"
#include "vigil/c.h"

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  const bool writes = std::string(argv[2]) == "set";
  const double seconds = std::stod(argv[3]);
  const std::string options = std::string("default_ack memory\ndata_dir ") + argv[1];
  const std::string key(20, 'k');
  const std::string value(100, 'v');
  vigil_node* node = nullptr;
  vigil_error* error = nullptr;
  const auto set = [&] {
    return vigil_set(node, nullptr, key.data(), key.size(), value.data(), value.size(), nullptr,
                     &error);
  };
  const auto get = [&] {
    char* found = nullptr;
    size_t size = 0;
    const int code = vigil_get(node, nullptr, key.data(), key.size(), &found, &size, &error);
    vigil_free(found);
    return code;
  };
  bool ok = vigil_open(options.c_str(), &node, &error) == VIGIL_OK && set() == VIGIL_OK;
  double calls = 0;
  const vigil::bench::Stopwatch watch;
  for (; ok && watch.seconds() < seconds; ++calls) ok = (writes ? set() : get()) == VIGIL_OK;
  const double rate = calls / watch.seconds() / 1e3;
  if (!ok || vigil_close(node, &error) != VIGIL_OK) {
    std::cerr << (error != nullptr ? vigil_error_message(error) : "the key is missing") << "\n";
    return EXIT_FAILURE;
  }
  std::cout << rate << "\n";
  return EXIT_SUCCESS;
}
