// Detects two versions of gRPC in one process, which would crash it. The dynamic linker binds the
// static members of templates (STB_GNU_UNIQUE) to the version that was loaded first, even across
// RTLD_LOCAL, and their layouts differ between versions. Python's grpcio from conda-forge loads
// such a second version.
#ifndef VIGIL_C_LOADED_LIBRARIES_H_
#define VIGIL_C_LOADED_LIBRARIES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace vigil::c {

// Returns the paths of the shared libraries that this process has loaded.
std::vector<std::string> LoadedLibraries();

// Returns kFailedPrecondition if `libraries` contains two copies of libgrpc. The copy in Vigil's
// Python wheel does not count, because it has another name and shares no symbols.
absl::Status CheckOneGrpc(std::vector<std::string> libraries);

}  // namespace vigil::c

#endif  // VIGIL_C_LOADED_LIBRARIES_H_
