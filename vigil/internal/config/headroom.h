// Checks that this process has enough file descriptors, threads and memory to start a node.
//
// The check must come first, because a shortage cannot be handled later. gRPC aborts the process if
// it gets no descriptor or no thread, and RocksDB throws through code that cannot be unwound. The
// check reserves nothing, so the application may still use up the resources a moment later.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_INTERNAL_CONFIG_HEADROOM_H_
#define VIGIL_INTERNAL_CONFIG_HEADROOM_H_

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "vigil/options.h"

namespace vigil {

// Upper bounds on the resources that a component needs to start, not counting the stored data.
struct Footprint {
  size_t descriptors = 0;
  size_t threads = 0;
  size_t heap_bytes = 0;
};

// Covers RocksDB's files, memtables and threads, and the engine's threads that write to RocksDB.
inline constexpr Footprint kStorageFootprint = {
    .descriptors = 16, .threads = 7, .heap_bytes = 64 << 20};

// Returns OK if the `needed` resources are available. Otherwise returns kResourceExhausted, with a
// message that names the resource and the limit to raise.
absl::Status CheckHeadroom(const Footprint& needed);

// Calls CheckHeadroom() for a node that is about to be opened with `options`. Also returns
// kFailedPrecondition if the node needs gRPC and this process was forked from a process in which a
// node had started gRPC.
absl::Status CheckHeadroomToOpen(const Options& options);

// Returns a warning if the memory limit of this process' cgroup is too low for a full sync, during
// which a member without a data_dir holds two data sets. Otherwise returns an empty string. `root`
// is prepended to the paths /proc and /sys, for tests.
std::string WarningOfSmallContainer(const Options& options, const std::string& root = "");

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_HEADROOM_H_
