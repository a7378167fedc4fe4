// Two versions of gRPC in one process crash it. The dynamic linker binds the static members of
// templates (STB_GNU_UNIQUE) to whichever came first, even across RTLD_LOCAL, and their layouts
// differ. Python's grpcio from conda-forge brings such a second version.
#ifndef VIGIL_C_LOADED_LIBRARIES_H_
#define VIGIL_C_LOADED_LIBRARIES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace vigil::c {

// The paths of this process' shared libraries.
std::vector<std::string> LoadedLibraries();

// kFailedPrecondition if two of them are a libgrpc. The wheel's copy has another name, and shares
// no symbol.
absl::Status CheckOneGrpc(std::vector<std::string> libraries);

}  // namespace vigil::c

#endif  // VIGIL_C_LOADED_LIBRARIES_H_
