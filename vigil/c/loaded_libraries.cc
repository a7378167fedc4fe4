#include "vigil/c/loaded_libraries.h"

#include <link.h>

#include "absl/strings/str_cat.h"

namespace vigil::c {

std::vector<std::string> LoadedLibraries() {
  std::vector<std::string> paths;
  dl_iterate_phdr(
      [](dl_phdr_info* library, size_t, void* all) {
        static_cast<decltype(paths)*>(all)->push_back(library->dlpi_name);
        return 0;
      },
      &paths);
  return paths;
}

absl::Status CheckOneGrpc(std::vector<std::string> libraries) {
  std::erase_if(libraries, [](const std::string& path) {
    return path.find("/libgrpc.so") == std::string::npos;
  });
  if (libraries.size() < 2) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("this process has two copies of gRPC, ", libraries[0], " and ", libraries[1],
                   ", and would crash. Use Vigil's wheel or tarball, whose copy is private, or "
                   "build Vigil with the other gRPC"));
}

}  // namespace vigil::c
