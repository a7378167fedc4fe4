// Descriptor: a file descriptor that closes itself; and how many more the
// process may open.
#ifndef VIGIL_ENGINE_BASE_DESCRIPTOR_H_
#define VIGIL_ENGINE_BASE_DESCRIPTOR_H_

#include <cstddef>
#include <utility>

namespace vigil {

class Descriptor {
 public:
  // A negative number is none.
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

// The process' limit as it is now (ulimit -n).
size_t DescriptorLimit();

// How many of those the node's ports leave free, for its files (RocksDB opens up to
// 64) and peers, and for the application.
size_t DescriptorReserve();

// How many of those are not in use, up to `wanted`. It opens none, which would
// take them from the application.
size_t FreeDescriptors(size_t wanted);

// Whether this errno says that descriptors or the kernel's memory have run out.
bool LacksDescriptors(int error);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_DESCRIPTOR_H_
