// Whose data win when a server starts: its own, its master's, or those in Redis' files. Pure.
#ifndef VIGIL_SERVER_PLACEMENT_FOUND_FILES_H_
#define VIGIL_SERVER_PLACEMENT_FOUND_FILES_H_

#include "absl/functional/function_ref.h"
#include "vigil/server/placement/placement_state.h"

namespace vigil::redis {

struct FoundFiles {
  bool has_data = false;  // the server, in its folder
  // The file has been replaced since the server got its data, and Redis would load it.
  bool new_dump = false;
  bool new_other = false;  // so has a file from which the server cannot restore

  enum Step { kPassOver, kLoad, kRestore, kRefuseFile, kRefuseInGroup };

  // `has_group`: whether its data name other nodes, which is costly to find out.
  Step Decide(const PlacementState& placement,
              absl::FunctionRef<bool()> has_group) const {
    if (!has_data) return placement.founds() ? kLoad : kPassOver;
    if (new_other) return kRefuseFile;
    if (!new_dump) return kPassOver;
    // One server of a group cannot go back alone: it would take the others' data, or they its.
    return !placement.founds() || has_group() ? kRefuseInGroup : kRestore;
  }
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_FOUND_FILES_H_
