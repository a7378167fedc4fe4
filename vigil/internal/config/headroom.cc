#include "vigil/internal/config/headroom.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstdlib>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "engine/base/descriptor.h"
#include "engine/concurrency/fork.h"
#include "engine/concurrency/thread.h"

namespace vigil {
namespace {

// What every node has. Its threads are listed in vigil/README.md.
constexpr Footprint kNodeFootprint = {
    .descriptors = 1, .threads = 3, .heap_bytes = 16 << 20};

bool UsesNetwork(const Options& options) {
  return !options.members.empty() || !options.join.empty() ||
         !options.listen.empty();
}

Footprint NetworkFootprint(const Options& options) {
  const size_t nodes = std::max(options.members.size(), options.join.size());
  const size_t grpc_threads = 4 + std::clamp<size_t>(Thread::Cores(), 4, 32);
  // Pollers, the resolver and listening sockets; three connections to each node
  // and three from it. Eight threads for the network, the sentinel and
  // forwarded writes, and one that feeds each replica.
  return {.descriptors = 10 + 6 * nodes,
          .threads = grpc_threads + 8 + nodes,
          .heap_bytes = 32 << 20};
}

void operator+=(Footprint& sum, const Footprint& more) {
  sum.descriptors += more.descriptors;
  sum.threads += more.threads;
  sum.heap_bytes += more.heap_bytes;
}

// glibc's malloc reserves 64 MiB for each thread, up to eight times the cores.
// It takes them as long as they fit, and so leaves no room for later stacks.
size_t ArenaBytes(size_t threads) {
  size_t arenas = 0;
  const char* const chosen = std::getenv("MALLOC_ARENA_MAX");
  if (chosen == nullptr || !absl::SimpleAtoi(chosen, &arenas) || arenas == 0)
    arenas = 8 * Thread::Cores();
  // The first one is the main thread's, and reserves nothing.
  return std::min(threads, arenas - 1) * (size_t{64} << 20);
}

// The memory is not touched, so this costs none.
bool CanMap(size_t bytes, int protection) {
  void* const memory = mmap(nullptr, bytes, protection,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) return false;
  munmap(memory, bytes);
  return true;
}

template <typename... Words>
absl::Status Lacks(const Words&... words) {
  return absl::ResourceExhaustedError(
      absl::StrCat("nothing was begun, because it needs ", words...));
}

// gRPC's threads and pollers belong to the whole process, and may outlive the
// last node. A child has their state but not the threads, and shares the pollers
// with its parent.
absl::Status ClaimGrpc() {
  static const ForkDetector first_use;
  if (!first_use.forked()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a node with an address was opened before fork(), and gRPC does not work "
      "in the child; fork before the first Open, or exec in the child");
}

}  // namespace

absl::Status CheckHeadroom(const Footprint& needed) {
  if (const size_t free = FreeDescriptors(needed.descriptors);
      free < needed.descriptors) {
    return Lacks(needed.descriptors, " file descriptors, and only ", free,
                 " are free; raise ulimit -n");
  }
  const size_t writable =
      needed.heap_bytes + needed.threads * Thread::StackBytes();
  const size_t reserved = writable + ArenaBytes(needed.threads);
  if (!CanMap(reserved, PROT_NONE)) {
    return Lacks(reserved >> 20,
                 " MiB of address space; raise ulimit -v, or lower "
                 "MALLOC_ARENA_MAX and ulimit -s");
  }
  if (!CanMap(writable, PROT_READ | PROT_WRITE)) {
    return Lacks(writable >> 20,
                 " MiB for stacks and buffers; raise ulimit -d, or lower "
                 "ulimit -s");
  }
  if (const size_t free = Thread::Available(needed.threads);
      free < needed.threads) {
    return Lacks(needed.threads, " threads, and only ", free,
                 " can be started; raise ulimit -u, or pids.max of the cgroup");
  }
  return absl::OkStatus();
}

absl::Status CheckHeadroomToOpen(const Options& options) {
  Footprint needed = kNodeFootprint;
  if (!options.data_dir.empty()) needed += kStorageFootprint;
  if (UsesNetwork(options)) needed += NetworkFootprint(options);
  if (absl::Status s = CheckHeadroom(needed); !s.ok()) return s;
  return UsesNetwork(options) ? ClaimGrpc() : absl::OkStatus();
}

}  // namespace vigil
