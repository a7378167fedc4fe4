#include "engine/base/random.h"

#include <unistd.h>

namespace vigil {

uint64_t RandomFromSystem() {
  uint64_t value = 0;
  // To make a std::random_device takes a virtual machine a hundred times as long.
  if (getentropy(&value, sizeof value) == 0 && value != 0) return value;
  std::random_device device;
  while (value == 0) {
    value = (static_cast<uint64_t>(device()) << 32) | device();
  }
  return value;
}

}  // namespace vigil
