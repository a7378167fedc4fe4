// Descriptor owns a file descriptor, and closes it on destruction. The functions below report how
// many more descriptors the process may open.
#ifndef VIGIL_ENGINE_BASE_DESCRIPTOR_H_
#define VIGIL_ENGINE_BASE_DESCRIPTOR_H_

#include <cstddef>
#include <utility>

namespace vigil {

class Descriptor {
 public:
  // A negative `number` creates an object that owns no descriptor.
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(other.Release()) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~Descriptor();

  int get() const { return number_; }
  int Release() { return std::exchange(number_, -1); }

 private:
  int number_;
};

// Returns the process' current limit on open descriptors (ulimit -n).
size_t DescriptorLimit();

// Returns how many descriptors the node's listening ports must leave unused. The reserve is for the
// node's files (RocksDB opens up to 64), for its peers, and for the application.
size_t DescriptorReserve();

// Returns the number of unused descriptors, counting no further than `wanted`. The function opens
// no descriptor, so it never takes one away from the application.
size_t FreeDescriptors(size_t wanted);

// Returns true if the errno value `error` means that descriptors or kernel memory have run out.
bool LacksDescriptors(int error);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_DESCRIPTOR_H_
