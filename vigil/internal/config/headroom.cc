#include "vigil/internal/config/headroom.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "engine/base/descriptor.h"
#include "engine/base/input_file.h"
#include "engine/concurrency/fork.h"
#include "engine/concurrency/thread.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/config/object_memory.h"

namespace vigil {
namespace {

// The resources that every node needs. The threads are listed in vigil/README.md.
constexpr Footprint kNodeFootprint = {.descriptors = 1, .threads = 3, .heap_bytes = 16 << 20};

bool UsesNetwork(const Options& options) {
  return !options.members.empty() || !options.join.empty() || !options.listen.empty();
}

Footprint NetworkFootprint(const Options& options) {
  const size_t nodes = std::max(options.members.size(), options.join.size());
  const size_t grpc_threads = 4 + std::clamp<size_t>(Thread::Cores(), 4, 32);
  // Descriptors: ten for pollers, the resolver and listening sockets, plus three connections to
  // each node and three from each node. Threads: eight for the network, the sentinel and forwarded
  // writes, plus one that sends the log to each replica.
  return {
      .descriptors = 10 + 6 * nodes, .threads = grpc_threads + 8 + nodes, .heap_bytes = 32 << 20};
}

void operator+=(Footprint& sum, const Footprint& more) {
  sum.descriptors += more.descriptors;
  sum.threads += more.threads;
  sum.heap_bytes += more.heap_bytes;
}

// Returns the address space that malloc's arenas take. glibc reserves a 64 MiB arena for each
// thread, up to eight arenas per core. It creates arenas as long as they fit, which can leave no
// room for the stacks of later threads.
size_t ArenaBytes(size_t threads) {
  size_t arenas = 0;
  const char* const chosen = std::getenv("MALLOC_ARENA_MAX");
  if (chosen == nullptr || !absl::SimpleAtoi(chosen, &arenas) || arenas == 0)
    arenas = 8 * Thread::Cores();
  // Subtract the main thread's arena, which reserves no address space.
  return std::min(threads, arenas - 1) * (size_t{64} << 20);
}

// Returns true if `bytes` can be mapped. The pages are never touched, so the test uses no RAM.
bool CanMap(size_t bytes, int protection) {
  void* const memory =
      mmap(nullptr, bytes, protection, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) return false;
  munmap(memory, bytes);
  return true;
}

template <typename... Words>
absl::Status Lacks(const Words&... words) {
  return absl::ResourceExhaustedError(
      absl::StrCat("nothing was started, because the process needs ", words...));
}

// Records that this process uses gRPC, or returns an error if its parent did so before fork().
// gRPC's threads and pollers belong to the whole process, and may outlive the last node. A forked
// child inherits their state but not the threads, and shares the pollers with its parent.
absl::Status ClaimGrpc() {
  static const ForkDetector first_use;
  if (!first_use.forked()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a node with an address was opened before fork(), and gRPC does not work in the child; fork "
      "before the first Open, or exec in the child");
}

// Returns the lowest memory limit of this process' cgroup and its ancestors; UINT64_MAX if there is
// none. In a container the cgroup's own folder may be mounted in place of the root.
uint64_t CgroupMemoryLimit(const std::string& root) {
  uint64_t lowest = UINT64_MAX;
  const std::string lines = ReadWholeFile(root + "/proc/self/cgroup").value_or("");
  for (const absl::string_view line : absl::StrSplit(lines, '\n')) {
    // The line is "0::/path" with cgroup v2, and "7:memory:/path" with cgroup v1.
    const std::vector<std::string> parts = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (parts.size() != 3 || (!parts[1].empty() && parts[1] != "memory")) continue;
    const char* const file = parts[1].empty() ? "memory.max" : "memory.limit_in_bytes";
    for (std::string path = parts[2] + "/"; path.starts_with('/');) {
      path.resize(path.rfind('/'));
      const auto text =
          ReadWholeFile(absl::StrCat(root, "/sys/fs/cgroup/", parts[1], path, "/", file));
      if (uint64_t limit = 0; text && absl::SimpleAtoi(*text, &limit))
        lowest = std::min(lowest, limit);
    }
  }
  return lowest;
}

}  // namespace

absl::Status CheckHeadroom(const Footprint& needed) {
  if (const size_t free = FreeDescriptors(needed.descriptors); free < needed.descriptors) {
    return Lacks(needed.descriptors, " file descriptors, and only ", free,
                 " are free; raise ulimit -n");
  }
  const size_t writable = needed.heap_bytes + needed.threads * Thread::StackBytes();
  const size_t reserved = writable + ArenaBytes(needed.threads);
  if (!CanMap(reserved, PROT_NONE)) {
    return Lacks(reserved >> 20,
                 " MiB of address space; raise ulimit -v, or lower MALLOC_ARENA_MAX and ulimit -s");
  }
  if (!CanMap(writable, PROT_READ | PROT_WRITE)) {
    return Lacks(writable >> 20,
                 " MiB for stacks and buffers; raise ulimit -d, or lower ulimit -s");
  }
  if (const size_t free = Thread::Available(needed.threads); free < needed.threads) {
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

std::string WarningOfSmallContainer(const Options& options, const std::string& root) {
  if (options.is_private() || !options.data_dir.empty() || options.max_memory == 0) return "";
  // Estimate the peak memory of a full sync, in MiB to avoid overflow. The node then holds the old
  // and the new data set, each with its own log. Fragmentation adds up to a quarter to the old data
  // set. Shared objects come on top. The last 32 MiB are for code and network buffers.
  const uint64_t data = options.max_memory >> 20;
  const uint64_t objects = ObjectBytesMax(options.max_object_memory, options.max_memory) >> 20;
  const uint64_t needed = 2 * (data + (LogMemoryBytes(options) >> 20)) + data / 4 + objects + 32;
  const uint64_t limit = CgroupMemoryLimit(root);
  if (limit == UINT64_MAX || limit >> 20 >= needed) return "";
  return absl::StrCat(
      "this process may use ", limit >> 20, " MiB of memory, but a full sync needs up to ", needed,
      " MiB: a replica without a disk keeps its old data until it has copied all of its master's, "
      "and its shared objects (max_object_memory) come on top. "
      "Unless this node stays alone, raise the memory limit of its container, lower its own limit "
      "(max_memory), or let it store its data on a disk");
}

}  // namespace vigil
