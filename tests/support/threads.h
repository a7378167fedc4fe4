// The threads of the test's own process.
#ifndef VIGIL_TESTS_SUPPORT_THREADS_H_
#define VIGIL_TESTS_SUPPORT_THREADS_H_

#include <filesystem>
#include <fstream>
#include <string>

#include "tests/support/nodes.h"

namespace vigil::test {

inline int CountThreads(const std::string& name) {
  int count = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string found;
    std::ifstream(task.path() / "comm") >> found;
    count += found == name;
  }
  return count;
}

inline bool HasThread(const std::string& name) { return CountThreads(name) > 0; }

// Waits until the Workers of this name have had no work for so long that their threads ended.
inline bool EventuallyEnds(const std::string& thread) {
  return Eventually([&] { return !HasThread(thread); });
}

}  // namespace vigil::test

#endif  // VIGIL_TESTS_SUPPORT_THREADS_H_
