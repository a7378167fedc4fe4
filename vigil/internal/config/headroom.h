// Headroom: whether this process can bear a node, asked before anything begins.
//
// gRPC aborts the process if it gets no descriptor or no thread, and RocksDB
// throws through code that cannot be unwound. Neither can be caught afterwards.
// Nothing is reserved: the application may use up the room a moment later.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_INTERNAL_CONFIG_HEADROOM_H_
#define VIGIL_INTERNAL_CONFIG_HEADROOM_H_

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "vigil/options.h"

namespace vigil {

// What it takes to start, without the data. Upper bounds.
struct Footprint {
  size_t descriptors = 0;
  size_t threads = 0;
  size_t heap_bytes = 0;
};

// RocksDB's files, memtables and threads, and the threads that feed it.
inline constexpr Footprint kStorageFootprint = {
    .descriptors = 16, .threads = 7, .heap_bytes = 64 << 20};

// kResourceExhausted says what is short, and which limit to raise.
absl::Status CheckHeadroom(const Footprint& needed);

// The same for a node with these options, which it expects to be opened next.
// kFailedPrecondition: it needs gRPC, and this process is a fork of one in which
// a node had started gRPC.
absl::Status CheckHeadroomToOpen(const Options& options);

// A member without a data_dir holds two data sets during a full sync. Returns a warning if the
// memory limit of this process' cgroup is too low for that, and otherwise an empty string.
// Tests give a `root` that has proc/ and sys/.
std::string WarningOfSmallContainer(const Options& options, const std::string& root = "");

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_HEADROOM_H_
