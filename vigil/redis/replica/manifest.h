// The manifest of Redis' append-only files. Pure.
#ifndef VIGIL_REDIS_REPLICA_MANIFEST_H_
#define VIGIL_REDIS_REPLICA_MANIFEST_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace vigil::redis {

// The names of the files to load, in order: the base, and then the increments. All are in
// the manifest's own directory. kDataLoss: it is malformed, or names none.
absl::StatusOr<std::vector<std::string>> ParseAofManifest(
    std::string_view text);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_MANIFEST_H_
