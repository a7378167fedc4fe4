// Whether the log of a node has writes. vigil-server asks before it gives up a node's data. A count
// of keys would not do: a flush is a write, and a node may unload its keys for a full sync.
//
// Both functions return true if they cannot tell. As hooks.h, this header is not installed, but a
// shared libvigil exports what it declares.
#ifndef VIGIL_INTERNAL_LOG_WRITES_H_
#define VIGIL_INTERNAL_LOG_WRITES_H_

#include <cstdint>
#include <string>

#include "vigil/node.h"

#pragma GCC visibility push(default)
namespace vigil {

// Whether anything was ever written to the data that `node` has. Thread-safe. May read the disk.
bool MayHaveWrites(const Node& node);

// Whether the log in `data_dir` has a write above `index`. Does not load the keys. Returns true
// for a directory that is damaged, or that a node has open.
bool MayHaveWritesAfter(uint64_t index, const std::string& data_dir);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_LOG_WRITES_H_
