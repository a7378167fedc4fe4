#include "engine/base/random.h"

#include <unistd.h>

namespace vigil {

uint64_t RandomFromSystem() {
  uint64_t value = 0;
  // Prefer getentropy(). On a virtual machine, constructing a std::random_device is 100 times
  // slower.
  if (getentropy(&value, sizeof value) == 0 && value != 0) return value;
  std::random_device device;
  while (value == 0) {
    value = (static_cast<uint64_t>(device()) << 32) | device();
  }
  return value;
}

}  // namespace vigil
