#include "engine/base/descriptor.h"

#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <iterator>

namespace vigil {

Descriptor::~Descriptor() {
  if (number_ >= 0) close(number_);
}

size_t DescriptorLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return INT_MAX;
  return std::min<rlim_t>(limit.rlim_cur, INT_MAX);
}

size_t DescriptorReserve() { return std::clamp<size_t>(DescriptorLimit() / 8, 16, 256); }

size_t FreeDescriptors(size_t wanted) {
  size_t found = 0;
  // Search from the highest number down, because the kernel assigns the lowest numbers first.
  for (size_t end = DescriptorLimit(); end > 0 && found < wanted;) {
    pollfd batch[256];  // One call of poll() checks the whole batch.
    const size_t size = std::min(end, std::size(batch));
    for (size_t i = 0; i < size; ++i) batch[i] = {static_cast<int>(--end), 0, 0};
    while (poll(batch, size, 0) < 0) {
      // If the count is unknown, report enough descriptors, so that the caller refuses nothing.
      if (errno != EINTR) return wanted;
    }
    for (size_t i = 0; i < size; ++i) found += batch[i].revents == POLLNVAL;
  }
  return std::min(found, wanted);
}

bool LacksDescriptors(int error) {
  return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
}

}  // namespace vigil
