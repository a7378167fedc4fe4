// FailingAllocations: lets the nth call of operator new or mmap fail, as SQLite's tests do with
// malloc.
//
// Thread-safety: one object at a time. Allocations of all threads count, unless `which` says
// otherwise.
#ifndef VIGIL_TESTS_ALLOCATION_FAILING_ALLOCATIONS_H_
#define VIGIL_TESTS_ALLOCATION_FAILING_ALLOCATIONS_H_

#include <cstddef>
#include <cstdint>

namespace vigil {

class FailingAllocations {
 public:
  struct Which {
    int64_t after = 0;        // so many succeed first
    bool persistent = false;  // all later ones fail, too
    size_t bytes_min = 0;     // smaller ones do not count
    bool spares_this_thread = false;
    bool spares_other_threads = false;
  };

  explicit FailingAllocations(const Which& which);
  ~FailingAllocations();
  FailingAllocations(const FailingAllocations&) = delete;
  FailingAllocations& operator=(const FailingAllocations&) = delete;

  // Whether one has failed since the newest object was made.
  static bool happened();
};

}  // namespace vigil

#endif  // VIGIL_TESTS_ALLOCATION_FAILING_ALLOCATIONS_H_
